// Builds the summary note on broadcast messages: how much of the audience received them, the delay, and the accuracy of
// that delay when sender and receiver are on different machines.

import type { Aggregate } from './aggregate.ts';
import { select } from './aggregate-read.ts';
import { METRIC } from './builtin-metrics.ts';
import { valuesOf } from './summary-metrics.ts';
import { formatPercent, formatValue } from './units.ts';

export const AUDIENCE = 'ws_audience';
const SILENCE = 'ws_silence';
const DELIVERY = 'ws_delivery';

export function audienceRemarks(aggregate: Aggregate, group: string): string[] {
  const heard = select(aggregate, AUDIENCE, { group });
  const late = valuesOf(select(aggregate, DELIVERY, { group }), 0);
  const silence = valuesOf(select(aggregate, SILENCE, { group }), 0);
  if (silence?.kind !== 'trend' || silence.count === 0) return [];
  if (heard?.kind !== 'rate' || heard.total === 0 || late?.kind !== 'trend') return [`no received message matched \`delivery\` (${group})`];
  const error = valuesOf(select(aggregate, METRIC.swarmTimeError, {}), 0);
  const ms = (value: number): string => formatValue(value, 'ms');
  const exact = error?.kind === 'trend' ? `; times between nodes are accurate to ${ms(error.max)}` : '';
  const counts = `${heard.pass.toLocaleString('en')} of ${heard.total.toLocaleString('en')}`;
  return [
    `messages reached ${formatPercent(heard.pass / heard.total)} of the audience (${counts}), median delay ${ms(late.p50)}, maximum ${ms(late.max)}; the longest silence was ${ms(silence.max)}${exact} (${group})`,
  ];
}
