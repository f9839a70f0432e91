// Media and streaming quality over the last seconds, by endpoint type, for the live view.

import { createHistogram, mergeHistograms } from '../../../stats/histogram.ts';
import { MEETING_METRICS } from '../../../stats/metrics/meeting-metrics.ts';
import { isUsedBy, type MetricDeclaration, type TypeMetrics } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { readRecent } from '../../measure/aggregate-query.ts';
import { metricValuesOf } from '../../measure/sections/metrics.ts';
import { CONVERSATION_CATEGORY, qualityValues } from '../../measure/sections/quality-metrics.ts';
import { type MetricValues, RECENT_S, type TypeQuality } from '../../schemas/summary-types.ts';

function recentValues(aggregate: Aggregate, { name, kind }: MetricDeclaration, groups: readonly string[]): MetricValues | null {
  const histogram = createHistogram();
  let pass = 0;
  let total = 0;
  for (const group of groups) {
    const samples = readRecent(aggregate, name, group, RECENT_S);
    mergeHistograms(histogram, samples.histogram);
    pass += samples.pass;
    total += samples.count;
  }
  return metricValuesOf(kind === 'trend' ? { kind, histogram } : { kind: 'rate', pass, total }, RECENT_S * 1000, true);
}

/** Types without quality samples in the last RECENT_S seconds are left out. Meetings span types, so they have a row of their own. */
export function recentQuality(
  aggregate: Aggregate,
  types: readonly TypeMetrics[],
  groups: readonly { readonly group: string; readonly type: string }[],
): TypeQuality[] {
  const isConversation = ({ name }: MetricDeclaration): boolean => MEETING_METRICS.some((declared) => declared.name === name);
  const qualityOf = (type: string, metrics: readonly MetricDeclaration[], members: typeof groups): TypeQuality[] => {
    const names = members.map(({ group }) => group);
    const measured = metrics
      .filter(({ quality }) => quality !== undefined)
      .flatMap((declared) => {
        const values = recentValues(aggregate, declared, names);
        return values === null ? [] : [{ metric: declared.name, unit: declared.unit, quality: declared.quality, values }];
      });
    const values = qualityValues(measured);
    return values.length === 0 ? [] : [{ type, values }];
  };
  const byType = types.flatMap((used) => {
    const ownMetrics = used.metrics.filter((metric) => !isConversation(metric));
    const members = groups.filter((group) => isUsedBy(used, group));
    return qualityOf(used.type, ownMetrics, members);
  });
  return [...qualityOf(CONVERSATION_CATEGORY, MEETING_METRICS, groups), ...byType];
}
