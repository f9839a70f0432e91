// A MediaSeries that retains every value for tests to inspect.

import type { MediaSeries } from '../../../node/protocols/media/engine/engine-types.ts';

export interface RecordingSeries extends MediaSeries {
  /** The values of each trend, in the order they were recorded. */
  readonly values: Record<TrendName, number[]>;
  readonly sums: Record<CounterName, number>;
  readonly losses: { lost: number; kept: number };
  readonly rejections: Map<string, number>;
}

const trends = [
  'lossRatio',
  'sentLossRatio',
  'jitterMs',
  'roundTripMs',
  'delayMs',
  'mos',
  'bitrateRatio',
  'gapMs',
  'firstPacketMs',
  'sendLatenessMs',
] as const;
const counters = ['packetsSent', 'packetsReceived', 'bytesSent', 'bytesReceived', 'reordered', 'duplicates', 'keyframeRequests'] as const;
type TrendName = (typeof trends)[number];
type CounterName = (typeof counters)[number];

export function createRecordingSeries(): RecordingSeries {
  const values = Object.fromEntries(trends.map((name) => [name, [] as number[]])) as Record<TrendName, number[]>;
  const sums = Object.fromEntries(counters.map((name) => [name, 0])) as Record<CounterName, number>;
  const trend = (name: TrendName) => ({ record: (value: number): void => void values[name].push(value) });
  const counter = (name: CounterName) => ({
    add: (count: number): void => {
      sums[name] += count;
    },
  });
  const losses = { lost: 0, kept: 0 };
  const rejections = new Map<string, number>();
  return {
    ...(Object.fromEntries(trends.map((name) => [name, trend(name)])) as Record<TrendName, { record: (value: number) => void }>),
    ...(Object.fromEntries(counters.map((name) => [name, counter(name)])) as Record<CounterName, { add: (count: number) => void }>),
    lost: {
      add(isLost, count = 1) {
        if (isLost) losses.lost += count;
        else losses.kept += count;
      },
    },
    rejected: (kind, count) => void rejections.set(kind, (rejections.get(kind) ?? 0) + count),
    values,
    sums,
    losses,
    rejections,
  };
}
