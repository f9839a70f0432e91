// Tracks the cost of a run. Each node reports two gauges for its instance: the cost since launch and the current hourly
// cost. Any coordinator can sum them, so a cost limit holds even if the launcher is gone. Prices are assigned at launch
// (bootstrap/prices.ts), because provider bills are hours late; an instance without a price counts as free.

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { seriesKey } from '../../stats/series.ts';
import type { Series } from '../../stats/stats-types.ts';
import type { Infer } from '../schemas/builders.ts';
import type { spendingSchema } from '../schemas/metrics.ts';
import type { Aggregate, SeriesTotals } from './aggregate.ts';
import { mergeSeriesTotals } from './aggregate-query.ts';

export interface MachinePrice {
  /** Price of the instance and its public address. */
  readonly usdPerHour: number;
  /** Price of outbound traffic, per decimal gigabyte. */
  readonly usdPerGB: number;
  /** Wall-clock time when billing started. */
  readonly paidSinceWallMs: number;
  /** A period that has begun is billed in full. */
  readonly billingPeriodS?: number | undefined;
}

export type Spending = Infer<typeof spendingSchema>;

/** AWS and Google bill per second, with this minimum. */
export const BILLED_S_MIN = 60;
const HOUR_MS = 3_600_000;
/** Time to flush and power off after the stop command, excluding endpoint teardown and the artifact upload. */
export const WIND_DOWN_MS = 90_000;
/** A decimal gigabyte. Providers bill by GiB, so estimates are up to 7 % too high. */
export const GB_BYTES = 1e9;
export interface OutboundTraffic {
  readonly bytes: number;
  /** Bytes sent in the last `spanMs`. */
  readonly recentBytes: number;
  readonly spanMs: number;
}

/** Returns this node's cost gauges for its next window. */
export function spendingSeries(price: MachinePrice, wallMs: number, sent: OutboundTraffic): Series[] {
  const { usdPerHour, usdPerGB, paidSinceWallMs, billingPeriodS } = price;
  const usedMs = Math.max(BILLED_S_MIN * 1000, wallMs - paidSinceWallMs);
  const periodMs = billingPeriodS === undefined ? 1 : billingPeriodS * 1000;
  const paidMs = Math.ceil(usedMs / periodMs) * periodMs;
  const usd = (usdPerHour * paidMs) / HOUR_MS + (usdPerGB * sent.bytes) / GB_BYTES;
  const bytesPerHour = (sent.recentBytes * HOUR_MS) / Math.max(1, sent.spanMs);
  const gauge = (metric: string, value: number): Series => ({
    metric,
    tags: {},
    data: { kind: 'gauge', last: value, min: value, max: value },
  });
  return [gauge(METRIC.cost, usd), gauge(METRIC.costPerHour, usdPerHour + (usdPerGB * bytesPerHour) / GB_BYTES)];
}

/** Returns the cost of the swarm, or null if there is neither a price nor a limit. */
export function spendingOf(aggregate: Aggregate, limitUsd: number | null): Spending | null {
  const [spent, hourly] = [METRIC.cost, METRIC.costPerHour].map((metric) => aggregate.series.get(`gauge:${seriesKey(metric, {})}`));
  if (spent === undefined && limitUsd === null) return null;
  const totalOf = (gauge: SeriesTotals | undefined): number => {
    const merged = mergeSeriesTotals(aggregate, gauge ? [gauge] : []);
    return merged?.kind === 'gauge' ? merged.value : 0;
  };
  return { usd: totalOf(spent), usdPerHour: totalOf(hourly), limitUsd, machines: spent?.kind === 'gauge' ? spent.byNode.size : 0 };
}

export const withProjectedCost = (spending: Spending, remainingMs: number): Spending => ({
  ...spending,
  usdAtEnd: spending.usd + (spending.usdPerHour * remainingMs) / HOUR_MS,
});

/** Returns whether the run must stop now to stay within the cost limit, given a shutdown of `windDownMs` at the current hourly cost. */
export const mustStopForCost = ({ usd, usdPerHour, limitUsd }: Spending, windDownMs: number): boolean =>
  limitUsd !== null && usd + (usdPerHour * windDownMs) / HOUR_MS >= limitUsd;
