import { describe, expect, it } from 'vitest';
import { addNumber, createNumberSet, hasNumber, holesUpTo } from '../../node/base/number-set.ts';
import { type Aggregate, addWindowToAggregate, createAggregate, hasStaleClaims } from '../../node/results/measure/aggregate.ts';
import { gapsOf, selectMetric, taintedRatio } from '../../node/results/measure/aggregate-query.ts';
import { timelineReport } from '../../node/results/measure/sections/timeline-report.ts';
import { LOST_PART } from '../../node/results/schemas/lost-parts.ts';
import {
  createHistogram,
  encodedCount,
  encodeHistogram,
  exactStatsOf,
  mergeHistograms,
  recordInHistogram,
  valueAtPercentile,
} from '../../node/stats/histogram.ts';
import { decodeWindow, encodeWindow } from '../../node/stats/window-codec.ts';
import { cases, fc } from '../support/fast-check.ts';
import { makeWindow, type WindowSpec } from '../support/results/windows.ts';

const values = fc.array(fc.double({ min: 0, max: 3_600_000, noNaN: true }), { maxLength: 60 });
const histogramOf = (samples: readonly number[]) => {
  const histogram = createHistogram();
  for (const sample of samples) recordInHistogram(histogram, sample);
  return histogram;
};
const stateOf = (histogram: ReturnType<typeof createHistogram>) => [encodeHistogram(histogram), exactStatsOf(histogram)];

describe('histograms', () => {
  it('merge as if all values had been recorded in one, in any order and grouping', async () => {
    await fc.assert(
      fc.property(values, values, values, (a, b, c) => {
        const left = histogramOf(a);
        mergeHistograms(left, histogramOf(b));
        mergeHistograms(left, histogramOf(c));
        const right = histogramOf(c);
        const middle = histogramOf(b);
        mergeHistograms(middle, histogramOf(a));
        mergeHistograms(right, middle);
        const whole = stateOf(histogramOf([...a, ...b, ...c]));
        expect(stateOf(left)).toEqual(whole);
        expect(stateOf(right)).toEqual(whole);
      }),
    );
  });

  it('report percentiles within the stated error', async () => {
    await fc.assert(
      fc.property(
        values.filter(({ length }) => length > 0),
        fc.double({ min: 0.01, max: 100, noNaN: true }),
        (samples, percentile) => {
          const sorted = samples.map((sample) => Math.round(sample * 1000) / 1000).sort((left, right) => left - right);
          const exact = sorted[Math.max(1, Math.ceil((percentile / 100) * sorted.length - 1e-9 * sorted.length)) - 1]!;
          const reported = valueAtPercentile(histogramOf(samples), percentile);
          expect(Math.abs(reported - exact)).toBeLessThanOrEqual(exact / 2048 + 0.001);
        },
      ),
    );
  });

  it('survive arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        expect(encodedCount(bytes)).toBe(-1);
      }),
    );
  });
});

const NODES = ['node-a', 'node-b', 'node-c'];
const GROUPS = ['viewers', 'speakers'];
const spec: fc.Arbitrary<Omit<WindowSpec, 'number'>> = fc.record({
  // Clocks disagree, and one is far off. The timeline must tolerate that.
  startMs: fc.oneof(
    { weight: 9, arbitrary: fc.integer({ min: 0, max: 30_000 }) },
    { weight: 1, arbitrary: fc.integer({ min: 0, max: 1e12 }) },
  ),
  durationMs: fc.integer({ min: 900, max: 2500 }),
  durations: fc.dictionary(fc.constantFrom(...GROUPS), fc.array(fc.integer({ min: 0, max: 100_000 }), { minLength: 1, maxLength: 5 }), {
    noNullPrototype: true,
  }),
  counters: fc.dictionary(fc.constantFrom('bytes', 'messages'), fc.integer({ min: 1, max: 1000 }), { noNullPrototype: true }),
  checks: fc.array(fc.boolean(), { maxLength: 4 }),
  gauge: fc.integer({ min: 0, max: 50 }),
  errors: fc.array(
    fc.record({
      side: fc.constantFrom('target' as const, 'generator' as const),
      group: fc.constantFrom(...GROUPS),
      cause: fc.constantFrom('timeout', 'reset', 'dns'),
      count: fc.integer({ min: 1, max: 9 }),
      example: fc.constantFrom('one', 'two', 'three'),
    }),
    { maxLength: 3 },
  ),
  load: fc.array(
    fc.record({
      group: fc.constantFrom(...GROUPS),
      owned: fc.integer({ min: 0, max: 100 }),
      active: fc.integer({ min: 0, max: 100 }),
      started: fc.integer({ min: 0, max: 9 }),
      finished: fc.integer({ min: 0, max: 9 }),
      failed: fc.integer({ min: 0, max: 9 }),
      claims: fc.subarray(['0.0', '1.0', '2.1', 'lost.0']),
    }),
    { maxLength: 2 },
  ),
  tainted: fc.subarray(['cpu', 'lateness']),
});
type Delivery = { node: string; sketch: WindowSpec };
/** Windows of three nodes with unique numbers, and the same windows shuffled and partly repeated. */
const deliveries: fc.Arbitrary<{ tidy: Delivery[]; untidy: Delivery[] }> = fc
  .array(fc.tuple(fc.constantFrom(...NODES), spec), { minLength: 1, maxLength: 25 })
  .map((parts) => {
    const last = new Map<string, number>();
    return parts.map(([node, part]) => {
      const number = (last.get(node) ?? 0) + 1;
      last.set(node, number);
      return { node, sketch: { ...part, number } };
    });
  })
  .chain((ordered) =>
    fc
      .tuple(fc.shuffledSubarray(ordered, { minLength: ordered.length }), fc.array(fc.constantFrom(...ordered), { maxLength: 8 }))
      .map(([shuffled, repeated]) => ({
        tidy: ordered,
        untidy: [...shuffled.slice(0, 3), ...repeated, ...shuffled.slice(3), ...repeated],
      })),
  );

