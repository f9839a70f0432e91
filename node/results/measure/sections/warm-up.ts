// The results after a run's warm-up. The tables of a summary cover the whole run, so that their counts match those of the
// target, and `warmUp.after` repeats the ones that comparisons read.

import { formatElapsed } from '../../../stats/units.ts';
import type { Summary } from '../../schemas/summary-types.ts';

/** Returns the time that the compared results cover. */
export const measuredMsOf = ({ run, warmUp }: Summary): number => warmUp?.after?.durationMs ?? run.durationMs;

/** Returns the summary with the results after the warm-up in place of those of the whole run. `run` stays as it is. */
export function withoutWarmUp(summary: Summary): Summary {
  const after = summary.warmUp?.after;
  if (after === undefined) return summary;
  const { durationMs: _, groups, total, targetErrors, generatorErrors, ...tables } = after;
  const { requests: _requests, delivery: _delivery, load, errors, ...rest } = summary;
  return {
    ...rest,
    ...tables,
    load: { ...load, groups, total },
    errors: { ...errors, targetTotal: targetErrors, generatorTotal: generatorErrors },
  };
}

export const warmUpNotes = (warmUpMs: number | undefined): string[] =>
  warmUpMs === undefined
    ? []
    : [`thresholds and comparisons leave out the warm-up, the first ${formatElapsed(warmUpMs)}; all other results include it`];
