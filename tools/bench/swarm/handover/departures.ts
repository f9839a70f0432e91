// Runs real nodes through random graceful departures, and compares the target's log with the rows of the scenario. The target
// responds slowly until the last departure, so that each one finds iterations in flight and work left on any machine.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createRng } from '../../../../node/base/rng.ts';
import { type HarnessProcess, kill, type SwarmHarness, sleep, statusOf, ticketOf, until } from '../../../lab/swarm-harness.ts';

export interface DepartureOptions {
  readonly departures: number;
  readonly nodes: number;
  readonly seed: number;
  /** Whether a new node joins for each that leaves. */
  readonly isReplaced: boolean;
  /** The program to run instead of the harness's build. */
  readonly entry?: string | undefined;
}

/** Each row must arrive once with each of the two requests of its iteration. */
export interface RowCounts {
  readonly group: string;
  readonly rows: number;
  readonly repeated: number;
  readonly missing: number;
}

type RowsByGroup = Readonly<Record<'single' | 'repeated' | 'shared' | 'scripted' | 'arrivals', number>>;

const ENDPOINTS = 12;
const SLOW_RESPONSE_MS = 300;
/** Each endpoint has work for about ten seconds per departure. */
const ITERATIONS_PER_DEPARTURE = 16;
const ARRIVALS_PER_S = 10;
const ARRIVAL_SECONDS_PER_DEPARTURE = 2;
const PAUSE_MS_MAX = 1000;
const PAIR_PROBABILITY = 0.3;
const STEPS = ['reserve', 'pay'];
const LISTEN = ['--listen', '/ip4/127.0.0.1/tcp/0'];

const SCRIPT = `export default async function (user) {
  for (const step of ${JSON.stringify(STEPS)}) await user.fetch('/scripted/' + step + '/' + user.data.row, { name: step });
}
`;

function writeScenario(harness: SwarmHarness, baseUrl: string, rows: RowsByGroup): string {
  const steady = { endpoints: ENDPOINTS, shape: [{ step: '100%', for: '10m' }] };
  const arriving = { rate: ARRIVALS_PER_S, shape: [{ step: '100%', for: `${rows.arrivals / ARRIVALS_PER_S}s` }] };
  const journey = (group: string, work: object): object => {
    const requests = STEPS.map((name) => ({ name, url: `/${group}/${name}/\${data.row}` }));
    return { type: 'http', data: group, load: steady, behavior: { baseUrl, requests, ...work } };
  };
  const groups = {
    single: journey('single', { repeat: 1 }),
    repeated: journey('repeated', { repeat: rows.repeated / ENDPOINTS }),
    shared: journey('shared', { iterations: rows.shared }),
    scripted: { type: 'script', data: 'scripted', load: steady, behavior: { baseUrl, file: 'pay.js', iterations: rows.scripted } },
    arrivals: { ...journey('arrivals', { repeat: 1 }), load: arriving, stay: '10s' },
  };
  const data: Record<string, object> = {};
  for (const [group, count] of Object.entries(rows)) {
    writeFileSync(join(harness.folder, `${group}.csv`), `row\n${Array.from({ length: count }, (_, row) => `r${row}\n`).join('')}`);
    data[group] = { file: `${group}.csv`, unique: true, ...(group !== 'single' && { per: 'iteration' }) };
  }
  writeFileSync(join(harness.folder, 'pay.js'), SCRIPT);
  return harness.writeScenario(JSON.stringify({ name: 'handover', targets: { api: baseUrl }, data, groups }));
}

async function depart(harness: SwarmHarness, seed: HarnessProcess, options: DepartureOptions, hasLoad: () => boolean): Promise<void> {
  const { departures, nodes, isReplaced, entry } = options;
  const rng = createRng(options.seed);
  const ticket = await ticketOf(seed);
  const staying = new Map<string, HarnessProcess>();
  let joined = 0;
  const addNode = (): void => {
    const name = `n${++joined}`;
    const flags = ['--data', join(harness.folder, name), '--label', `name=${name}`, '--workers', '1', ...LISTEN];
    staying.set(name, harness.start(['join', ...flags], { ticket, ...(entry && { entry }) }));
  };
  const settledOwners = async (): Promise<string[] | null> => {
    const members = (await statusOf(join(harness.folder, 'seed')))?.nodes ?? [];
    const owners = members.filter(({ shards }) => shards > 0).map(({ name }) => name);
    const live = members.filter(({ name, state }) => staying.has(name) && state === 'live');
    return hasLoad() && live.length === staying.size && owners.every((name) => staying.has(name)) ? owners : null;
  };
  while (joined < nodes) addNode();
  for (let remaining = departures; ;) {
    const owners = await until('all shards are on nodes that stay', settledOwners, [seed], undefined, 100);
    if (remaining === 0) return;
    await sleep(rng.below(PAUSE_MS_MAX));
    const count = Math.min(remaining, owners.length, rng.float() < PAIR_PROBABILITY ? 2 : 1);
    for (let index = 0; index < count; index++) {
      const [name = ''] = owners.splice(rng.below(owners.length), 1);
      kill(staying.get(name)!.pid, 'SIGTERM');
      staying.delete(name);
      if (isReplaced) addNode();
    }
    remaining -= count;
  }
}

function countRows(log: ReadonlyMap<string, number>, group: string, rows: number): RowCounts {
  const requests = Array.from({ length: rows }, (_, row) => STEPS.map((step) => log.get(`/${group}/${step}/r${row}`) ?? 0));
  const repeated = requests.filter((counts) => Math.max(...counts) > 1).length;
  return { group, rows, repeated, missing: requests.filter((counts) => counts.includes(0)).length };
}

export async function runDepartures(
  harness: SwarmHarness,
  options: DepartureOptions,
): Promise<{ groups: RowCounts[]; seed: HarnessProcess }> {
  const { departures, nodes, entry } = options;
  const iterations = ENDPOINTS * ITERATIONS_PER_DEPARTURE * departures;
  const arrivals = ARRIVALS_PER_S * ARRIVAL_SECONDS_PER_DEPARTURE * departures;
  const rows = { single: ENDPOINTS, repeated: iterations, shared: iterations, scripted: iterations, arrivals };
  const log = new Map<string, number>();
  let responseMs = SLOW_RESPONSE_MS;
  const target = createServer(({ url = '' }, response) => {
    log.set(url, (log.get(url) ?? 0) + 1);
    void sleep(responseMs).then(() => response.end());
  });
  await once(target.listen(0, '127.0.0.1'), 'listening');
  try {
    const scenario = writeScenario(harness, `http://127.0.0.1:${(target.address() as AddressInfo).port}`, rows);
    const flags = ['--expect-nodes', String(nodes), '--data', join(harness.folder, 'seed'), '--scenario', scenario, ...LISTEN];
    const seed = harness.start(['seed', ...flags, '--no-color'], entry === undefined ? {} : { entry });
    // A build that loses its work ends the run before the last departure, which the target's log then shows.
    const failure = await depart(harness, seed, options, () => log.size > 0).catch((error: Error) => error);
    if (failure !== undefined && (seed.isRunning() || log.size === 0)) throw failure;
    responseMs = 0;
    await seed.ended;
    const groups = Object.entries(rows).map(([group, count]) => countRows(log, group, count));
    if (failure !== undefined && groups.every(({ missing }) => missing === 0)) throw failure;
    return { groups, seed };
  } finally {
    target.closeAllConnections();
    target.close();
  }
}