const aggregateOf = (all: readonly Delivery[], pointsMax: number): Aggregate => {
  const aggregate = createAggregate({ isWinner: (claimId) => !claimId.startsWith('lost'), pointsMax });
  for (const { node, sketch: spec } of all) addWindowToAggregate(aggregate, node, makeWindow(spec));
  return aggregate;
};
const sortedMap = <T>(map: ReadonlyMap<string, T>): [string, T][] => [...map].sort(([left], [right]) => (left < right ? -1 : 1));
/** Returns the whole state of the aggregate in a canonical order. */
const snapshotOf = (aggregate: Aggregate) => ({
  series: sortedMap(aggregate.series).map(([key, series]) => {
    if (series.kind === 'trend') return [key, ...stateOf(series.histogram)];
    return series.kind === 'gauge'
      ? [key, series.min, series.max, sortedMap(series.byNode), selectMetric(aggregate, series.metric, series.tags)]
      : [key, series];
  }),
  groups: sortedMap(aggregate.groups),
  errors: sortedMap(aggregate.errors),
  timeline: timelineReport(aggregate, 0),
  nodes: sortedMap(aggregate.nodes),
  tainted: aggregate.tainted.map(({ node, number }) => `${node} ${number}`).sort(),
  reasons: sortedMap(aggregate.taintedReasons),
  discarded: aggregate.discarded,
  share: taintedRatio(aggregate),
  gaps: gapsOf(aggregate, { windowLast: {}, missing: [], lostAtSwarmMs: new Map(), t0SwarmMs: null }),
});

