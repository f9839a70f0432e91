// Builds the notes on WebSocket groups: how much of the audience received broadcast messages, with what delay and accuracy,
// and which connections used another transport.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { formatCount, formatPercent, formatValue } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSumsBy, selectMetric, tagValuesOf } from '../../measure/aggregate-query.ts';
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

/** Sockets that fell back to another transport work, but load the target in another way than the scenario intends. */
export function transportNotes(aggregate: Aggregate, group: string): string[] {
  const fallbacks = counterSumsBy(aggregate, 'ws_fallbacks', 'transport', { group }).flatMap(([transport, count]) => {
    const causes = tagValuesOf(aggregate, 'ws_fallbacks', 'cause', { group, transport }).sort();
    return count > 0 ? `${formatCount(count)} from ${transport} with the cause ${causes.join(' or ')}` : [];
  });
  return fallbacks.length === 0 ? [] : [`connections fell back to another transport: ${fallbacks.join(', ')} (${group})`];
}
