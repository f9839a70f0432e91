// Simulates one large swarm (swarm-spec.ts) under all checkers. Injects faults at fixed times after the load starts,
// and measures the results that matter to an operator.

import type { EndReason, Entry } from '../../node/core/messages.ts';
import type { Checker, EvaluateEffect } from './checkers/checker.ts';
import { toTrueMs } from './clock.ts';
import { addHistory } from './history.ts';
import { crashNode, pauseNode, resumeNode } from './node-runner.ts';
import { createSimRandom, RANDOM_STREAM } from './random.ts';
import { type SeedOptions, simulateOnce } from './run-seed.ts';
import { type LargeSwarmOptions, swarmSpec } from './swarm-spec.ts';
import { isUp, type SimNode, type SimWorld } from './world.ts';

export const SWARM_FAULTS = ['region-loss', 'coordinator-loss', 'coordinator-pause'] as const;
export type SwarmFault = (typeof SWARM_FAULTS)[number];

export interface SwarmCase extends Omit<LargeSwarmOptions, 'durationMs'> {
  readonly faults: readonly SwarmFault[];
  readonly pauseMs: number;
  /** Seconds of synthetic windows that each node is given before the first fault. */
  readonly historyS: number;
  /** Skips the shutdown of the nodes, which takes a fifth of the CPU time. */
  readonly stopsAtVerdict?: boolean;
  /** Called with each fault, election and decision as it happens. */
  readonly log?: (line: string) => void;
  /** Called with every transcript line. */
  readonly write?: (line: string) => void;
}

/** The configuration of the swarm-1000 benchmark. */
export const SWARM_1000: SwarmCase = {
  seed: 1,
  loadNodes: 1000,
  dedicatedVoters: 5,
  onCoordinatorLoss: 'reelect',
  syncMs: 5,
  faults: ['region-loss', 'coordinator-loss'],
  pauseMs: 8000,
  historyS: 3 * 3600,
};

/** A duration is null if the event that ends it never occurred. */
export interface SwarmResult {
  /** The guarantee violation that ended the simulation, if any. */
  alarm: string | null;
  end: EndReason | null;
  hasVerdict: boolean;
  /** Time until all shards run, measured from the last node's first connection to the swarm and from its boot. */
  startMs: number | null;
  startAfterBootMs: number | null;
  /** Elections that no coordinator fault caused. The first term and an observer's handover do not count. */
  needlessElections: number;
  resignations: number;
  /** Time from the loss of the coordinator until a successor is elected. */
  successorMs: number | null;
  /** Shards that stopped on a surviving node before the run ended. */
  stoppedShards: number;
  survivorWindows: number;
  missingWindows: number;
  /** Connections per non-voting load node, just before the first fault. */
  connectionsMedian: number;
  connectionsMax: number;
  /** Bytes that the seed sent before the load started. */
  seedSentBytes: number;
  /** Utilization of the coordinator's event loop and of the busiest statistics thread, just before the first fault. */
  loopUtilization: number;
  statisticsUtilization: number;
}

/** Utilization is measured between these offsets from T0. The first fault is injected within the following second. */
const STEADY_FROM_MS = 2000;
const STEADY_TO_MS = 6000;
/** Long enough for the leases of lost nodes to expire and their shards to be reassigned. */
const FAULT_GAP_MS = 20_000;
/** Alarms are truncated because they may list every node. */
const ALARM_LENGTH_MAX = 600;

interface Run {
  readonly world: SimWorld;
  readonly swarm: SwarmCase;
  readonly result: SwarmResult;
  coordinator: SimNode;
  /** True time of the coordinator fault, or null once a successor is elected. */
  faultAtMs: number | null;
  isStarted: boolean;
}

function log({ world, swarm }: Run, message: string): void {
  swarm.log?.(`${(world.eventQueue.nowMs / 1000).toFixed(1)} s: ${message}`);
}

const nameOf = ({ spec, index }: SimNode): string => `${spec.role} ${index} (${spec.capabilities.labels.region})`;

/** Returns the nodes of a region that contains neither the coordinator nor the first seed, preferring a region with a voter. */
function regionToLose({ world, coordinator }: Run): SimNode[] {
  const { regions } = world.spec.costs!;
  const isElsewhere = ({ index }: SimNode): boolean => regions[index] !== regions[coordinator.index] && regions[index] !== regions[0];
  const elsewhere = world.nodes.filter(isElsewhere);
  const { index } = elsewhere.find(({ id }) => coordinator.state!.chain.voters.has(id)) ?? elsewhere[0]!;
  return world.nodes.filter((node) => regions[node.index] === regions[index]);
}

