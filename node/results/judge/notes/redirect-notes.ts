// Builds notes about requests that were redirected to another page. A redirect to a login page means that the endpoints
// were not logged in, although all metrics look healthy. If a run tests a single URL, its metrics describe the
// redirect's destination.

import { AFTER_LOGIN, isLoginPage, REDIRECTED } from '../../../stats/metrics/journey-metrics.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSum, tagValuesOf } from '../../measure/aggregate-query.ts';

/** All requests, by `name` and `status`. */
const REQUESTS = 'http_reqs';
const FRACTION_MIN = 0.01;

export function redirectNotes(aggregate: Aggregate, group: string): string[] {
  const countOf = (metric: string, tags: Readonly<Record<string, string>>): number => counterSum(aggregate, metric, { group, ...tags });
  const names = tagValuesOf(aggregate, REQUESTS, 'name', { group });
  // A journey that logs in may be sent to the login page until it has done so.
  const logsIn = names.some(isLoginPage);
  return names.flatMap((name) => {
    const answered = countOf(REQUESTS, { name }) - countOf(REQUESTS, { name, status: '3xx' });
    const destinations = tagValuesOf(aggregate, REDIRECTED, 'to', { group, name })
      .map((to) => ({ to, count: countOf(REDIRECTED, { name, to }) }))
      .filter(({ count }) => count > FRACTION_MIN * answered)
      .sort((left, right) => right.count - left.count);
    const isUnintended = (to: string): boolean => !logsIn || countOf(REDIRECTED, { name, to, ...AFTER_LOGIN }) > FRACTION_MIN * answered;
    const login = destinations.find(({ to }) => isLoginPage(to) && isUnintended(to));
    const destination = login ?? (names.length === 1 ? destinations[0] : undefined);
    if (destination === undefined) return [];
    const redirectText =
      names.length === 1
        ? `${name} redirects to ${destination.to}, and the metrics describe that page`
        : `${name} redirects to ${destination.to}`;
    return [
      `${redirectText}${login === undefined ? '' : ', which looks like a login page: the users were probably not logged in'} (${group})`,
    ];
  });
}
