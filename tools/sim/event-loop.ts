// Models the CPU time of a simulated node. Its event loop and its statistics thread each run one job at a time, so work
// queues behind earlier work. Without a cost model nothing is charged, and neither is ever busy.

import type { Effects, NodeEvent } from '../../node/core/events.ts';
import { COST_MS } from './costs.ts';
import { isUp, type SimNode, type SimWorld } from './world.ts';

/** Event loop work that is not a core event, such as a handshake or received bytes. */
export interface SimJob {
  readonly type: 'job';
  readonly costMs: number;
  readonly run: () => void;
  /** Set for a core message from a non-voter, which waits behind all other work (node/runtime/inbox.ts). */
  readonly isLowPriority?: boolean;
}
export type SimWork = NodeEvent | SimJob;

/** The low-priority messages. As in the real node loop, they get TURN_MS after each pass over the sockets. */
export interface LowPriorityBacklog {
  readonly jobs: SimJob[];
  /** Number of inbox items to process before the next low-priority turn. */
  workBefore: number;
  turnEndsMs: number | null;
}

const TURN_MS = 10;

export const createBacklog = (): LowPriorityBacklog => ({ jobs: [], workBefore: 0, turnEndsMs: null });

export const hasWork = ({ inbox, backlog }: SimNode): boolean => inbox.length > 0 || backlog.jobs.length > 0;

/** Takes the next work item. The node must have one. */
export function takeWork({ inbox, backlog }: SimNode, nowMs: number): SimWork {
  if (backlog.jobs.length === 0) return inbox.shift()!;
  if (backlog.turnEndsMs !== null && nowMs >= backlog.turnEndsMs) [backlog.workBefore, backlog.turnEndsMs] = [inbox.length, null];
  if (backlog.workBefore > 0 && inbox.length > 0) {
    backlog.workBefore -= 1;
    return inbox.shift()!;
  }
  backlog.workBefore = 0;
  backlog.turnEndsMs ??= nowMs + TURN_MS;
  return backlog.jobs.shift()!;
}

export interface SimThread {
  /** True time at which the thread finishes all work that it has begun. */
  freeMs: number;
  /** Total time spent working or waiting for a sync. */
  busyMs: number;
}

export interface NodeUsage {
  readonly loop: SimThread;
  readonly statistics: SimThread;
  /** True time at which the last byte given to the network has been sent. */
  uplinkFreeMs: number;
  sentBytes: number;
}

export const createUsage = (): NodeUsage => ({
  loop: { freeMs: 0, busyMs: 0 },
  statistics: { freeMs: 0, busyMs: 0 },
  uplinkFreeMs: 0,
  sentBytes: 0,
});

export function occupy(world: SimWorld, thread: SimThread, costMs: number): void {
  thread.freeMs = Math.max(thread.freeMs, world.eventQueue.nowMs) + costMs;
  thread.busyMs += costMs;
}

/** Returns the cost of a step, excluding receiving its event and sending its messages. */
export const stepCostMs = (effects: Effects): number => (effects.keep.length + effects.persist.length) * COST_MS.entry;

/** Returns the duration of the next sync of the node's disk. */
export function syncTimeMs(world: SimWorld, node: SimNode): number {
  const { disk } = world.random;
  const isSlow = !world.isHealed && world.eventQueue.nowMs < node.slowDiskUntilMs;
  return isSlow ? disk.between(0.2, 1) * node.slowDiskSyncMs : (world.spec.costs?.syncMs ?? disk.between(0.2, 3));
}

/** Calls `run` when the statistics thread has spent `costMs` on it. A pause delays the call, and a crash cancels it. */
export function onStatisticsThread(world: SimWorld, node: SimNode, costMs: number, run: () => void): void {
  if (world.spec.costs === undefined) return run();
  const { incarnation, usage } = node;
  occupy(world, usage.statistics, costMs);
  world.eventQueue.at(usage.statistics.freeMs, () => {
    if (node.incarnation !== incarnation || !isUp(node)) return;
    if (node.status === 'paused') world.deliver(node, { type: 'job', costMs: 0, run });
    else run();
  });
}
