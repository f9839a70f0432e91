// ingest-1000: five real voters (`seed` and `join --as-seed`, built as for a release) take in one window a second from
// each of 1,000 lightweight senders for ten minutes. The windows are recorded from a real SIP, WebRTC and HTTP run, every
// disk sync of a voter takes at least 5 ms, and one aggregator is killed halfway. The figure is the CPU time of the
// coordinator's event loop. The benchmark fails unless the report has every window exactly once.
// INGEST_NODES (at least 51), INGEST_SECONDS and INGEST_VOTERS (3 or 5) change the size.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeTicket } from '../../bootstrap/ticket.ts';
import { wallNowMs } from '../../node/adapters/clock.ts';
import { environmentVariable } from '../../node/adapters/environment.ts';
import { isLargeSwarm } from '../../node/core/config.ts';
import { isJoint } from '../../node/core/quorum.ts';
import type { Summary } from '../../node/report/summary-types.ts';
import { RUN_FILES } from '../../node/runtime/run-folder.ts';
import type { BenchOptions, BenchResult } from '../bench-kit.ts';
import { Fleet, REGIONS } from './ingest-1000/fleet.ts';
import type { Sample } from './ingest-1000/probe.ts';
import { CHECKED_METRIC, record, replayedScenario } from './ingest-1000/recording.ts';
import { kill, rootPath, type Started, type SwarmKit, sleep, statusOf, ticketOf, until, withSwarmKit } from './kit/swarm-kit.ts';

export const about =
  "1,000 senders of real windows, slow syncs and a killed voter: percent of a core that the coordinator's event loop takes";
export const minutesMax = 30;

const SYNC_MS = 5;
const LOOP_PERCENT_MAX = 60;
const STALL_MS_MAX = 200;
const FORMING_MS_MAX = 600_000;

interface Size {
  readonly nodes: number;
  readonly seconds: number;
  readonly voters: number;
}

interface Voter extends Started {
  readonly name: string;
}

function sizeOf(quick: boolean): Size {
  const read = (name: string, fallback: number): number => Number(environmentVariable(`INGEST_${name}`) ?? fallback);
  const size = {
    nodes: read('NODES', quick ? 51 : 1000),
    seconds: read('SECONDS', quick ? 10 : 600),
    voters: read('VOTERS', quick ? 3 : 5),
  };
  const isValid = Object.values(size).every(Number.isInteger) && size.seconds >= 10 && [3, 5].includes(size.voters);
  if (isValid && isLargeSwarm({ expectNodes: size.nodes })) return size;
  throw new Error('INGEST_NODES must be at least 51, INGEST_SECONDS at least 10, and INGEST_VOTERS 3 or 5');
}

async function startVoters(kit: SwarmKit, { nodes, seconds, voters }: Size): Promise<{ ticket: string; started: Voter[] }> {
  const shim = join(kit.folder, 'slow-sync.so');
  execFileSync('cc', ['-O2', '-shared', '-fPIC', `-DSYNC_MS=${SYNC_MS}`, '-o', shim, join(rootPath, 'tools/bench/c/slow-sync.c')]);
  const inside = ['env', `LD_PRELOAD=${shim}`, `NODE_OPTIONS=--import=${new URL('ingest-1000/probe.ts', import.meta.url).href}`];
  const start = (index: number, args: readonly string[], ticket?: string): Voter => {
    const name = `voter-${index}`;
    const labels = ['--label', `name=${name}`, '--label', `region=region-${index % REGIONS}`];
    const flags = ['--data', join(kit.folder, name), '--listen', '/ip4/127.0.0.1/tcp/0', ...labels];
    return { name, ...kit.start([...args, ...flags], ticket === undefined ? { inside } : { inside, ticket }) };
  };
  const scenario = kit.writeScenario(replayedScenario(nodes, seconds));
  const extent = ['--expect-nodes', String(nodes), '--seeds', String(voters), '--join-within', `${FORMING_MS_MAX / 1000}s`];
  const seed = start(0, ['seed', '--scenario', scenario, ...extent]);
  const ticket = await ticketOf(seed);
  return { ticket, started: [seed, ...Array.from({ length: voters - 1 }, (_, index) => start(index + 1, ['join', '--as-seed'], ticket))] };
}

function samplesOf(kit: SwarmKit, { pid }: Voter, fromMs: number, toMs: number): Sample[] {
  const lines = readFileSync(join(kit.folder, `samples-${pid}.jsonl`), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line) as Sample).filter(({ wallMs }) => wallMs >= fromMs && wallMs <= toMs);
}

/** The least-squares slope of the resident memory, in MB a minute. */
function memorySlope(samples: readonly Sample[]): number {
  const mean = (value: (sample: Sample) => number): number => samples.reduce((sum, sample) => sum + value(sample), 0) / samples.length;
  const [middleMs, middleBytes] = [mean(({ wallMs }) => wallMs), mean(({ residentBytes }) => residentBytes)];
  const covariance = mean(({ wallMs, residentBytes }) => (wallMs - middleMs) * (residentBytes - middleBytes));
  return (covariance / mean(({ wallMs }) => (wallMs - middleMs) ** 2)) * 0.06;
}

function costsOf(samples: readonly Sample[], nodes: number) {
  const [first, last] = [samples[0]!, samples.at(-1)!];
  const perMs = (field: keyof Sample): number => (last[field] - first[field]) / (last.wallMs - first.wallMs);
  return {
    loopPercent: 100 * perMs('loopCpuMs'),
    activePercent: 100 * perMs('loopActiveMs'),
    processPercent: 100 * perMs('processCpuMs'),
    stallMs: Math.max(...samples.slice(1).map(({ stallMs }) => stallMs)),
    residentMb: last.residentBytes / 1e6,
    slopeMbPerMin: memorySlope(samples.slice(samples.length >> 1)),
    kilobytesPerWindow: perMs('writtenBytes') / nodes,
  };
}

