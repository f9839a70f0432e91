// Tests cost tracking: an instance's cost by time and traffic, the swarm total, and when the cost limit must end the run.

import { describe, expect, it } from 'vitest';
import { parseSentBytes } from '../../../../node/adapters/network-bytes.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { selectMetric } from '../../../../node/results/measure/aggregate-query.ts';
import {
  BILLED_S_MIN,
  type MachinePrice,
  mustStopForCost,
  type OutboundTraffic,
  spendingOf,
  spendingSeries,
  withProjectedCost,
} from '../../../../node/results/measure/spending.ts';
import { spendingText } from '../../../../node/results/present/terminal/live/dashboard.ts';
import { createSpendMeter } from '../../../../node/runtime/telemetry/spend-meter.ts';
import type { Window } from '../../../../node/stats/stats-types.ts';

const HOUR_MS = 3_600_000;
const price: MachinePrice = { usdPerHour: 3.6, usdPerGB: 0.1, paidSinceWallMs: 1000 };
const NO_TRAFFIC: OutboundTraffic = { bytes: 0, recentBytes: 0, spanMs: 1000 };
const lastOf = (series: ReturnType<typeof spendingSeries>): number[] =>
  series.map(({ data }) => (data.kind === 'gauge' ? data.last : Number.NaN));

function windowOf(number: number, startMs: number, series: Window['series']): Window {
  const health = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };
  return { number, startMs, durationMs: 1000, series, errors: [], health, load: [] };
}

describe("a node's instance", () => {
  it('costs its hourly rate since launch, and at least the billing minimum', () => {
    expect(lastOf(spendingSeries(price, 1000 + HOUR_MS, NO_TRAFFIC))).toEqual([3.6, 3.6]);
    expect(lastOf(spendingSeries(price, 1000, NO_TRAFFIC))[0]).toBeCloseTo((3.6 * BILLED_S_MIN) / 3600, 12);
  });

  it('adds the cost of sent traffic, with the hourly rate taken from the last window', () => {
    const [usd, perHour] = lastOf(spendingSeries(price, 1000 + HOUR_MS, { bytes: 2e9, recentBytes: 1e6, spanMs: 1000 }));
    expect(usd).toBeCloseTo(3.8, 12);
    // 1 MB per second is 3.6 GB per hour.
    expect(perHour).toBeCloseTo(3.6 + 0.36, 12);
  });

  it('counts traffic since the meter started, even across a counter reset', () => {
    let bytes = 5e9;
    const meter = createSpendMeter({ price, wallNowMs: () => 1000 + HOUR_MS, sentBytes: () => bytes });
    bytes += 1e9;
    expect(lastOf([...meter(1000)])[0]).toBeCloseTo(3.7, 12);
    bytes = 0;
    expect(lastOf([...meter(1000)])[0]).toBeCloseTo(3.7, 12);
  });

  it('reads sent bytes from the kernel, excluding loopback', () => {
    const text = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo: 999 1 0 0 0 0 0 0 999 1 0 0 0 0 0 0
  eth0:1200 3 0 0 0 0 0 0 4500 2 0 0 0 0 0 0
  eth1: 12 3 0 0 0 0 0 0 500 2 0 0 0 0 0 0
`;
    expect(parseSentBytes(text)).toBe(5000);
  });
});

describe('the swarm total', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'a', windowOf(1, 0, spendingSeries({ ...price, paidSinceWallMs: 0 }, HOUR_MS, NO_TRAFFIC)));
  addWindowToAggregate(aggregate, 'b', windowOf(1, 20_000, spendingSeries({ ...price, paidSinceWallMs: 0 }, 2 * HOUR_MS, NO_TRAFFIC)));
  addWindowToAggregate(aggregate, 'free', windowOf(1, 20_000, []));

  it('includes the cost of a departed node, but not its hourly rate', () => {
    const spending = spendingOf(aggregate, 20);
    expect(spending).toMatchObject({ limitUsd: 20, machines: 2 });
    expect(spending?.usd).toBeCloseTo(10.8, 12);
    expect(spending?.usdPerHour).toBeCloseTo(3.6, 12);
    // Thresholds see the same values.
    expect(selectMetric(aggregate, 'cost_usd', {})).toMatchObject({ value: spending?.usd });
    expect(selectMetric(aggregate, 'cost_usd_per_hour', {})).toMatchObject({ value: spending?.usdPerHour });
  });

  it('is null without a price or a limit', () => {
    expect(spendingOf(createAggregate({ isWinner: () => true }), null)).toBeNull();
    expect(spendingOf(createAggregate({ isWinner: () => true }), 5)).toEqual({ usd: 0, usdPerHour: 0, limitUsd: 5, machines: 0 });
  });

  it.each([
    ['never without a limit', { usd: 1e9, usdPerHour: 1, limitUsd: null, machines: 1 }, false],
    ['not while the shutdown fits within the limit', { usd: 9.89, usdPerHour: 3.6, limitUsd: 10, machines: 1 }, false],
    ['when the shutdown would just reach the limit', { usd: 9.9, usdPerHour: 3.6, limitUsd: 10, machines: 1 }, true],
    ['when the limit is exceeded', { usd: 10.1, usdPerHour: 0, limitUsd: 10, machines: 1 }, true],
  ] as const)('ends the run %s', (_when, spending, mustEnd) => {
    expect(mustStopForCost(spending, 100_000)).toBe(mustEnd);
  });
});

it('projects the final cost from the amount spent and the current rate', () => {
  const spending = { usd: 2, usdPerHour: 3, limitUsd: null, machines: 4 };
  expect(withProjectedCost(spending, HOUR_MS / 2)).toEqual({ ...spending, usdAtEnd: 3.5 });
  expect(spendingText(withProjectedCost(spending, HOUR_MS / 2))).toBe('spent 2.00 USD, 3.00 USD per hour, 3.50 USD at the end');
  expect(spendingText({ ...spending, limitUsd: 9 }), 'a finished run').toBe('spent 2.00 USD of 9.00 USD, 3.00 USD per hour');
});
