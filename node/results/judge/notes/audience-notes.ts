// Builds the summary note on broadcast messages: how much of the audience received them, the delay, and the accuracy of
// that delay when sender and receiver are on different machines.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { formatPercent, formatValue } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { selectMetric } from '../../measure/aggregate-query.ts';
import { metricValuesOf } from '../../measure/sections/metrics.ts';

export const AUDIENCE_METRIC = 'ws_audience';
const SILENCE = 'ws_silence';
const DELIVERY = 'ws_delivery';

export function audienceNotes(aggregate: Aggregate, group: string): string[] {
  const received = selectMetric(aggregate, AUDIENCE_METRIC, { group });
  const delay = metricValuesOf(selectMetric(aggregate, DELIVERY, { group }), 0);
  const silence = metricValuesOf(selectMetric(aggregate, SILENCE, { group }), 0);
  if (silence?.kind !== 'trend' || silence.count === 0) return [];
  if (received?.kind !== 'rate' || received.total === 0 || delay?.kind !== 'trend')
    return [`no received message matched \`delivery\` (${group})`];
  const error = metricValuesOf(selectMetric(aggregate, METRIC.swarmTimeError, {}), 0);
  const ms = (value: number): string => formatValue(value, 'ms');
  const accuracyText = error?.kind === 'trend' ? `; times between nodes are accurate to ${ms(error.max)}` : '';
  const counts = `${received.pass.toLocaleString('en')} of ${received.total.toLocaleString('en')}`;
  return [
    `messages reached ${formatPercent(received.pass / received.total)} of the audience (${counts}), median delay ${ms(delay.p50)}, maximum ${ms(delay.max)}; the longest silence was ${ms(silence.max)}${accuracyText} (${group})`,
  ];
}
