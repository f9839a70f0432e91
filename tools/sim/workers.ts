// Models the workers of one node: which claims generate load, and when. Endpoint sessions are not simulated
// individually; a shard is either running or not.
//
// Workers are separate processes. They keep running while their node is paused, enforce the grant themselves on the
// node's clock, and exit shortly after their node dies. Their messages to a paused node are queued.

import type { StartEffect, StopEffect } from '../../node/core/events.ts';
import type { Claim } from '../../node/core/messages.ts';
import { type Checkpoint, UNKNOWN_PROGRESS } from '../../node/plan/checkpoint.ts';
import { toNodeMs, toTrueMs } from './clock.ts';
import { checkpointAt, positionOf } from './progress.ts';
import type { ShardRun, SimNode, SimWorld } from './world.ts';

interface Load {
  readonly claim: Claim;
  phase: 'waiting' | 'running' | 'stopping';
  run: ShardRun | null;
  /** The latest checkpoint, from which a replaced worker resumes. */
  checkpoint: Checkpoint;
  readonly t0Ms: number;
  /** Stop time of the last endpoint, on the node's clock. */
  readonly stopAtNodeMs: number;
  /** How long before the plan's stop time that is. */
  readonly earlyMs: number;
}

/**
 * Load that ends this close to its planned stop counts as delivered, because the coordinator ends the run by a slightly
 * different clock.
 */
const DELIVERED_ERROR_MS = 400;
const DELIVERED_ERROR_RATIO = 0.012;
/** In one of this many seeds, the endpoints finish their work in half of the planned time. */
const EARLY_END_SEEDS = 7;
const CHECKPOINT_INTERVAL_MS = 2000;

export interface SimWorkers {
  readonly node: SimNode;
  readonly incarnation: number;
  readonly loads: Map<string, Load>;
  /** Expiry of the grant, on the node's clock. */
  untilMs: number;
  isWatchdogScheduled: boolean;
  isCheckpointScheduled: boolean;
  areDead: boolean;
}

export const createWorkers = (node: SimNode, incarnation: number): SimWorkers => ({
  node,
  incarnation,
  loads: new Map(),
  untilMs: Number.NEGATIVE_INFINITY,
  isWatchdogScheduled: false,
  isCheckpointScheduled: false,
  areDead: false,
});

const keyOf = (claim: Claim): string => `${claim.shard}.${claim.epoch}`;
const localNowMs = (world: SimWorld, workers: SimWorkers): number => toNodeMs(workers.node.clock, world.eventQueue.nowMs);

function reportStopped(world: SimWorld, workers: SimWorkers, claims: readonly Claim[], finished: boolean): void {
  const { node } = workers;
  if (node.incarnation === workers.incarnation)
    world.deliver(node, { type: 'load-stopped', nowMs: 0, claims, finished, isComplete: finished });
}

function reportCheckpoints(world: SimWorld, workers: SimWorkers, loads: readonly Load[], isFinal: boolean): void {
  for (const load of loads) {
    if (load.run === null) continue;
    const position = positionOf(load.run.checkpoint) + (world.eventQueue.nowMs - load.run.beginMs);
    load.checkpoint = checkpointAt(position, localNowMs(world, workers) - load.t0Ms, isFinal);
  }
  const checkpoints = loads.map(({ claim, checkpoint }) => ({ ...claim, ...checkpoint }));
  if (workers.node.incarnation === workers.incarnation) world.deliver(workers.node, { type: 'checkpointed', nowMs: 0, checkpoints });
}

function scheduleCheckpoints(world: SimWorld, workers: SimWorkers): void {
  if (workers.isCheckpointScheduled) return;
  workers.isCheckpointScheduled = true;
  world.eventQueue.after(CHECKPOINT_INTERVAL_MS, () => {
    workers.isCheckpointScheduled = false;
    const running = [...workers.loads.values()].filter(({ run }) => run !== null);
    if (workers.areDead || running.length === 0) return;
    reportCheckpoints(world, workers, running, false);
    scheduleCheckpoints(world, workers);
  });
}

