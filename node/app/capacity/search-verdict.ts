// Records the result of a capacity search in the summary of its run. A search overloads the target on purpose and then
// stops its run, so neither the run's verdict nor its thresholds over all steps say whether the search succeeded.

import { capacityOf, isStepConfirmed, sizingExitOf } from '../../results/explain/capacity/results.ts';
import type { Sizing } from '../../results/explain/capacity/types.ts';
import {
  bottleneckLines,
  formatSearchLoad,
  limitLines,
  requiredCapacityLines,
  sizingHeadline,
} from '../../results/present/view/capacity.ts';
import type { Summary, VerdictReason } from '../../results/schemas/summary-types.ts';
import { verdictFor, withCommandResult } from '../report/command-result.ts';

export function withSizing(summary: Summary, sizing: Sizing): Summary {
  const { carries, limit, unit } = sizing;
  const exit = sizingExitOf(sizing);
  const step = carries ?? limit;
  const scope =
    step === null ? [] : [`The thresholds were measured at ${formatSearchLoad(step.load, unit)}. All other results cover every step.`];
  const details = [...requiredCapacityLines(sizing), ...limitLines(sizing)];
  // The headline alone does not explain a failure, such as a capacity below --need.
  const message = exit === 'pass' ? sizingHeadline(sizing) : [`${sizingHeadline(sizing)}.`, ...details].join(' ');
  const notes = [
    ...(exit === 'pass' ? details : []),
    ...(sizing.bottleneck?.isMeasured ? bottleneckLines(sizing) : []),
    ...scope,
    ...sizing.notes,
  ].map((text): VerdictReason => ({ code: 'capacity-note', message: text, level: 'note' }));
  const capacity = { ...capacityOf(sizing), isConfirmed: carries !== null && isStepConfirmed(carries) };
  return {
    ...withCommandResult(summary, verdictFor(exit, { code: 'capacity', message }, notes), { capacity, runThresholds: summary.thresholds }),
    thresholds: (step?.thresholds ?? []).map(({ samples: _samples, isRare: _isRare, ...result }) => result),
  };
}
