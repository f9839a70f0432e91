// The few values that describe media and streaming quality, for the compact summary and the live view. Each metric declares
// which aspect of quality it describes.

import { type MetricWithRoles, rolesOf } from '../../../stats/metrics/roles-by-name.ts';
import { type MetricUnit, QUALITY_ASPECTS, type QualityAspect } from '../../../stats/stats-types.ts';
import type { MetricValues, QualityValue } from '../../schemas/summary-types.ts';

/** The summary's category for the metrics of verified meetings. */
export const CONVERSATION_CATEGORY = 'meetings';

type Statistic = 'avg' | 'p5' | 'p95' | 'rate';

/** The label of each statistic that is shown. Each trend shows its bad end: p5 where more is better, p95 where less is. */
const LABELS: Readonly<Record<QualityAspect, Partial<Record<Statistic, string>>>> = {
  'speakers-heard': { rate: 'speakers heard' },
  'mouth-to-ear': { p95: 'mouth-to-ear p95' },
  mos: { avg: 'MOS avg', p5: 'MOS p5' },
  'video-score': { p5: 'video score p5' },
  'packet-loss': { rate: 'packet loss' },
  'sent-loss': { avg: 'sent loss' },
  frozen: { rate: 'frozen' },
  jitter: { p95: 'jitter p95' },
  stalled: { rate: 'stalled' },
  startup: { p95: 'startup p95' },
  'live-latency': { p95: 'live latency p95' },
  bitrate: { avg: 'bitrate avg' },
  'first-event': { p95: 'first event p95' },
  'event-gap': { p95: 'event gap p95' },
  'event-rate': { avg: 'events/s avg' },
  'messages-delivered': { rate: 'messages delivered' },
  'audience-reached': { rate: 'audience reached' },
};

function statisticOf(values: MetricValues, statistic: Statistic): number | undefined {
  if (statistic === 'rate') return values.kind === 'rate' ? values.pass / values.total : undefined;
  if (values.kind !== 'trend') return undefined;
  return statistic === 'p5' ? values.low?.p5 : values[statistic];
}

/** Picks the quality values from the metrics of one endpoint type. The result is empty for a type without media. */
export function qualityValues(metrics: readonly (MetricWithRoles & { unit: MetricUnit; values: MetricValues })[]): QualityValue[] {
  const byAspect = Map.groupBy(metrics, (metric) => rolesOf(metric).quality);
  return QUALITY_ASPECTS.flatMap((aspect) =>
    Object.entries(LABELS[aspect]).flatMap(([statistic, label]) =>
      (byAspect.get(aspect) ?? []).flatMap(({ metric, unit, values }) => {
        const value = statisticOf(values, statistic as Statistic);
        // Sent loss is rare, and the line is short of space.
        return value === undefined || (aspect === 'sent-loss' && value === 0) ? [] : [{ metric, label, unit, value }];
      }),
    ),
  );
}
