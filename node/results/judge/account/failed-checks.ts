// Counts the responses that failed a check, from the counter that ties each failed check to its request. A response can fail
// several checks, and must count once.

import { sum } from '../../../stats/numbers.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { GroupAccount } from './group-account.ts';
import { type OutcomeSeries, RESPONSE_STREAM } from './outcomes.ts';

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

/** Returns the failed requests that the selected samples of a script's own rate followed, as if they had failed a check. */
export function ratedFailuresOf({ series, outcomes }: GroupAccount, counter: string, samples: Tags): OutcomeSeries[] {
  return series.flatMap((source): OutcomeSeries[] => {
    if (source.metric !== counter || source.kind !== 'counter' || !matchesTags(source.tags, samples)) return [];
    const { failed_request: name, failed_response: response = '', rate_name: check = '' } = source.tags;
    const followed = outcomes.find(
      ({ metric, tags }) => metric.stream === RESPONSE_STREAM && metric.records === 'requests' && tags.name === name,
    );
    return followed === undefined ? [] : [{ ...followed, tags: { ...followed.tags, response, check }, part: 'checked', source }];
  });
}
