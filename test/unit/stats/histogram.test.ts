import { JsHistogram } from 'hdr-histogram-js';
import { describe, expect, it } from 'vitest';
import { createRng } from '../../../node/base/rng.ts';
import {
  addToBuckets,
  createHistogram,
  encodedCount,
  encodeHistogram,
  exactStatsOf,
  type Histogram,
  joinBytes,
  mergeEncoded,
  mergeHistograms,
  recordHighPrecision,
  recordInHistogram,
  releaseHistogram,
  resetHistogram,
  splitLayers,
  valueAtPercentile,
} from '../../../node/stats/histogram.ts';

function randomHistogram(seed: number, count: number): { histogram: Histogram; values: number[] } {
  const rng = createRng(seed);
  const histogram = createHistogram();
  const values = Array.from({ length: count }, () => Math.round(10 ** (rng.float() * 6.5) * 1000) / 1000 / 1000);
  for (const value of values) recordInHistogram(histogram, value);
  return { histogram, values };
}

/** The hdr-histogram-js typings omit the decoder that its own log reader uses. */
const decodeWithLibrary = (bytes: Uint8Array) =>
  (
    JsHistogram as unknown as {
      decode(bytes: Uint8Array, bits: number): { totalCount: number; getValueAtPercentile(percentile: number): number };
    }
  ).decode(bytes, 64);

describe('percentiles', () => {
  it('are within 1/2048 of the exact value at that rank', () => {
    const { histogram, values } = randomHistogram(1, 5000);
    const sorted = [...values].sort((left, right) => left - right);
    for (const percentile of [1, 10, 50, 90, 95, 99, 99.9, 100]) {
      // Use tenths of a percent, so that the rank has no rounding error.
      const exact = sorted[Math.ceil((percentile * 10 * sorted.length) / 1000) - 1]!;
      const actual = valueAtPercentile(histogram, percentile);
      expect(Math.abs(actual - exact)).toBeLessThanOrEqual(exact / 2048 + 0.0011);
    }
  });

  it.each([
    { values: [], percentile: 50, expected: 0 },
    { values: [7], percentile: 0, expected: 7 },
    { values: [7], percentile: 99, expected: 7 },
    { values: Array.from({ length: 100 }, (_, index) => index + 1), percentile: 99, expected: 98.975 },
    { values: [0.001, 0.002], percentile: 50, expected: 0.001 },
    { values: [3_600_000], percentile: 50, expected: 3_600_000 },
    {
      what: 'close to a limit',
      values: [...Array.from({ length: 90 }, () => 100), ...Array.from({ length: 9 }, () => 299.9), 400],
      percentile: 95,
      expected: 299.903,
    },
  ])('p$percentile of $values.length values is $expected', ({ values, percentile, expected }) => {
    const histogram = createHistogram();
    for (const value of values) recordInHistogram(histogram, value);
    expect(valueAtPercentile(histogram, percentile)).toBe(expected);
  });
});

describe('values out of range', () => {
  it.each([
    { value: -1, kept: 0 },
    { value: Number.NaN, kept: 0 },
    { value: Number.POSITIVE_INFINITY, kept: 3_600_000 },
  ])('$value is reported and clamped to $kept', ({ value, kept }) => {
    const histogram = createHistogram();
    expect(recordInHistogram(histogram, value)).toBe(false);
    expect(histogram.count).toBe(1);
    expect(histogram.maxUnits).toBe(kept * 1000);
  });

  it('do not include 0', () => {
    expect(recordInHistogram(createHistogram(), 0)).toBe(true);
  });
});

describe('sizes and ratios', () => {
  const filledFinely = (values: readonly number[]): Histogram => {
    const histogram = createHistogram();
    for (const value of values) expect(recordHighPrecision(histogram, value)).toBe(true);
    return histogram;
  };
  const spread = Array.from({ length: 211 }, (_, index) => 1.0471 * 10 ** (index / 10 - 6));

  it('are as precise as durations from 1e-6 to 1e15, including after merging and decoding', () => {
    const combined = filledFinely(spread);
    const [even, odd] = [0, 1].map((rest) => filledFinely(spread.filter((_, index) => index % 2 === rest))) as [Histogram, Histogram];
    const fromBytes = createHistogram();
    for (const part of [odd, even]) mergeEncoded(fromBytes, encodeHistogram(part), exactStatsOf(part));
    mergeHistograms(even, odd);
    for (const histogram of [combined, even, fromBytes]) {
      expect(encodedCount(encodeHistogram(histogram))).toBe(spread.length);
      expect([histogram.minUnits, histogram.maxUnits].map((units) => units / 1000)).toEqual([expect.closeTo(spread[0]!, 9), spread.at(-1)]);
      spread.forEach((exact, index) => {
        const actual = valueAtPercentile(histogram, ((index + 1) / spread.length) * 100);
        expect(Math.abs(actual / exact - 1), `${exact}`).toBeLessThan(1 / 1000);
      });
    }
  });

  it('are each counted in exactly one coarse bucket', () => {
    const counts = [0, 0, 0, 0];
    addToBuckets(encodeHistogram(filledFinely([0.0004, 0.0006, 0.3333, 2, 12e6])), [0.5, 1000, 5e9], counts);
    expect(counts).toEqual([1, 2, 1, 1]);
  });

  it('are rejected when a layer is inconsistent with the totals', () => {
    const [ordinary] = splitLayers(encodeHistogram(filledFinely([5])));
    const [, layer] = splitLayers(encodeHistogram(filledFinely([12e6])));
    expect(encodedCount(joinBytes([ordinary!, layer!]))).toBe(-1);
    expect(encodedCount(joinBytes([ordinary!, ordinary!]))).toBe(-1);
  });
});