function injectSwarmFault(run: Run, fault: SwarmFault): void {
  const { world, coordinator } = run;
  if (run.result.end !== null || !isUp(coordinator)) return;
  log(run, fault);
  if (fault !== 'region-loss') run.faultAtMs = world.eventQueue.nowMs;
  if (fault === 'coordinator-pause') {
    pauseNode(world, coordinator);
    return world.eventQueue.after(run.swarm.pauseMs, () => resumeNode(world, coordinator));
  }
  for (const node of fault === 'region-loss' ? regionToLose(run) : [coordinator]) {
    crashNode(world, node, true);
    node.isGone = true;
  }
}

function measureSteadyState(run: Run): void {
  const { world, result } = run;
  const baseline = world.nodes.map(({ usage }) => ({ loopMs: usage.loop.busyMs, statisticsMs: usage.statistics.busyMs }));
  const spanMs = STEADY_TO_MS - STEADY_FROM_MS;
  world.eventQueue.after(spanMs, () => {
    const { usage, index, state } = run.coordinator;
    result.loopUtilization = (usage.loop.busyMs - baseline[index]!.loopMs) / spanMs;
    const statisticsMs = world.nodes.map((node) => node.usage.statistics.busyMs - baseline[node.index]!.statisticsMs);
    result.statisticsUtilization = Math.max(...statisticsMs) / spanMs;
    const loadNodes = world.nodes.filter(({ spec }) => spec.role === 'load');
    const counts = loadNodes.filter(({ id }) => state?.chain.voters.has(id) !== true).map(({ peers }) => peers.connected.length);
    counts.sort((a, b) => a - b);
    result.connectionsMedian = counts[counts.length >> 1] ?? 0;
    result.connectionsMax = counts.at(-1) ?? 0;
    if (run.swarm.historyS > 0 && isUp(run.coordinator)) addHistory(world, run.swarm.historyS);
  });
}

function onDecision(run: Run, node: SimNode, entry: Entry): void {
  const { world, swarm, result } = run;
  if (entry.kind === 'roster') log(run, `${entry.body.add.length} nodes enter the roster`);
  if (entry.kind === 'down') log(run, `${entry.body.nodes.length} nodes are lost`);
  if (entry.kind === 'committee' && entry.body.outgoing.length === 0)
    log(run, `the voters are ${entry.body.voters.map((id) => nameOf(world.nodeById.get(id)!)).join(', ')}`);
  if (entry.kind !== 'phase') return;
  const { phase, reason, atSwarmMs } = entry.body;
  log(run, reason === null ? phase : `${phase} (${reason})`);
  result.end ??= reason;
  if (phase === 'sealed') result.hasVerdict = true;
  if (phase !== 'running' || run.isStarted) return;
  run.isStarted = true;
  result.seedSentBytes = world.nodes[0]!.usage.sentBytes;
  const t0Ms = toTrueMs(node.clock, atSwarmMs - node.state!.clock.offsetMs);
  world.eventQueue.at(t0Ms + STEADY_FROM_MS, () => measureSteadyState(run));
  const random = createSimRandom(swarm.seed, RANDOM_STREAM.faults);
  for (const [index, fault] of swarm.faults.entries())
    world.eventQueue.at(t0Ms + STEADY_TO_MS + index * FAULT_GAP_MS + random.between(1, 1000), () => injectSwarmFault(run, fault));
}

function onElected(run: Run, node: SimNode, term: number): void {
  const { world, result } = run;
  log(run, `${nameOf(node)} leads term ${term}`);
  const isPlanned = world.counts.elections === 1 || !run.coordinator.spec.voter;
  if (run.faultAtMs !== null) result.successorMs ??= world.eventQueue.nowMs - run.faultAtMs;
  else if (!isPlanned) result.needlessElections += 1;
  run.faultAtMs = null;
  run.coordinator = node;
}

/** The P6 checker verifies that every window not listed as missing is in the report. */
function countWindows({ world, result }: Run, { missing }: EvaluateEffect): void {
  const survivors = world.nodes.filter((node) => node.spec.role === 'load' && !node.isGone);
  const lastWindowByNode = new Map(survivors.map((node) => [node.id, node.disk.windowLast]));
  result.survivorWindows = survivors.reduce((sum, node) => sum + node.disk.windowLast, 0);
  result.missingWindows = 0;
  for (const { node, from, to } of missing)
    if (lastWindowByNode.has(node)) result.missingWindows += Math.max(0, (to ?? lastWindowByNode.get(node)!) - from + 1);
}

