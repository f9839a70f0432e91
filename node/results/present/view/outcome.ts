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
  isInconclusive?: true | undefined;
}): Verdict | 'stopped' | 'partial' | 'inconclusive' {
  if (run.isPartial === true) return 'partial';
  if (run.isInconclusive === true) return 'inconclusive';
  return run.exitCode === EXIT.stoppedByOperator ? 'stopped' : run.verdict;
}

export const OUTCOME_TONES = {
  pass: 'good',
  fail: 'bad',
  tainted: 'warn',
  stopped: 'warn',
  partial: 'warn',
  inconclusive: 'warn',
} as const;

/** For pages, which have room to explain the unusual ones. */
export const OUTCOME_WORDS = {
  pass: 'Passed',
  fail: 'Failed',
  stopped: 'Stopped by the operator',
  tainted: 'Tainted (not a measurement of the target)',
  inconclusive: 'Inconclusive (the run cannot decide a budget)',
  partial: 'Partial (not the verdict of the run)',
} as const;

/** Returns true if the run ended before its planned duration. A capacity search has only a time limit. */
export const isCutShort = ({ run, command }: Summary): boolean =>
  run.end !== 'completed' && run.plannedDurationMs !== 0 && command?.capacity === undefined;

/** Returns `12 s of 40 s`, or `40 s` if the run lasted as long as planned. */
export function runDurationText(summary: Summary): string {
  const { run } = summary;
  if (run.startedWallMs === null) return 'never started';
  return isCutShort(summary)
    ? `${formatElapsed(run.durationMs)} of ${formatElapsed(run.plannedDurationMs)}`
    : formatElapsed(run.durationMs);
}