function checkReport({ integrity, categories }: Summary, { windows, checked, retransmitted }: Fleet['totals']): void {
  const metrics = categories.flatMap((category) => category.metrics);
  const values = metrics.find(({ metric, tags }) => metric === CHECKED_METRIC && Object.keys(tags).length === 0)?.values;
  const counted = values?.kind === 'counter' ? values.sum : 0;
  const gaps = integrity.gaps.length;
  console.log(`windows: ${windows} sent, ${integrity.windows} in the report, ${gaps} gaps, ${retransmitted} retransmitted`);
  console.log(`${CHECKED_METRIC}: ${checked} sent, ${counted} in the report`);
  if (integrity.windows !== windows || counted !== checked || gaps > 0)
    throw new Error('the report does not have every window exactly once');
}

async function formSwarm(kit: SwarmKit, fleet: Fleet, voters: readonly Voter[]): Promise<void> {
  const wait = (what: string, isMet: () => boolean): Promise<true> => until(what, () => isMet() || null, voters, FORMING_MS_MAX);
  const { state } = fleet;
  await fleet.watch();
  const isComplete = (): boolean => state.chain.voters.size === voters.length && !isJoint(state.chain.committee);
  await wait('the committee is complete', () => isComplete() && [...state.chain.voters].every((voter) => state.facts.hellos.has(voter)));
  await fleet.join();
  await wait('the roster is sealed', () => state.chain.phase !== 'forming');
  const assigned = async () => {
    const status = await statusOf(join(kit.folder, voters[0]!.name));
    return status !== null && status.shardsOwned > 0 ? status : null;
  };
  await fleet.claim(await until('the shards are assigned', assigned, voters, FORMING_MS_MAX, 500));
  await wait('the load starts', () => (fleet.sinceT0Ms() ?? -1) >= 0 || state.chain.down.size > 0);
  if (state.chain.down.size > 0) throw new Error('nodes were declared down before the start: the machine is too busy for this size');
}

async function measure(kit: SwarmKit, fleet: Fleet, voters: readonly Voter[], { nodes, seconds }: Size): Promise<number> {
  const { state } = fleet;
  const [fromMs, term, cpuBefore] = [wallNowMs(), state.coordinator!.term, process.cpuUsage()];
  const name = state.facts.hellos.get(state.coordinator!.node)?.body.capabilities.labels.name;
  const coordinator = voters.find((voter) => voter.name === name)!;
  // The seed stays, because it receives the report.
  const victim = voters.findLast((voter) => voter !== coordinator)!;
  await sleep(seconds * 500);
  kill(victim.pid);
  await sleep(seconds * 500);
  const toMs = wallNowMs();
  const { user, system } = process.cpuUsage(cpuBefore);
  const survivors = voters.filter((voter) => voter !== victim);
  const path = join(kit.folder, voters[0]!.name, 'report', RUN_FILES.summary);
  await until('the run is sealed', () => (state.chain.phase === 'sealed' && existsSync(path)) || null, survivors, 120_000);

  console.log('voter     loop CPU %  loop active %  process CPU %  longest stall ms  resident MB  MB/min (2nd half)  kB written/window');
  for (const voter of survivors) {
    const values = Object.values(costsOf(samplesOf(kit, voter, fromMs, toMs), nodes));
    const columns = values.map((value, index) => value.toFixed(1).padStart([12, 15, 15, 18, 13, 19, 19][index]!));
    console.log(`${voter.name}${voter === coordinator ? '*' : ' '}${columns.join('')}`);
  }
  const { loopPercent, stallMs } = costsOf(samplesOf(kit, coordinator, fromMs, toMs), nodes);
  console.log(`* coordinator: longest stall ${stallMs.toFixed(0)} ms (goal ${STALL_MS_MAX}); ${state.coordinator!.term - term} elections`);
  console.log(`the senders took ${((user + system) / 10 / (toMs - fromMs)).toFixed(0)} % of a core`);
  console.log(`the run ended as "${state.chain.endReason}", and its report was there ${((wallNowMs() - toMs) / 1000).toFixed(1)} s later`);
  checkReport(JSON.parse(readFileSync(path, 'utf8')) as Summary, fleet.totals);
  if (state.chain.endReason !== 'completed') throw new Error(`the run ended early: ${state.chain.endMessage}`);
  const planned = nodes * seconds;
  if (fleet.totals.windows < 0.95 * planned)
    throw new Error(`the senders managed only ${fleet.totals.windows} of ${planned} windows: the machine is too busy for this size`);
  return loopPercent;
}

export function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const size = sizeOf(quick);
  return withSwarmKit(async (kit) => {
    const recording = await record(kit, quick ? 6 : 35);
    const bytes = `${(recording.meanBytes / 1000).toFixed(1)} kB`;
    console.log(`${size.voters} voters, ${size.nodes} senders, ${size.seconds} s, windows of ${bytes}, syncs of at least ${SYNC_MS} ms`);
    const { ticket, started } = await startVoters(kit, size);
    const decoded = decodeTicket(ticket, wallNowMs());
    if (!decoded.ok) throw new Error(decoded.problems[0]?.message);
    const fleet = new Fleet(decoded.value, recording);
    try {
      await formSwarm(kit, fleet, started);
      const figure = await measure(kit, fleet, started, size);
      return { figure, unit: `% of a core at ${size.nodes} nodes`, baseline: null, reach: LOOP_PERCENT_MAX, better: 'lower' };
    } finally {
      await fleet.stop();
    }
  });
}
