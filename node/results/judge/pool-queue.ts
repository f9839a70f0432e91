// Finds groups whose failure may be due to their own shared connection pool. The wait for a free connection stays part of a
// request's duration, because leaving it out would be coordinated omission, but the verdict must not charge it to the target.

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { mergedMetrics } from '../../stats/metrics/merged-metrics.ts';
import { sum } from '../../stats/numbers.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { formatPercent } from '../../stats/units.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import { selectMetric } from '../measure/aggregate-query.ts';
import type { VerdictFacts } from './facts.ts';
import { VERDICT_LIMITS } from './limits.ts';

/** A target that took nearly as long as the slowest request explains that request alone, as one that hangs does. */
const SERVICE_FRACTION_MAX = 0.9;
const CAUSES_OF_WAITING: readonly string[] = ['timeout', 'unanswered', 'never-sent'];

/** Returns the sum of a group's counter, or the maximum of its trend. */
function amountOf(aggregate: Aggregate, group: string, name: string): number {
  const values = selectMetric(aggregate, name, { group });
  if (values?.kind === 'trend') return values.histogram.maxUnits;
  return values?.kind === 'counter' ? values.sum : 0;
}

/** Describes those groups of a failed run, or returns an empty string. */
export function exhaustedPoolsText(
  aggregate: Aggregate,
  { groups, thresholds }: VerdictFacts,
  metrics: readonly MetricDeclaration[],
): string {
  const failed = thresholds.flatMap(({ selector, state, isUncertain }) =>
    state === 'fail' && !isUncertain ? selector.split(/\W/, 1) : [],
  );
  const waitErrors = [...aggregate.errors.values()].filter(({ cause }) => CAUSES_OF_WAITING.includes(cause));
  const queues = mergedMetrics(metrics).flatMap(({ name, queue }) => (queue === undefined ? [] : { name, ...queue }));
  const texts = groups.flatMap(({ group }) =>
    queues.flatMap(({ name, of, service, latency, alsoDelays }) => {
      const isTooSlow = [latency, ...alsoDelays].some((metric) => failed.includes(metric));
      if (!isTooSlow && !waitErrors.some((error) => error.group === group)) return [];
      const amount = (metric: string): number => amountOf(aggregate, group, metric);
      const queuedFraction = amount(name) / Math.max(1, sum(of.map(amount)));
      // Stalls of the generator extend the timeout of a queued request, but not that of one on which the target hangs.
      const extension = Math.min(amount(METRIC.latencyUncertainty), amount(latency) / 2);
      const isTargetSlow = amount(service) >= SERVICE_FRACTION_MAX * (amount(latency) - extension);
      if (queuedFraction <= VERDICT_LIMITS.taintedFractionMax || isTargetSlow) return [];
      return `group ${group}: ${formatPercent(queuedFraction)} of the requests waited in the generator for a shared connection`;
    }),
  );
  return texts.join('; ');
}
