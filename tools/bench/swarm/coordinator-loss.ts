// coordinator-loss: kills the coordinator of a seed and three nodes with `kill -9` while the load runs. With `terminate`, it
// measures the time until every process has exited. The nodes of `run` are its children, and exit at once. Joined nodes learn of
// the loss only through the protocol: they elect a successor, which waits for the coordinator to return, and then holds the verdict
// for the seed.
//
// With `reelect`, it measures the time until a survivor receives a successor's heartbeat. The successor is then killed too, and the
// remaining minority exits after its lease and the grace period.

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

const OUTCOMES = {
  terminateRun: 'Until all processes exit: `terminate`, with `run`',
  terminate: 'Until all processes exit: `terminate`, with `seed` and `join`',
  reelect: 'Until a successor leads: `reelect`',
  noMajority: 'Until all processes exit: `reelect`, without a majority',
} as const;

type Outcome = keyof typeof OUTCOMES;
/** Times in milliseconds. */
type Measurement = Partial<Record<Outcome, number>>;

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

const measureRunTerminated = async (harness: SwarmHarness, swarm: Swarm): Promise<Measurement> => ({
  terminateRun: await measureAllExited(harness, swarm),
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
  { title: 'terminate, seed inside run', policy: 'terminate', start: startRun, measure: measureRunTerminated },
  { title: 'terminate, seed and join', policy: 'terminate', start: startJoined, measure: measureTerminated },
  { title: 'reelect, seed and join; then no majority', policy: 'reelect', start: startJoined, measure: measureReelectedTwice },
];

async function measureAll(harness: SwarmHarness, target: RecordingTarget, quick: boolean, rounds: number): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  const scenarioPath = harness.writeScenario(scenario(target.url));
  for (const [index, { title, policy, start, measure }] of (quick ? QUICK_CASES : CASES).entries()) {
    out(`${title}:`);
    for (let round = 0; round < rounds; round++) {
      const swarm = await start(harness, scenarioPath, policy, `case-${index}-${round}`);
      measurements.push(await measure(harness, swarm));
    }
  }
  return measurements;
}

/** Publishes the times of an outcome, and returns the worst in seconds, or 0 if there are none. */
function publishTimes(outcome: Outcome, measurements: readonly Measurement[]): number {
  const valuesS = measurements.flatMap((each) => each[outcome] ?? []).map((ms) => ms / 1000);
  const worstS = Math.max(0, ...valuesS);
  const spread = valuesS.length > 1 ? ` (worst of ${valuesS.length}: ${amount(worstS, 's')})` : '';
  if (valuesS.length > 0) publish(OUTCOMES[outcome], `${amount(quantile(valuesS, 0.5), 's')}${spread}`);
  return worstS;
}

export async function bench({ quick, rounds = quick ? 1 : 3 }: BenchOptions): Promise<BenchResult> {
  const target = await startRecordingTarget();
  try {
    const measurements = await withSwarmHarness((harness) => measureAll(harness, target, quick, rounds));
    const worst = [
      {
        policy: 'terminate',
        figure: Math.max(publishTimes('terminateRun', measurements), publishTimes('terminate', measurements)),
        reach: GOAL_S.terminate,
      },
      { policy: 'reelect', figure: publishTimes('reelect', measurements), reach: GOAL_S.reelect },
    ];
    publishTimes('noMajority', measurements);
    const closest = worst.reduce((one, other) => (other.figure / other.reach > one.figure / one.reach ? other : one));
    out(`the result is for ${closest.policy}; its baseline is the lease`);
    return { figure: closest.figure, unit: 's', baseline: DEFAULT_TIMING.leaseMs / 1000, reach: closest.reach, better: 'lower' };
  } finally {
    await target.stop();
  }
}