/** Ends the current load interval. The claim may continue in a restarted worker. */
function endRun(world: SimWorld, workers: SimWorkers, load: Load, finished: boolean): void {
  const { run } = load;
  if (run === null) return;
  load.run = null;
  const { stopMs } = world.spec.plan.shards[load.claim.shard]!;
  const plannedStopMs = load.stopAtNodeMs + load.earlyMs;
  if (finished && load.earlyMs > 0) run.ownedUntilMs = toTrueMs(workers.node.clock, plannedStopMs);
  // Endpoints that are interrupted just before they would have finished early still owe the rest of their planned time.
  run.isFinished = finished || localNowMs(world, workers) >= plannedStopMs - DELIVERED_ERROR_MS - stopMs * DELIVERED_ERROR_RATIO;
  run.endMs = world.eventQueue.nowMs;
  workers.node.ghost.loadEndedMs = world.eventQueue.nowMs;
  world.checkers.runEnds(workers.node, load.claim, finished);
}

function endLoad(world: SimWorld, workers: SimWorkers, load: Load, finished: boolean): void {
  workers.loads.delete(keyOf(load.claim));
  endRun(world, workers, load, finished);
}

/** Ends the loads after `delayMs` and reports them in one event. The delay is short enough to ignore clock drift. */
function stopAfter(world: SimWorld, workers: SimWorkers, loads: readonly Load[], delayMs: number, finished: boolean): void {
  for (const load of loads) load.phase = 'stopping';
  world.eventQueue.after(delayMs, () => {
    if (workers.areDead) return;
    reportCheckpoints(world, workers, loads, true);
    for (const load of loads) endLoad(world, workers, load, finished);
    reportStopped(
      world,
      workers,
      loads.map((load) => load.claim),
      finished,
    );
  });
}

const activeLoads = (workers: SimWorkers): Load[] => [...workers.loads.values()].filter((load) => load.phase !== 'stopping');

/** The workers' watchdog: all load stops within `stopMs` after the grant expires. */
function enforceGrant(world: SimWorld, workers: SimWorkers): void {
  workers.isWatchdogScheduled = false;
  if (workers.areDead || workers.loads.size === 0 || world.sabotage.workersIgnoreGrant === true) return;
  if (localNowMs(world, workers) < workers.untilMs) return scheduleWatchdog(world, workers);
  const expired = activeLoads(workers);
  if (expired.length === 0) return;
  world.counts.lapses += 1;
  world.trace.note(world.eventQueue.nowMs, `workers of ${workers.node.id}: grant expired, stopping ${expired.length} loads`);
  stopAfter(world, workers, expired, world.random.workers.between(0, world.spec.timing.stopMs * 0.98), false);
}

function scheduleWatchdog(world: SimWorld, workers: SimWorkers): void {
  if (workers.isWatchdogScheduled || workers.untilMs === Number.NEGATIVE_INFINITY) return;
  workers.isWatchdogScheduled = true;
  world.eventQueue.at(toTrueMs(workers.node.clock, workers.untilMs) + 0.01, () => enforceGrant(world, workers));
}

function beginLoad(world: SimWorld, workers: SimWorkers, load: Load): void {
  if (workers.areDead || load.phase !== 'waiting') return;
  const { node } = workers;
  if (localNowMs(world, workers) >= workers.untilMs && world.sabotage.workersIgnoreGrant !== true) {
    stopAfter(world, workers, [load], 1, false);
    return;
  }
  load.phase = 'running';
  load.run = {
    nodeIndex: node.index,
    claim: load.claim,
    checkpoint: load.checkpoint,
    beginMs: world.eventQueue.nowMs,
    endMs: Number.POSITIVE_INFINITY,
    isFinished: false,
    isLostWithWorker: false,
  };
  world.runs[load.claim.shard]!.push(load.run);
  load.checkpoint = { ...load.checkpoint, isFinal: false };
  scheduleCheckpoints(world, workers);
  world.counts.runsOfShards += 1;
  world.checkers.runBegins(node, load.claim);
  const gracefulMs = world.random.workers.between(0, world.spec.plan.gracefulStopMs * 0.5);
  world.eventQueue.at(toTrueMs(node.clock, load.stopAtNodeMs) + gracefulMs, () => {
    if (!workers.areDead && load.phase === 'running') stopAfter(world, workers, [load], 0, true);
  });
}

