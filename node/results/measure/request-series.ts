// Names the timeline metrics from which per-second request and failure counts are computed. A timeline lists them, from the
// declarations of its run's metrics.

import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { Infer } from '../schemas/builders.ts';
import type { requestSeriesSchema } from '../schemas/timeline.ts';

export type RequestSeries = Infer<typeof requestSeriesSchema>;

/** A metric that several endpoint types declare is listed once. */
export function declaredRequestSeries(metrics: readonly MetricDeclaration[]): RequestSeries[] {
  const byName = new Map(metrics.map((metric) => [metric.name, metric]));
  return [...byName.values()].flatMap(({ name: latency, requests }) => {
    if (requests === undefined) return [];
    const { count, countSharedWith: sharedWith, failed, passed, where, isReceived } = requests;
    // The timeline has no tags, so it cannot apply `where`. A call between two endpoints would count twice.
    const attempts = where !== undefined ? undefined : byName.get(failed ?? '')?.kind === 'rate' ? failed : (count ?? passed);
    const given = Object.entries({ attempts, sharedWith, failed, passed, isReceived }).filter(([, value]) => value !== undefined);
    return { latency, ...Object.fromEntries(given) };
  });
}
