// Weighs the packets that EC2 queued or dropped above a network allowance (runtime/telemetry/network-allowances.ts). Each can have
// delayed one sample or be one lost media packet, and none can improve a result. A pass therefore stands, with a note, and a
// missed threshold is inconclusive only if it would hold without as many bad samples as there were such packets.

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../stats/numbers.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { satisfiesThreshold, type Threshold } from '../../stats/threshold-syntax.ts';
import { formatCount, plural } from '../../stats/units.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import { counterSum, type SelectedValues, tagValuesOf } from '../measure/aggregate-query.ts';
import { holdsWithoutDelays, isCertainMiss } from '../measure/uncertainty.ts';
import type { ThresholdResult } from '../schemas/summary-types.ts';

/** The longest delay that one lost packet causes is TCP's initial retransmission timeout (RFC 6298). */
const LOST_PACKET_DELAY_MS = 1000;
/** What an endpoint sees if the packets of a new connection or of a name lookup are dropped. */
const CAUSES_OF_DROPS = /(^|-)timeout$|^(dns|unanswered)$/;

const packetsAbove = (aggregate: Aggregate, allowance?: string): number =>
  counterSum(aggregate, METRIC.allowanceExceeded, allowance === undefined ? {} : { allowance });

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
  // Link-local packets are name lookups, which latencies leave out.
  const packets = packetsAbove(aggregate) - packetsAbove(aggregate, 'linklocal');
  const canExplain = packets > 0 && holdsWithout(packets, threshold, declared, samples);
  return canExplain ? `${affectedText(packets)}, which can explain the excess` : null;
}

/** Takes a failed run. Returns an empty string unless dropped connections and lookups can explain all its errors, and no latency failed. */
export function droppedConnectionsText(aggregate: Aggregate, thresholds: readonly ThresholdResult[]): string {
  const errors = [...aggregate.errors.values()].filter(({ side }) => side === 'target');
  const count = sum(errors.map((error) => error.count));
  const ofLookups = sum(errors.map((error) => (error.cause === 'dns' ? error.count : 0)));
  const dropped = packetsAbove(aggregate, 'conntrack') + Math.min(ofLookups, packetsAbove(aggregate, 'linklocal'));
  const isTooSlow = thresholds.some((result) => isCertainMiss(result) && result.unit === 'ms');
  const canExplain = count > 0 && count <= dropped && !isTooSlow && errors.every(({ cause }) => CAUSES_OF_DROPS.test(cause));
  return canExplain
    ? `inconclusive: EC2 dropped packets of new connections or name lookups, which can explain the ${plural(count, 'error')}`
    : '';
}

export function allowanceNotes(aggregate: Aggregate): string[] {
  const allowances = tagValuesOf(aggregate, METRIC.allowanceExceeded, 'allowance', {}).sort();
  if (allowances.length === 0) return [];
  const counts = allowances.map((allowance) => `${allowance} ${formatCount(packetsAbove(aggregate, allowance))}`);
  return [`${affectedText(packetsAbove(aggregate))}: ${counts.join(', ')}`];
}