describe('the encoding', () => {
  it.each([1, 2, 3, 300, 20_000])('is decoded by hdr-histogram-js with the same percentiles: %i values', (count) => {
    const { histogram } = randomHistogram(count, count);
    const decoded = decodeWithLibrary(encodeHistogram(histogram));
    expect(decoded.totalCount).toBe(count);
    for (const percentile of [0.1, 25, 50, 75, 95, 99]) {
      // The library returns the upper edge of a bucket, and we return its midpoint.
      const ours = valueAtPercentile(histogram, percentile) * 1000;
      const upper = decoded.getValueAtPercentile(percentile);
      expect(ours).toBeLessThanOrEqual(upper + 1e-6);
      expect(ours).toBeGreaterThanOrEqual(upper * (1 - 1 / 1024) - 1);
    }
  });

  it('carries counts beyond 32 bits', () => {
    const histogram = createHistogram();
    recordInHistogram(histogram, 5);
    for (let doubling = 0; doubling < 40; doubling++) {
      const copy = createHistogram();
      mergeHistograms(copy, histogram);
      mergeHistograms(histogram, copy);
    }
    expect(encodedCount(encodeHistogram(histogram))).toBe(2 ** 40);
    expect(decodeWithLibrary(encodeHistogram(histogram)).totalCount).toBe(2 ** 40);
  });

  it('merges from bytes exactly as from histograms', () => {
    const left = randomHistogram(4, 700).histogram;
    const right = randomHistogram(5, 900).histogram;
    const fromBytes = createHistogram();
    mergeEncoded(fromBytes, encodeHistogram(left), exactStatsOf(left));
    mergeEncoded(fromBytes, encodeHistogram(right), exactStatsOf(right));
    mergeHistograms(left, right);
    expect(encodeHistogram(fromBytes)).toEqual(encodeHistogram(left));
    expect(exactStatsOf(fromBytes)).toEqual(exactStatsOf(left));
  });

  it('recycles its pages empty on release, and shares none afterward', () => {
    const [first, second] = [createHistogram(), createHistogram()];
    recordInHistogram(first, 5);
    const pages = first.pages.filter((page) => page !== undefined);
    releaseHistogram(first);
    recordInHistogram(second, 7);
    expect(second.pages.find((page) => page !== undefined)).toBe(pages[0]);
    recordInHistogram(first, 9);
    expect([encodedCount(encodeHistogram(first)), encodedCount(encodeHistogram(second))]).toEqual([1, 1]);
  });

  it('is empty after a reset', () => {
    const { histogram } = randomHistogram(6, 100);
    resetHistogram(histogram);
    expect(encodeHistogram(histogram)).toEqual(encodeHistogram(createHistogram()));
    expect(histogram.count).toBe(0);
  });

  const valid = encodeHistogram(randomHistogram(7, 50).histogram);
  const withByte = (offset: number, value: number): Uint8Array => valid.map((byte, index) => (index === offset ? value : byte));
  it.each([
    { what: 'nothing', bytes: new Uint8Array() },
    { what: 'a header without its payload', bytes: valid.slice(0, 40) },
    { what: 'a truncated payload', bytes: valid.slice(0, -1) },
    { what: 'a wrong cookie', bytes: withByte(3, 0x14) },
    { what: 'a wrong precision', bytes: withByte(15, 2) },
    { what: 'a wrong range', bytes: withByte(31, 1) },
    { what: 'an unterminated counter', bytes: Uint8Array.from([...withByte(7, 12).slice(0, 40), ...new Array<number>(12).fill(0xff)]) },
    {
      what: 'more zeros than there are counters',
      bytes: Uint8Array.from([...withByte(7, 5).slice(0, 6), 0, 5, ...valid.slice(8, 40), 0xff, 0xff, 0xff, 0x7f, 0x02]),
    },
  ])('$what is rejected', ({ bytes }) => {
    expect(encodedCount(bytes)).toBe(-1);
  });
});
