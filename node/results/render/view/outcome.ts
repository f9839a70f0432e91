// The outcome and the duration of a run, as all outputs show them. A run that the operator stopped exits with an error
// code, but is shown as `stopped` because nothing in it failed.

import { EXIT } from '../../../base/errors.ts';
import { formatElapsed } from '../../../stats/units.ts';
import type { Summary } from '../../schemas/summary-types.ts';

/** The verdict type is generic because a list of runs also contains runs without a verdict. */
export function outcomeOf<Verdict extends string>(run: {
  verdict: Verdict;
  exitCode: number | null;
  isPartial?: true | undefined;
}): Verdict | 'stopped' | 'partial' {
  if (run.isPartial === true) return 'partial';
  return run.exitCode === EXIT.stoppedByOperator ? 'stopped' : run.verdict;
}

/** Returns true if the run ended before its planned duration. */
export const isCutShort = ({ end, plannedDurationMs }: Summary['run']): boolean => end !== 'completed' && plannedDurationMs !== 0;

/** Returns `12 s of 40 s`, or `40 s` if the run lasted as long as planned. */
export function runDurationText(run: Summary['run']): string {
  if (run.startedWallMs === null) return 'never started';
  return isCutShort(run) ? `${formatElapsed(run.durationMs)} of ${formatElapsed(run.plannedDurationMs)}` : formatElapsed(run.durationMs);
}
