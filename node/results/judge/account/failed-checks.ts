// Counts the responses that failed a check, from the counter that ties each failed check to its request. A response can fail
// several checks, and must count once.

import { sum } from '../../../stats/numbers.ts';
import type { OutcomeSeries } from './outcomes.ts';

export const countOf = (series: readonly OutcomeSeries[]): number =>
  sum(series.map(({ source }) => (source.kind === 'counter' ? source.sum : 0)));

/**
 * Returns a part of these series in which no response occurs twice. That holds for the first failed checks, and for all
 * failures of one check, which are more if a threshold selects a later check alone.
 */
export function oncePerResponse(failedChecks: readonly OutcomeSeries[]): OutcomeSeries[] {
  const alike = Map.groupBy(failedChecks, ({ request, tags }) => `${request}\u001f${tags.response}`);
  return [...alike.values()].flatMap((series) => {
    const firsts = series.filter(({ tags }) => tags.order === 'first');
    const byCheck = [...Map.groupBy(series, ({ tags }) => tags.check).values()];
    return byCheck.reduce((most, each) => (countOf(each) > countOf(most) ? each : most), firsts);
  });
}
