// Prepares a shard to continue from a checkpoint, and bounds the work that is repeated or skipped as a result (P4). After a
// final checkpoint, only work whose planned time has passed can be lost. After any other, the previous owner may have gone
// further: that work is done again, but never with a unique row that may have been used. Work that has fixed rows is
// skipped with them, and other work continues with the rows of the worker's other shards.

import type { Checkpoint } from '../../../plan/checkpoint.ts';
import type { PlannedSession } from '../../../plan/plan-types.ts';
import { sumOf } from '../../../stats/numbers.ts';
import type { ShardIterations } from '../iterations.ts';
import { noDeviation, type WorkDeviation } from './shard-progress.ts';

export interface ResumeInit {
  readonly shard: ShardIterations;
  readonly checkpoint: Checkpoint;
  /** All sessions of the shard since T0, ordered by start. */
  readonly sessions: readonly PlannedSession[];
  readonly isScaled: boolean;
}

export interface Resumption {
  readonly deviation: WorkDeviation;
  /** Arrivals that were due during a handover. They start late, with their whole stay. */
  readonly postponed: ReadonlySet<PlannedSession>;
  /** Unique rows that are given up together with their work. */
  readonly skippedRows: number;
}

/** The two owners measure time on different clocks, and timers can fire early. */
const PACE_MARGIN = { ms: 1000, factor: 1.05 } as const;

/** Returns the work that a session has not begun, or 0 if it has no fixed amount of its own. */
function workLeft({ group: { work }, progress }: ShardIterations, session: PlannedSession): number {
  if (!work.iterates) return 1;
  return work.perSession === undefined ? 0 : Math.max(0, work.perSession - progress.iterationsOf(session));
}

/** Returns how many iterations one session can have begun since the checkpoint. */
function iterationsSince({ shard, checkpoint }: ResumeInit): number {
  const { intervalMsMin = 0 } = shard.group.work;
  const elapsedMs = Math.max(0, shard.fromMs - checkpoint.atMs) * PACE_MARGIN.factor + PACE_MARGIN.ms;
  return Math.ceil(elapsedMs / intervalMsMin) + 1;
}

/** Returns whether every endpoint of the group has exactly one session. */
function hasSingleSessions({ shard, isScaled }: ResumeInit): boolean {
  const { load, stay } = shard.group.options;
  if (isScaled) return false;
  const levels = load.segments.flatMap(({ fromLevel, toLevel }) => [fromLevel, toLevel]);
  const changes = levels.slice(1).map((level, index) => level - (levels[index] as number));
  const firstFall = changes.findIndex((change) => change < 0);
  const risesAgain = firstFall >= 0 && changes.findLastIndex((change) => change > 0) > firstFall;
  return load.unit === 'rate' || (stay === null && !risesAgain);
}

/** Returns whether each session has all the unique rows that it needs, and therefore never borrows any. */
function hasOwnRows(init: ResumeInit): boolean {
  const { work, options, endpointCount } = init.shard.group;
  return work.perSession !== undefined && work.perSession * endpointCount <= (options.dataRowCount ?? 0) && hasSingleSessions(init);
}

/** Gives up every unique row that the previous owner may have used, and returns their number. */
function skipUniqueRows(init: ResumeInit, open: readonly PlannedSession[], rowCount: number): number {
  const { shard, sessions } = init;
  const { total, perSession } = shard.group.work;
  const usesOwnRows = perSession !== undefined && hasOwnRows(init);
  // Shared iterations are borrowed only from endpoints that have started, but other rows from any endpoint.
  const lenders = total === undefined ? sessions : sessions.filter(({ startMs }) => startMs < shard.fromMs);
  const limit = usesOwnRows ? perSession * shard.group.endpointCount : (total ?? rowCount);
  if (usesOwnRows) for (const session of open) shard.progress.endSession(session);
  return sumOf(usesOwnRows ? open : lenders, ({ endpointIndex }) => shard.discardNumbers(endpointIndex, limit));
}

/** `open` has the sessions that were due to start and had not ended at the checkpoint. Returns the skipped rows. */
function recover(init: ResumeInit, open: readonly PlannedSession[], deviation: WorkDeviation): number {
  const { shard } = init;
  const { group, progress, fromMs } = shard;
  const { dataRowCount } = group.options;
  const expired = open.filter(({ stopMs }) => stopMs <= fromMs);
  const current = open.filter(({ stopMs }) => stopMs > fromMs);
  const begunMax = iterationsSince(init);
  for (const session of open) if (group.work.total !== undefined) shard.startSession(session);
  const discardedRows = dataRowCount === undefined ? 0 : skipUniqueRows(init, open, dataRowCount);
  const hasFixedRows = dataRowCount !== undefined && (group.work.total !== undefined || hasOwnRows(init));
  if (!hasFixedRows) deviation.discarded += discardedRows;
  if (hasFixedRows) {
    deviation.skipped += discardedRows;
  } else if (group.work.total !== undefined) {
    // Any endpoint of the group may have been on the same worker, and drawn from this shard.
    deviation.repeated += hasSingleSessions(init) ? Math.min(shard.sharedLeft, begunMax * group.endpointCount) : shard.sharedLeft;
  } else if (group.options.isSegmented || (group.work.iterates && group.work.perSession === undefined)) {
    // A segment does not start again, and endless iterations cannot be repeated.
    deviation.interrupted += open.length;
  } else {
    deviation.repeated += sumOf(current, (session) => Math.min(workLeft(shard, session), begunMax));
    deviation.skipped += sumOf(expired, (session) => workLeft(shard, session));
  }
  progress.isRenumbered = true;
  for (const session of expired) progress.endSession(session);
  return hasFixedRows ? discardedRows : 0;
}

/** Ends a session whose planned time has passed, and returns the work that it skips. */
export function expireSession(shard: ShardIterations, session: PlannedSession): number {
  const wasInterrupted = !shard.group.work.iterates && shard.progress.hasStarted(session);
  const skipped = wasInterrupted ? 0 : workLeft(shard, session);
  shard.startSession(session);
  shard.progress.endSession(session);
  return skipped;
}

/** Returns the postponed arrivals. */
function takeOver({ shard }: ResumeInit, open: readonly PlannedSession[], deviation: WorkDeviation): Set<PlannedSession> {
  const { group, progress, fromMs } = shard;
  const postponed = new Set<PlannedSession>();
  for (const session of open) {
    const hasStarted = progress.hasStarted(session);
    if (hasStarted && !group.work.iterates) deviation.interrupted++;
    if (group.options.load.unit === 'rate' && (!hasStarted || group.work.perSession !== undefined)) {
      postponed.add(session);
    } else if (session.stopMs <= fromMs) {
      deviation.skipped += expireSession(shard, session);
    }
  }
  return postponed;
}

export function resumeShard(init: ResumeInit): Resumption {
  const { shard, checkpoint, sessions } = init;
  const { progress, group } = shard;
  const carried = shard.restore(checkpoint.data);
  const deviation = carried ?? noDeviation();
  const due = sessions.filter(({ startMs }) => startMs < shard.fromMs);
  for (const session of due) if (progress.iterationsOf(session) === group.work.perSession) progress.endSession(session);
  const open = due.filter((session) => !progress.hasEnded(session));
  if (due.length === 0 || (checkpoint.isFinal && carried !== null))
    return { deviation, postponed: takeOver(init, open, deviation), skippedRows: 0 };
  const skippedRows = recover(carried === null ? { ...init, checkpoint: { ...checkpoint, atMs: 0 } } : init, open, deviation);
  return { deviation, postponed: new Set(), skippedRows };
}
