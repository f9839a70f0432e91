// losses: checks that the final report accounts for every request that the target served, in runs of 30 s that lose a part of the
// swarm. The seed and four load nodes run in separate network namespaces, and the target logs the source and time of each request.
// A node's windows must match what the target served it during those windows. All its other requests must fall into seconds that
// the report lists as missing, or they are unexplained.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { SavedFacts } from '../../../node/results/measure/summary-facts.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { RUN_FILES, readWindows } from '../../../node/runtime/run-folder.ts';
import { decodeWindow } from '../../../node/stats/window-codec.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import {
  type HarnessProcess,
  kill,
  pidOf,
  rootPath,
  type SwarmHarness,
  sleep,
  statusOf,
  ticketOf,
  until,
  withSwarmHarness,
} from '../../lab/swarm-harness.ts';
import { type BridgeNetwork, openBridgeNetwork } from '../shared/bridge-network.ts';
import { selectRows } from '../shared/select-rows.ts';

export const about = 'requests served by the target that the report neither counts nor explains, after each kind of loss';

const NODES = 4;
const SEED = NODES + 1;
const TARGET_PORT = 8080;
/** The target sees a request before its response is counted, so one at the edge of a gap may fall on either side. */
const EDGE_TOLERANCE_MS = 60;
/** Windows last about a second and are contiguous to the millisecond, so a larger distance is a gap. */
const GAP_MS_MIN = 500;
/** A worker delivers its samples once per second, so the last window before a loss may lack its final second. */
const HAND_OVER_MS = 1000;

const scenario = (url: string): string => `name: losses
targets: { api: ${url} }
groups:
  callers:
    type: http
    load: { endpoints: 48, shape: [{ step: 100%, for: 30s }] }
    behavior: { baseUrl: '${url}', think: 400ms, requests: [{ name: list, url: /api/meetings }] }
shards: { endpoints: 6 }
`;

interface LossContext {
  readonly harness: SwarmHarness;
  readonly network: BridgeNetwork;
  readonly folderOf: (machine: number) => string;
  /** Restarts this machine's node with the same data folder. */
  readonly restart: (machine: number) => void;
}

interface Loss {
  readonly title: string;
  /** Injects the loss. Called after the load has run for a few seconds. */
  readonly inject: (context: LossContext) => Promise<void>;
}

