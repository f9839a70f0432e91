// Connects the load of a claim with its progress: selects the sessions that remain after the checkpoint, and records how
// each of them ends.

import { plural } from '../../../stats/units.ts';
import type { ClaimInit } from '../claim-load.ts';
import type { WorkerGroup } from '../group.ts';
import { catchUpStarts } from './catch-up.ts';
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
