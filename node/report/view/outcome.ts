// What a run came to in one word, and how long it lasted, as terminal and console say it. A run that its operator stopped
// has failed for a script, but nothing in it did: that is another word. Pure: the console's page takes it to the browser.

import { EXIT } from '../../base/errors.ts';
import type { Summary } from '../summary-types.ts';
import { formatDuration } from '../units.ts';

/** `verdict` may also say that there is none yet, as in a list of runs. */
export const outcomeOf = <Verdict extends string>(run: { verdict: Verdict; exitCode: number | null }): Verdict | 'stopped' =>
  run.exitCode === EXIT.stoppedByOperator ? 'stopped' : run.verdict;

/** Its end came before its time, which is then worth telling. */
export const isCutShort = ({ end, plannedDurationMs }: Summary['run']): boolean => end !== 'completed' && plannedDurationMs !== 0;

/** `12 s of 40 s`, or `40 s` where it lasted as planned. */
export function ranText(run: Summary['run']): string {
  if (run.startedWallMs === null) return 'never started';
  return isCutShort(run) ? `${formatDuration(run.durationMs)} of ${formatDuration(run.plannedDurationMs)}` : formatDuration(run.durationMs);
}