const childrenOf = (pid: number): number[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').filter(Boolean).map(Number);

/** Waits for a load node to become coordinator after the seed is gone. */
async function awaitLoadCoordinator({ folderOf }: LossContext): Promise<number> {
  return until('a load node coordinates', async () => {
    for (let machine = 1; machine <= NODES; machine++) if ((await statusOf(folderOf(machine)))?.isCoordinator) return machine;
    return null;
  }, []);
}

const LOSSES: Readonly<Record<string, Loss>> = {
  nothing: { title: 'nothing', inject: async () => {} },
  node: { title: 'a node, by kill -9', inject: async ({ folderOf }) => kill(pidOf(folderOf(2))) },
  worker: { title: 'a worker, by kill -9', inject: async ({ folderOf }) => kill(childrenOf(pidOf(folderOf(2)))[0] ?? 0) },
  restart: {
    title: 'a node, by kill -9, which is then restarted',
    async inject({ folderOf, restart }) {
      kill(pidOf(folderOf(2)));
      await sleep(500);
      restart(2);
    },
  },
  coordinator: { title: 'the coordinator, by kill -9', inject: async ({ folderOf }) => kill(pidOf(folderOf(SEED))) },
  successor: {
    title: 'the coordinator, and then its successor, which has load',
    async inject(context) {
      kill(pidOf(context.folderOf(SEED)));
      const successor = await awaitLoadCoordinator(context);
      await sleep(6_000);
      kill(pidOf(context.folderOf(successor)));
    },
  },
  'brief-link': {
    title: 'the link of a node, for 6 s',
    async inject({ network }) {
      network.cut(2, TARGET_PORT);
      await sleep(6_000);
      network.heal(2);
    },
  },
  link: { title: 'the link of a node, permanently', inject: async ({ network }) => network.cut(2, TARGET_PORT) },
};

interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

interface NodeAccount {
  readonly windows: (Span & { readonly number: number })[];
  readonly seen: Set<number>;
  reported: number;
}

type Gap = Summary['integrity']['gaps'][number];

interface Account {
  readonly served: number;
  readonly reported: number;
  readonly unexplained: number;
}

/** Merges contiguous windows into spans. */
function mergeSpans(windows: readonly Span[]): Span[] {
  const spans: Span[] = [];
  for (const next of windows.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = spans.at(-1);
    if (last !== undefined && next.fromMs - last.toMs < GAP_MS_MIN) spans[spans.length - 1] = { fromMs: last.fromMs, toMs: next.toMs };
    else spans.push(next);
  }
  return spans;
}

const countWithin = (servedMs: readonly number[], spans: readonly Span[]): number =>
  servedMs.filter((atMs) => spans.some(({ fromMs, toMs }) => atMs >= fromMs && atMs < toMs)).length;

/**
 * Returns the requests of one node that neither its windows nor the reported gaps explain. All requests served during
 * complete windows must be reported, and no more than were served during all of its windows.
 */
function unexplainedOf(servedMs: readonly number[], { windows, reported }: NodeAccount, gaps: readonly Gap[]): number {
  if (gaps.length === 0) return Math.abs(servedMs.length - reported);
  const isNamed = (number: number): boolean => gaps.some(({ from, to }) => number >= from && number <= (to ?? from));
  const isLost = gaps.some(({ to }) => to === null);
  const completeSpans = mergeSpans(windows.filter(({ number }) => !isNamed(number)));
  const innerSpans = completeSpans.map(({ fromMs, toMs }, index) => ({
    fromMs: fromMs + EDGE_TOLERANCE_MS,
    toMs: toMs - (index === completeSpans.length - 1 && !isLost ? 0 : HAND_OVER_MS + EDGE_TOLERANCE_MS),
  }));
  const outerSpans = mergeSpans(windows).map(({ fromMs, toMs }) => ({
    fromMs: fromMs - EDGE_TOLERANCE_MS,
    toMs: toMs + EDGE_TOLERANCE_MS,
  }));
  return Math.max(0, countWithin(servedMs, innerSpans) - reported, reported - countWithin(servedMs, outerSpans));
}

function accountFor(folder: string, context: LossContext, servedLines: string): Account {
  const read = <T>(name: string): T => JSON.parse(readFileSync(join(folder, name), 'utf8')) as T;
  const summary = read<Summary>(RUN_FILES.summary);
  const { facts } = read<SavedFacts>(RUN_FILES.facts);
  const toWallMs = (facts.startedWallMs ?? 0) - (facts.t0SwarmMs ?? 0);
  const served = Map.groupBy(
    servedLines
      .trim()
      .split('\n')
      .map((line) => line.split(' ') as [string, string]),
    ([, address]) => address,
  );
  const byNode = new Map<string, NodeAccount>();
  for (const { node, frame } of readWindows(folder)) {
    const window = decodeWindow(frame.payload);
    if (!window.ok) throw new Error(`window ${frame.number} of ${node} cannot be read`);
    const nodeAccount = byNode.get(node) ?? { windows: [], seen: new Set(), reported: 0 };
    byNode.set(node, nodeAccount);
    if (nodeAccount.seen.has(frame.number)) continue;
    nodeAccount.seen.add(frame.number);
    const { startMs, durationMs, series } = window.value;
    nodeAccount.windows.push({ number: frame.number, fromMs: startMs + toWallMs, toMs: startMs + durationMs + toWallMs });
    for (const { metric, data } of series) if (metric === 'http_reqs' && data.kind === 'counter') nodeAccount.reported += data.sum;
  }
  let [servedTotal, reported, unexplained] = [0, 0, 0];
  for (const { node, labels, role } of summary.nodes) {
    if (role !== 'load') continue;
    const servedMs = (served.get(context.network.addressOf(Number(labels.machine))) ?? []).map(([atMs]) => Number(atMs));
    const nodeAccount = byNode.get(node) ?? { windows: [], seen: new Set(), reported: 0 };
    const gaps = summary.integrity.gaps.filter((gap) => gap.node === node);
    const nodeUnexplained = unexplainedOf(servedMs, nodeAccount, gaps);
    const gapsText = gaps
      .map(({ from, to, seconds, isPart }) => `${isPart ? 'a part of ' : ''}windows ${from} to ${to ?? 'its end'}, ${seconds ?? '?'} s`)
      .join('; ');
    if (servedMs.length !== nodeAccount.reported || gaps.length > 0)
      out(
        `    machine ${labels.machine}: served ${servedMs.length}, reported ${nodeAccount.reported}, missing: ${gapsText || 'nothing'}; unexplained ${nodeUnexplained}`,
      );
    servedTotal += servedMs.length;
    reported += nodeAccount.reported;
    unexplained += nodeUnexplained;
  }
  const total = summary.requests?.rows.find(({ name }) => name === 'list')?.count ?? 0;
  out(
    `  ${summary.verdict.verdict}, exit ${summary.verdict.exitCode}: ${summary.verdict.reasons.map(({ message }) => message).join('; ')}`,
  );
  if (total !== reported) out(`    the summary has ${total} requests, but its windows have ${reported}`);
  return { served: servedTotal, reported, unexplained: unexplained + Math.abs(total - reported) };
}

/** Returns the folder of the report that covers the whole swarm. */
async function reportFolder({ folderOf }: LossContext): Promise<string> {
  for (const machine of [SEED, ...Array.from({ length: NODES }, (_, index) => index + 1)]) {
    const folder = join(folderOf(machine), 'report');
    try {
      const { run } = JSON.parse(readFileSync(join(folder, RUN_FILES.summary), 'utf8')) as Summary;
      if (run.madeAloneBy === undefined) return folder;
    } catch {
      // This node has no report.
    }
  }
  throw new Error('no node has a report of the whole swarm');
}

async function runLoss(harness: SwarmHarness, network: BridgeNetwork, { title, inject }: Loss, index: number): Promise<Account> {
  out(`${title}:`);
  const folder = join(harness.folder, `loss-${index}`);
  const folderOf = (machine: number): string => join(folder, `machine-${machine}`);
  const servedFile = join(harness.folder, `served-${index}`);
  const target = harness.start([network.hubAddress, String(TARGET_PORT), servedFile], {
    entry: join(rootPath, 'tools/bench/shared/counting-target.ts'),
    inside: network.inside(0),
  });
  const scenarioPath = harness.writeScenario(scenario(`http://${network.hubAddress}:${TARGET_PORT}`));
  const common = (machine: number): string[] => ['--data', folderOf(machine), '--listen', `/ip4/${network.addressOf(machine)}/tcp/0`];
  const policies = ['--on-node-loss', 'reassign', '--on-coordinator-loss', 'reelect'];
  const seed = harness.start(['seed', '--expect-nodes', String(NODES), '--scenario', scenarioPath, ...policies, ...common(SEED)], {
    inside: network.inside(SEED),
  });
  const ticket = await ticketOf(seed);
  const started: HarnessProcess[] = [seed];
  const joinAs = (machine: number): void => {
    const args = ['join', '--label', `machine=${machine}`, '--workers', '2', '--cores', '0.5', ...common(machine)];
    started.push(harness.start(args, { ticket, inside: network.inside(machine) }));
  };
  for (let machine = 1; machine <= NODES; machine++) joinAs(machine);
  const context: LossContext = { harness, network, folderOf, restart: joinAs };
  await until('the load is running', async () => (((await statusOf(folderOf(SEED)))?.sinceT0Ms ?? 0) > 8_000 ? true : null), started);
  await inject(context);
  await Promise.all(started.map(({ ended }) => ended));
  kill(target.pid, 'SIGTERM');
  await target.ended;
  const account = accountFor(await reportFolder(context), context, readFileSync(servedFile, 'utf8'));
  const { served, reported, unexplained } = account;
  publish(`Loss of ${title}`, `${amount(unexplained)} unexplained; the report counts ${amount(reported)} of ${amount(served)} requests`);
  return account;
}

export async function bench({ quick, rows = quick ? 'node' : undefined }: BenchOptions): Promise<BenchResult> {
  const losses = selectRows(LOSSES, rows);
  const network = openBridgeNetwork(SEED);
  try {
    const accounts: Account[] = [];
    await withSwarmHarness(async (harness) => {
      for (const [index, [, loss]] of losses.entries()) accounts.push(await runLoss(harness, network, loss, index));
    });
    const unexplainedTotal = accounts.reduce((sum, { unexplained }) => sum + unexplained, 0);
    const baseline = accounts.reduce((sum, { served, reported }) => sum + Math.abs(served - reported), 0);
    return { figure: unexplainedTotal, unit: 'requests unexplained', baseline, reach: 0, better: 'lower' };
  } finally {
    network.close();
  }
}