function watch(world: SimWorld, swarm: SwarmCase, result: SwarmResult): Checker {
  const run: Run = { world, swarm, result, coordinator: world.nodes[0]!, faultAtMs: null, isStarted: false };
  const lastBootMs = Math.max(...world.spec.nodes.map(({ bornMs }) => bornMs));
  const joined = new Set<SimNode>();
  let lastJoinMs = 0;
  const unstartedShards = new Set(world.spec.plan.shards.map(({ id }) => id));
  return {
    afterStep(node, event, effects) {
      if (event.type === 'peer-up' && !joined.has(node)) {
        joined.add(node);
        lastJoinMs = world.eventQueue.nowMs;
      }
      for (const report of effects.report) {
        if (report.event === 'became-coordinator') onElected(run, node, report.term);
        if (report.event !== 'lost-coordination') continue;
        log(run, `${nameOf(node)} resigns: ${report.reason}`);
        if (node.spec.voter) result.resignations += 1;
      }
      for (const entry of effects.persist) onDecision(run, node, entry);
    },
    runBegins(_node, { shard }) {
      if (!unstartedShards.delete(shard) || unstartedShards.size > 0) return;
      result.startMs = world.eventQueue.nowMs - lastJoinMs;
      result.startAfterBootMs = world.eventQueue.nowMs - lastBootMs;
    },
    runEnds(node, _claim, isFinished) {
      if (!isFinished && !node.isGone && result.end === null) result.stoppedShards += 1;
    },
    judges: (_node, evaluation) => countWindows(run, evaluation),
  };
}

export function runSwarm(swarm: SwarmCase): SwarmResult {
  const result: SwarmResult = {
    alarm: null,
    end: null,
    hasVerdict: false,
    startMs: null,
    startAfterBootMs: null,
    needlessElections: 0,
    resignations: 0,
    successorMs: null,
    stoppedShards: 0,
    survivorWindows: 0,
    missingWindows: 0,
    connectionsMedian: 0,
    connectionsMax: 0,
    seedSentBytes: 0,
    loopUtilization: 0,
    statisticsUtilization: 0,
  };
  const spec = swarmSpec({ ...swarm, durationMs: STEADY_TO_MS + 1000 + swarm.faults.length * FAULT_GAP_MS });
  const options: SeedOptions = {
    watch: (world) => watch(world, swarm, result),
    shouldStop: () => swarm.stopsAtVerdict === true && result.hasVerdict,
    ...(swarm.write === undefined ? {} : { write: swarm.write }),
  };
  result.alarm = simulateOnce(spec, options, 0).failure?.message ?? null;
  return result;
}

const START_MS_MAX = 10_000;
const SUCCESSOR_MS_MAX = 4000;

/** Returns the swarm-1000 goals that the result does not meet. */
export function missedGoals(result: SwarmResult): string[] {
  const goals: Record<string, boolean> = {
    'no guarantee is violated': result.alarm === null,
    'the run completes with a verdict': result.end === 'completed' && result.hasVerdict,
    'the load starts within 10 s of the last join': result.startMs !== null && result.startMs <= START_MS_MAX,
    'there is no election without a fault': result.needlessElections === 0,
    'a successor leads within 4 s': result.successorMs !== null && result.successorMs <= SUCCESSOR_MS_MAX,
    'no load stops': result.stoppedShards === 0,
    'every window of a survivor is in the report': result.survivorWindows > 0 && result.missingWindows === 0,
  };
  return Object.keys(goals).filter((goal) => !goals[goal]);
}

const seconds = (ms: number | null): string => (ms === null ? 'never' : `${(ms / 1000).toFixed(1)} s`);
const percent = (ratio: number): string => `${Math.round(100 * ratio)} %`;

export function describeSwarm(result: SwarmResult): string {
  return [
    `end ${result.end ?? 'none'}${result.hasVerdict ? '' : ' without a verdict'}`,
    `start ${seconds(result.startMs)} after the last join (${seconds(result.startAfterBootMs)} after the last boot)`,
    `needless elections ${result.needlessElections}`,
    `resignations ${result.resignations}`,
    `successor ${seconds(result.successorMs)}`,
    `stopped shards ${result.stoppedShards}`,
    `missing windows ${result.missingWindows} of ${result.survivorWindows}`,
    `connections ${result.connectionsMedian} (at most ${result.connectionsMax})`,
    `seed sent ${(result.seedSentBytes / 1e6).toFixed(1)} MB`,
    `coordinator loop ${percent(result.loopUtilization)}`,
    `statistics thread ${percent(result.statisticsUtilization)}`,
    ...(result.alarm === null ? [] : [`ALARM ${result.alarm.slice(0, ALARM_LENGTH_MAX)}`]),
  ].join(', ');
}
