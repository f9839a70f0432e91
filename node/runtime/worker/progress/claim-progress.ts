// Connects the load of a claim with its progress: selects the sessions that remain after the checkpoint, and records how
// each of them ends.

import type { PlannedSession } from '../../../plan/plan-types.ts';
import { plural } from '../../../stats/units.ts';
import type { ClaimInit } from '../claim-load.ts';
import type { WorkerGroup } from '../group.ts';
import { expireSession, type ResumeInit, resumeShard } from './resume.ts';
import { noDeviation, type WorkDeviation } from './shard-progress.ts';

export interface ClaimProgress extends Pick<ClaimInit, 'sessions' | 'postponed' | 'catchUp' | 'hasEnded' | 'onSessionEnd' | 'onExpired'> {
  readonly deviation: WorkDeviation;
}

export function resumeClaim(init: ResumeInit, { workCounters: counters, reportGeneratorError }: WorkerGroup): ClaimProgress {
  const { shard } = init;
  const { progress, fromMs, group } = shard;
  const { deviation, postponed, skippedRows } = resumeShard(init);
  if (skippedRows > 0) {
    const rows = `${plural(skippedRows, 'unique row')} of ${group.options.data?.file}`;
    reportGeneratorError('data-exhausted', `a shard was restarted after a crash and skips ${rows}, which it may have used before`);
  }
  counters.countDeviation(deviation);
  // After a crash, the checkpoint can be that of an earlier move.
  const yieldedAtMs = init.checkpoint.isFinal ? progress.yieldedAtMs : null;
  progress.yieldedAtMs = null;
  if (yieldedAtMs !== null) counters.recordMovePause(Math.max(0, fromMs - yieldedAtMs));
  const late = yieldedAtMs === null ? [] : [...postponed].filter((session) => !progress.hasStarted(session));
  // An endpoint that only keeps up a load tries again after a restart. Otherwise, its failure would no longer be measured.
  const retriesAfterRestart = group.options.load.unit === 'endpoints' && !group.isCounted && group.options.data?.unique !== true;
  return {
    deviation,
    postponed,
    catchUp: catchUpStarts({ late, last: init.sessions.at(-1), fromMs }),
    // A session that ended early still counts as planned load until its planned end.
    sessions: init.sessions.filter((session) => session.stopMs > fromMs || postponed.has(session)),
    hasEnded: (session) => progress.hasEnded(session),
    onSessionEnd(session, end) {
      if (end === 'stopped' || session.startMs < fromMs) counters.countPartial();
      if (end === 'stopped' || end === 'drained' || (end === 'gave-up' && retriesAfterRestart)) return;
      progress.endSession(session);
      if (end === 'completed' && session.startMs >= fromMs) counters.countCompleted();
    },
    onExpired: (session) => counters.countDeviation({ ...noDeviation(), skipped: expireSession(shard, session) }),
  };
}

/** The late arrivals take this multiple of their planned time, so they add a quarter to the shard's rate. */
const STRETCH = 4;

interface CatchUpInit {
  /** Ordered by start. */
  readonly late: readonly PlannedSession[];
  /** The shard's last planned arrival. */
  readonly last: PlannedSession | undefined;
  readonly fromMs: number;
}

/**
 * Spreads the arrivals that were due while a shard moved, so that the target does not receive them as a burst. They keep
 * their order and relative spacing. Returns their new starts, in milliseconds from T0.
 */
export function catchUpStarts({ late, last, fromMs }: CatchUpInit): Map<PlannedSession, number> {
  const [first] = late;
  if (first === undefined || last === undefined) return new Map();
  const backlogMs = fromMs - first.startMs;
  const stretchedMs = Math.min(STRETCH * backlogMs, last.startMs - fromMs);
  // After the last planned arrival, the end of the run shortens every stay, so the backlog takes no longer than it was planned to.
  const unstretchedMs = Math.min(backlogMs, (last.stopMs - fromMs) / 2);
  const stretch = Math.max(0, stretchedMs, unstretchedMs) / backlogMs;
  return new Map(late.map((session) => [session, fromMs + (session.startMs - first.startMs) * stretch]));
}
