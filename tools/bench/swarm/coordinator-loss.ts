// Benchmark `coordinator-loss`: kill -9 of the coordinator while the load runs. With `terminate`, it measures the time
// until every process of the swarm has exited, both for `run`, whose nodes are its children, and for `seed` and `join`,
// which learn of the loss only through the protocol. With `reelect`, it measures the time until a survivor receives a
// successor's heartbeat; the successor is then killed too, and the remaining minority must exit within the lease plus
// the grace period. The result is for the policy that came closer to its limit, and the baseline is the lease that
// voters must wait out before an election.

import { join } from 'node:path';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import { WITNESS_WAIT_MS } from '../../../node/core/exit-conditions.ts';
import type { NodeId } from '../../../node/core/messages.ts';
import type { StatusView } from '../../../node/runtime/control-handler.ts';
import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import {
  type HarnessProcess,
  kill,
  pidOf,
  type SwarmHarness,
  statusOf,
  ticketOf,
  until,
  withSwarmHarness,
} from '../../lab/swarm-harness.ts';
import { type RecordingTarget, startRecordingTarget } from '../shared/recording-target.ts';

export const about =
  'time from kill -9 of the coordinator until all processes exit (terminate), or a new coordinator sends heartbeats (reelect)';

const NODES = 3;
const KILL_AT_MS = 1_500;
const POLL_MS = 20;
const WAIT_TIMEOUT_MS = 60_000;
/** With `terminate`, the successor first waits for the coordinator to return, and finally holds the verdict for the seed. */
const GOAL_S = { terminate: 15 + (DEFAULT_TIMING.coordinatorTimeoutMs + WITNESS_WAIT_MS) / 1000, reelect: 5 } as const;

type Policy = keyof typeof GOAL_S;

const scenario = (url: string): string => `name: coordinator-loss
targets: { api: ${url} }
groups:
  callers:
    type: http
    load: { endpoints: 48, shape: [{ step: 100%, for: 3m }] }
    behavior: { baseUrl: '${url}', think: 200ms, requests: [{ name: list, url: /api/meetings }] }
deadline: 5m
`;

interface Swarm {
  readonly coordinator: StatusView;
  readonly coordinatorPid: number;
  /** Data folders of the surviving nodes. */
  readonly survivors: readonly string[];
  /** Processes that the harness started directly, for their final output. */
  readonly started: readonly HarnessProcess[];
}

const NODE_NAMES = Array.from({ length: NODES }, (_, index) => `node-${index + 1}`);

/**
 * Resolves once the load has run for a moment. Any node may be the coordinator; it is usually the seed, because
 * witnesses campaign first.
 */
async function untilLoaded(folder: string, started: readonly HarnessProcess[]): Promise<Swarm> {
  const folders = ['seed', ...NODE_NAMES].map((name) => join(folder, name));
  return until(
    'the load is running',
    async () => {
      for (const data of folders) {
        const status = await statusOf(data);
        if (status === null || !status.isCoordinator || (status.sinceT0Ms ?? 0) < KILL_AT_MS) continue;
        return { coordinator: status, coordinatorPid: pidOf(data), survivors: folders.filter((each) => each !== data), started };
      }
      return null;
    },
    started,
  );
}

async function startRun(harness: SwarmHarness, scenarioPath: string, policy: Policy, name: string): Promise<Swarm> {
  const runs = join(harness.folder, name);
  const flags = ['--nodes', String(NODES), '--workers', '1', '--run-folder', runs, '--on-coordinator-loss', policy, '--quiet'];
  return untilLoaded(join(runs, 'latest', 'nodes'), [harness.start(['run', scenarioPath, ...flags])]);
}

async function startJoined(harness: SwarmHarness, scenarioPath: string, policy: Policy, name: string): Promise<Swarm> {
  const folder = join(harness.folder, name);
  const listen = ['--listen', '/ip4/127.0.0.1/tcp/0'];
  const policies = ['--on-coordinator-loss', policy, '--quiet'];
  const flags = ['--expect-nodes', String(NODES), '--data', join(folder, 'seed'), '--scenario', scenarioPath];
  const seed = harness.start(['seed', ...flags, ...listen, ...policies]);
  const ticket = await ticketOf(seed);
  const resourceFlags = ['--workers', '1', '--cores', '0.5'];
  const joined = NODE_NAMES.map((node) =>
    harness.start(['join', '--data', join(folder, node), '--label', `name=${node}`, ...resourceFlags, ...listen], { ticket }),
  );
  return untilLoaded(folder, [seed, ...joined]);
}

const coordinatorName = ({ nodes, node }: StatusView): string => nodes.find((each) => each.node === node)?.name ?? node;

interface Measurement {
  readonly terminate?: number;
  readonly reelect?: number;
  readonly noMajority?: number;
}

/** Returns the time from the kill until the last process has exited. */
async function measureAllExited(harness: SwarmHarness, { coordinator, coordinatorPid, started }: Swarm): Promise<number> {
  const processCount = harness.pids().length;
  const atMs = monotonicNowMs();
  kill(coordinatorPid);
  await until('every process is gone', () => (harness.pids().length === 0 ? true : null), [], WAIT_TIMEOUT_MS, POLL_MS);
  const exitedMs = monotonicNowMs() - atMs;
  const messages = new Set(started.flatMap(({ text }) => /^left the swarm: .*$/m.exec(text())?.[0] ?? []));
  const suffix = messages.size === 0 ? '' : `; the others printed "${[...messages].join('", "')}"`;
  out(`  kill -9 ${coordinatorName(coordinator)}: ${processCount} processes gone after ${(exitedMs / 1000).toFixed(2)} s${suffix}`);
  return exitedMs;
}