export function startLoad(world: SimWorld, workers: SimWorkers, start: Extract<StartEffect, { what: 'load' }>): void {
  const { node } = workers;
  const shard = world.spec.plan.shards[start.claim.shard];
  if (shard === undefined || workers.loads.has(keyOf(start.claim))) return;
  // Endpoints that start again take as long as if they had all their work left.
  const workEndMs = Math.max(shard.startMs, start.fromMs) + (shard.stopMs - shard.startMs) / 2;
  // A run with a single loss must last until the operator's last command.
  const endsEarly = world.spec.seed % EARLY_END_SEEDS === EARLY_END_SEEDS - 1 && world.spec.onlyLoss === undefined;
  const earlyMs = endsEarly ? Math.max(0, shard.stopMs - workEndMs) : 0;
  const stopAtNodeMs = start.t0Ms + shard.stopMs - earlyMs;
  const { claim, t0Ms, checkpoint = UNKNOWN_PROGRESS } = start;
  const load: Load = { claim, t0Ms, checkpoint, phase: 'waiting', run: null, stopAtNodeMs, earlyMs };
  workers.loads.set(keyOf(start.claim), load);
  if (stopAtNodeMs <= localNowMs(world, workers)) return stopAfter(world, workers, [load], 1, true);
  world.eventQueue.at(toTrueMs(node.clock, start.t0Ms + shard.startMs), () => beginLoad(world, workers, load));
  scheduleWatchdog(world, workers);
}

export function grantLoad(world: SimWorld, workers: SimWorkers, untilMs: number): void {
  workers.untilMs = untilMs;
  scheduleWatchdog(world, workers);
}

export function stopLoad(world: SimWorld, workers: SimWorkers, stop: StopEffect): void {
  const toStop: Load[] = [];
  const unknownClaims: Claim[] = [];
  for (const claim of stop.claims) {
    const load = workers.loads.get(keyOf(claim));
    if (load === undefined) unknownClaims.push(claim);
    else if (load.phase !== 'stopping') toStop.push(load);
  }
  // Reply asynchronously, because earlier messages from the workers may still be in flight to the node.
  if (unknownClaims.length > 0) world.eventQueue.after(0.2, () => reportStopped(world, workers, unknownClaims, false));
  const { stopMs } = world.spec.timing;
  if (toStop.length > 0)
    stopAfter(world, workers, toStop, Math.min(stopMs, stop.graceMs + 50) * world.random.workers.between(0.01, 0.98), false);
}

/** Only the worker knows that a claim finished early, so nothing reports the claim as owned after the worker's death. */
function forgetFinishedLoads({ runs, eventQueue: { nowMs } }: SimWorld, { node }: SimWorkers): void {
  for (const run of runs.flat()) {
    if (run.nodeIndex !== node.index || (run.ownedUntilMs ?? 0) <= nowMs) continue;
    run.ownedUntilMs = nowMs;
    run.isForgotten = true;
  }
}

/** Crashes and restarts a worker process. The same claims resume after a gap, and the node's core is not notified. */
export function crashWorkers(world: SimWorld, workers: SimWorkers, gapMs: number): void {
  if (workers.areDead) return;
  forgetFinishedLoads(world, workers);
  for (const load of workers.loads.values()) {
    if (load.phase !== 'running') continue;
    load.run!.isLostWithWorker = true;
    endRun(world, workers, load, false);
    load.phase = 'waiting';
    world.eventQueue.after(gapMs, () => {
      if (workers.loads.get(keyOf(load.claim)) === load) beginLoad(world, workers, load);
    });
  }
}

/** Stops the workers after their node has crashed or exited, as they do when they detect the closed IPC channel. */
export function killWorkers(world: SimWorld, workers: SimWorkers): void {
  if (world.sabotage.workersOutliveNode === true) return;
  world.eventQueue.after(world.random.workers.between(0, 100), () => {
    workers.areDead = true;
    forgetFinishedLoads(world, workers);
    for (const load of [...workers.loads.values()]) endLoad(world, workers, load, false);
  });
}

/** Returns the number of loads that are currently running. */
export function runningCount(workers: SimWorkers): number {
  let count = 0;
  for (const load of workers.loads.values()) if (load.run !== null) count += 1;
  return count;
}
