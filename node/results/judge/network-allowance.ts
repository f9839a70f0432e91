// Weighs the packets that EC2 queued or dropped above a network allowance (runtime/telemetry/network-allowances.ts). Each can have
// delayed one sample or be one lost media packet, and none can improve a result. A pass therefore stands, with a note, and a
// missed threshold is inconclusive only if it would hold without as many bad samples as there were such packets.

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { satisfiesThreshold, type Threshold } from '../../stats/threshold-syntax.ts';
import { formatCount, plural } from '../../stats/units.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import { counterSum, type SelectedValues, tagValuesOf } from '../measure/aggregate-query.ts';
import { holdsWithoutDelays } from '../measure/uncertainty.ts';

/** The longest delay that one lost packet causes is the timeout of a name lookup (resolv.conf(5)). */
const LOST_PACKET_DELAY_MS = 5000;

const affectedText = (packets: number): string => `EC2 queued or dropped ${plural(packets, 'packet')} above a network allowance`;

function holdsWithout(packets: number, threshold: Threshold, declared: MetricDeclaration, samples: SelectedValues): boolean {
  const { aggregation, operator, limit } = threshold;
  if (!operator.startsWith('<') || aggregation.name === 'count') return false;
  if (samples.kind === 'trend' && declared.unit === 'ms')
    return holdsWithoutDelays(threshold, samples.histogram, { valueMs: LOST_PACKET_DELAY_MS, count: packets });
  if (samples.kind !== 'rate' || declared.quality !== 'packet-loss') return false;
  return satisfiesThreshold(operator, Math.max(0, samples.pass - packets) / samples.total, limit);
}

/** Takes a threshold that `samples` missed. Returns why the miss is inconclusive, or null if these packets cannot explain it. */
export function allowanceExplanation(
  aggregate: Aggregate,
  threshold: Threshold,
  declared: MetricDeclaration,
  samples: SelectedValues,
): string | null {
  const packets = counterSum(aggregate, METRIC.allowanceExceeded, {});
  const canExplain = packets > 0 && holdsWithout(packets, threshold, declared, samples);
  return canExplain ? `${affectedText(packets)}, which can explain the excess` : null;
}

export function allowanceNotes(aggregate: Aggregate): string[] {
  const packetsOf = (tags: { allowance?: string }): number => counterSum(aggregate, METRIC.allowanceExceeded, tags);
  const allowances = tagValuesOf(aggregate, METRIC.allowanceExceeded, 'allowance', {}).sort();
  if (allowances.length === 0) return [];
  const counts = allowances.map((allowance) => `${allowance} ${formatCount(packetsOf({ allowance }))}`);
  return [`${affectedText(packetsOf({}))} (${counts.join(', ')}), which can have delayed as many requests or media packets`];
}