/** Measures the time from the kill until a survivor receives another node's heartbeat in a later term. */
async function untilReelected({ coordinator, coordinatorPid, survivors, started }: Swarm): Promise<{ reelect: number; next: Swarm }> {
  const atMs = monotonicNowMs();
  kill(coordinatorPid);
  const successorStatus = await until(
    'a survivor sees a new coordinator',
    async () => {
      for (const status of await Promise.all(survivors.map(statusOf))) {
        const isSuccessor = status !== null && status.coordinator !== null && status.coordinator !== coordinator.node;
        if (isSuccessor && status.term > coordinator.term && status.coordinator !== status.node) return status;
      }
      return null;
    },
    [],
    WAIT_TIMEOUT_MS,
    POLL_MS,
  );
  const elapsedMs = monotonicNowMs() - atMs;
  const successor = successorStatus.nodes.find(({ node }) => node === successorStatus.coordinator)?.name ?? successorStatus.coordinator;
  const killed = `kill -9 ${coordinatorName(coordinator)}, term ${coordinator.term}`;
  out(`  ${killed}: ${successor} heartbeats in term ${successorStatus.term} after ${(elapsedMs / 1000).toFixed(2)} s`);
  const dataFolder = await until(
    'the successor responds',
    async () => dataFolderOf(survivors, successorStatus.coordinator),
    [],
    WAIT_TIMEOUT_MS,
    POLL_MS,
  );
  const next = {
    coordinator: { ...successorStatus, node: successorStatus.coordinator as NodeId },
    coordinatorPid: pidOf(dataFolder),
    survivors: [],
    started,
  };
  return { reelect: elapsedMs, next };
}

/** Returns the data folder of the node. */
async function dataFolderOf(folders: readonly string[], node: NodeId | null): Promise<string | null> {
  for (const folder of folders) if ((await statusOf(folder))?.node === node) return folder;
  return null;
}

interface Case {
  readonly title: string;
  readonly policy: Policy;
  readonly start: typeof startRun;
  readonly measure: (harness: SwarmHarness, swarm: Swarm) => Promise<Measurement>;
}

const measureTerminated = async (harness: SwarmHarness, swarm: Swarm): Promise<Measurement> => ({
  terminate: await measureAllExited(harness, swarm),
});

async function measureReelected(harness: SwarmHarness, swarm: Swarm): Promise<Measurement> {
  const { reelect } = await untilReelected(swarm);
  for (const pid of harness.pids()) kill(pid);
  await until('the rest is gone', () => (harness.pids().length === 0 ? true : null), [], WAIT_TIMEOUT_MS, POLL_MS);
  return { reelect };
}

async function measureReelectedTwice(harness: SwarmHarness, swarm: Swarm): Promise<Measurement> {
  const { reelect, next } = await untilReelected(swarm);
  return { reelect, noMajority: await measureAllExited(harness, next) };
}

const QUICK_CASES: readonly Case[] = [
  { title: 'terminate, seed and join', policy: 'terminate', start: startJoined, measure: measureTerminated },
  { title: 'reelect, seed and join', policy: 'reelect', start: startJoined, measure: measureReelected },
];

const CASES: readonly Case[] = [
  { title: 'terminate, seed inside run', policy: 'terminate', start: startRun, measure: measureTerminated },
  { title: 'terminate, seed and join', policy: 'terminate', start: startJoined, measure: measureTerminated },
  { title: 'reelect, seed and join; then no majority', policy: 'reelect', start: startJoined, measure: measureReelectedTwice },
];

async function measureAll(harness: SwarmHarness, target: RecordingTarget, quick: boolean): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  const scenarioPath = harness.writeScenario(scenario(target.url));
  for (const [index, { title, policy, start, measure }] of (quick ? QUICK_CASES : CASES).entries()) {
    out(`${title}:`);
    for (let round = 0; round < (quick ? 1 : 3); round++) {
      const swarm = await start(harness, scenarioPath, policy, `case-${index}-${round}`);
      measurements.push(await measure(harness, swarm));
    }
  }
  return measurements;
}

/** Prints the worst and the median time next to the limit, and returns the worst in seconds. */
function worstOf(label: string, each: readonly (number | undefined)[], limitS: number): number {
  const values = each.filter((value) => value !== undefined);
  const worstS = Math.max(...values) / 1000;
  publish(`Time after the kill, ${label}`, `${amount(quantile(values, 0.5) / 1000, 's')} (worst ${amount(worstS, 's')})`);
  out(`  the limit is ${limitS} s`);
  return worstS;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const target = await startRecordingTarget();
  try {
    const measurements = await withSwarmHarness((harness) => measureAll(harness, target, quick));
    const { leaseMs, graceMs } = DEFAULT_TIMING;
    const limits: Policy[] = ['terminate', 'reelect'];
    const worst = limits.map((policy) => {
      const each = measurements.map((one) => one[policy]);
      return { policy, figure: worstOf(policy, each, GOAL_S[policy]), reach: GOAL_S[policy] };
    });
    const noMajorityMs = measurements.map(({ noMajority }) => noMajority);
    if (noMajorityMs.some((value) => value !== undefined))
      worstOf('no majority, all processes gone', noMajorityMs, (leaseMs + graceMs) / 1000);
    const closest = worst.reduce((one, other) => (other.figure / other.reach > one.figure / one.reach ? other : one));
    out(`the result is for ${closest.policy}; its baseline is the lease`);
    return { figure: closest.figure, unit: 's', baseline: leaseMs / 1000, reach: closest.reach, better: 'lower' };
  } finally {
    await target.stop();
  }
}