describe('the aggregate', () => {
  it('is the same for late, reordered and repeated windows', async () => {
    await fc.assert(
      fc.property(deliveries, fc.constantFrom(4, 16, 3600), ({ tidy: ordered, untidy: disordered }, pointsMax) => {
        expect(snapshotOf(aggregateOf(disordered, pointsMax))).toEqual(snapshotOf(aggregateOf(ordered, pointsMax)));
      }),
      cases(150),
    );
  });

  it('counts every sample of winning claims once, and none of losing ones', async () => {
    await fc.assert(
      fc.property(deliveries, ({ tidy: ordered, untidy: disordered }) => {
        const aggregate = aggregateOf(disordered, 3600);
        let started = 0;
        let discarded = 0;
        let samples = 0;
        for (const { sketch: part } of ordered) {
          const losing = new Set((part.load ?? []).filter(({ claims }) => claims?.includes('lost.0')).map(({ group }) => group));
          for (const load of part.load ?? []) {
            if (losing.has(load.group)) discarded += (load.claims?.includes('lost.0') ? load.started : 0) ?? 0;
            else started += load.started ?? 0;
          }
          for (const [group, recorded] of Object.entries(part.durations ?? {})) if (!losing.has(group)) samples += recorded.length;
        }
        const trend = selectMetric(aggregate, 'http_req_duration', {});
        expect(trend?.kind === 'trend' ? trend.histogram.count : 0).toBe(samples);
        expect(selectMetric(aggregate, 'ep_started', {}) ?? { sum: 0 }).toMatchObject({ sum: started });
        expect(aggregate.discarded.started).toBe(discarded);
      }),
      cases(80),
    );
  });

  it('limits the number of points for any clocks, and loses no sum when the step widens', async () => {
    await fc.assert(
      fc.property(deliveries, ({ tidy: ordered }) => {
        const aggregate = aggregateOf(ordered, 4);
        const sums = timelineReport(aggregate, 0).metrics.filter(({ metric }) => metric === 'bytes');
        const inTimeline = sums.flatMap(({ perS }) => perS).reduce<number>((sum, perS) => sum + (perS ?? 0) * aggregate.timeline.stepS, 0);
        const whole = selectMetric(aggregate, 'bytes', {});
        expect(aggregate.timeline.points.size).toBeLessThanOrEqual(4);
        expect(inTimeline).toBeCloseTo(whole?.kind === 'counter' ? whole.sum : 0, 6);
      }),
      cases(60),
    );
  });

  it("computes the length of a lost node's gap, even if its first window used a clock that was days ahead", () => {
    const windows = [1, 2, 3, 4].map((number) => makeWindow({ number, startMs: number === 1 ? 9e8 : 1000 * number }));
    for (const order of [windows, [...windows].reverse()]) {
      const aggregate = createAggregate({ isWinner: () => true });
      for (const window of order) addWindowToAggregate(aggregate, 'a', window);
      expect(aggregate.newestStartMs).toBe(4000);
      const missing = [{ node: 'a', from: 5, to: null }];
      expect(gapsOf(aggregate, { windowLast: {}, missing, lostAtSwarmMs: new Map([['a', 12_000]]), t0SwarmMs: null })).toMatchObject([
        { seconds: 7 },
      ]);
    }
  });

  it('reports the seconds whose data was partly lost with a worker, or with an earlier process of a node that had load', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    for (const [number, tainted] of [[1], [2, LOST_PART.worker], [3, 'worker silent'], [4, LOST_PART.node]] as const) {
      const window = { number, tainted: tainted === undefined ? [] : [tainted] };
      addWindowToAggregate(aggregate, 'a', makeWindow({ ...window, load: [{ started: 1 }] }));
      addWindowToAggregate(aggregate, 'seed', makeWindow(window));
    }
    const part = { node: 'a', seconds: 1, isPart: true };
    expect(gapsOf(aggregate, { windowLast: {}, missing: [], lostAtSwarmMs: new Map(), t0SwarmMs: null })).toEqual([
      { ...part, from: 2, to: 2 },
      { ...part, from: 4, to: 4 },
    ]);
  });

  it('detects that an earlier decision on a claim no longer holds', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    addWindowToAggregate(aggregate, 'node-a', makeWindow({ number: 1, load: [{ claims: ['3.0'] }] }));
    expect(hasStaleClaims(aggregate, () => true)).toBe(false);
    expect(hasStaleClaims(aggregate, (claimId, node) => !(claimId === '3.0' && node === 'node-a'))).toBe(true);
  });
});

describe('windows', () => {
  it('survive encoding and decoding with any content', async () => {
    await fc.assert(
      fc.property(spec, fc.integer({ min: 1, max: 1e9 }), (part, number) => {
        const window = makeWindow({ ...part, number });
        expect(decodeWindow(encodeWindow(window))).toEqual({ ok: true, value: window });
      }),
    );
  });

  it('are rejected without an exception when bytes are changed', async () => {
    await fc.assert(
      fc.property(spec, fc.nat(), fc.nat(255), (part, at, byte) => {
        const bytes = encodeWindow(makeWindow({ ...part, number: 1 }));
        bytes[at % bytes.length] = byte;
        const decoded = decodeWindow(bytes);
        // Any window that is still accepted must be safe to aggregate.
        if (decoded.ok) addWindowToAggregate(createAggregate({ isWinner: () => true }), 'node-a', decoded.value);
      }),
      cases(400),
    );
  });
});

describe('number sets', () => {
  it('track their members and their gaps', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 40 })), fc.integer({ min: 0, max: 50 }), (numbers, upTo) => {
        const set = createNumberSet();
        const seen = new Set<number>();
        for (const number of numbers) {
          expect(addNumber(set, number)).toBe(!seen.has(number));
          seen.add(number);
        }
        const missing = Array.from({ length: upTo }, (_, index) => index + 1).filter((number) => !seen.has(number));
        const holes = holesUpTo(set, upTo).flatMap(({ first, last }) =>
          Array.from({ length: last - first + 1 }, (_, index) => first + index),
        );
        expect(holes).toEqual(missing);
        for (let number = 0; number <= upTo; number++) expect(hasNumber(set, number)).toBe(seen.has(number));
      }),
    );
  });

  it('find a number without reading every interval', () => {
    let reads = 0;
    const intervals = Array.from({ length: 2048 }, (_, index) => ({
      get first() {
        reads += 1;
        return 2 * index + 1;
      },
      last: 2 * index + 1,
    }));
    expect([hasNumber({ intervals }, 4095), hasNumber({ intervals }, 2000)]).toEqual([true, false]);
    expect(reads).toBeLessThan(50);
  });
});
