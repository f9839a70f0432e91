// The processor time of a simulated node. Its event loop and its statistics thread each do one thing at a time, so work
// waits for the work before it. A simulation without a cost model charges nothing, and neither of them is ever busy.

import type { Effects, NodeEvent } from '../../node/core/events.ts';
import { COST_MS } from './costs.ts';
import { isUp, type SimNode, type World } from './world.ts';

/** Work for the event loop that is not an event of the core, such as a handshake or bytes that arrived. */
export interface Job {
  readonly type: 'job';
  readonly costMs: number;
  readonly run: () => void;
  /** A message to the core from a node that does not vote, which waits behind everything else (node/runtime/inbox.ts). */
  readonly isLowPriority?: boolean;
}
export type Work = NodeEvent | Job;

/** The messages of low priority. As in node/runtime/loop.ts, they get TURN_MS whenever the sockets have been read. */
export interface Backlog {
  readonly jobs: Job[];
  /** The work in the inbox that comes before the next turn. */
  workBefore: number;
  turnEndsMs: number | null;
}

const TURN_MS = 10;

export const createBacklog = (): Backlog => ({ jobs: [], workBefore: 0, turnEndsMs: null });

export const hasWork = ({ inbox, backlog }: SimNode): boolean => inbox.length > 0 || backlog.jobs.length > 0;

/** The node must have work. */
export function takeWork({ inbox, backlog }: SimNode, nowMs: number): Work {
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

export interface Thread {
  /** True time at which it has finished all work that it has begun. */
  freeMs: number;
  /** Total time that it worked or waited for a sync. */
  busyMs: number;
}

export interface Usage {
  readonly loop: Thread;
  readonly statistics: Thread;
  /** True time at which the last byte that was handed to the network has left. */
  uplinkFreeMs: number;
  sentBytes: number;
}

export const createUsage = (): Usage => ({
  loop: { freeMs: 0, busyMs: 0 },
  statistics: { freeMs: 0, busyMs: 0 },
  uplinkFreeMs: 0,
  sentBytes: 0,
});

export function occupy(world: World, thread: Thread, costMs: number): void {
  thread.freeMs = Math.max(thread.freeMs, world.agenda.nowMs) + costMs;
  thread.busyMs += costMs;
}

/** What a step costs beyond receiving its event and sending its messages. */
export const stepCostMs = (effects: Effects): number => (effects.keep.length + effects.persist.length) * COST_MS.entry;

/** How long the next sync of the node's disk takes. */
export function syncTimeMs(world: World, node: SimNode): number {
  const { disk } = world.chance;
  const isSlow = !world.isHealed && world.agenda.nowMs < node.slowDiskUntilMs;
  return isSlow ? disk.between(0.2, 1) * node.slowDiskSyncMs : (world.spec.costs?.syncMs ?? disk.between(0.2, 3));
}

/** Calls `run` when the statistics thread has spent `costMs` on it. A pause delays the call, and a crash cancels it. */
export function onStatisticsThread(world: World, node: SimNode, costMs: number, run: () => void): void {
  if (world.spec.costs === undefined) return run();
  const { life, usage } = node;
  occupy(world, usage.statistics, costMs);
  world.agenda.at(usage.statistics.freeMs, () => {
    if (node.life !== life || !isUp(node)) return;
    if (node.status === 'paused') world.deliver(node, { type: 'job', costMs: 0, run });
    else run();
  });
}
