import { describe, expect, it } from 'vitest';
import {
  addToTimeline,
  cellAt,
  compactTimeline,
  createTimeline,
  deleteCells,
  rollupKey,
} from '../../../../node/results/measure/timeline.ts';
import { mergedTrend } from '../../../../node/results/measure/timeline-merged.ts';
import { createHistogram, encodeHistogram, exactStatsOf, recordInHistogram } from '../../../../node/stats/histogram.ts';

function trendOf(...values: number[]) {
  const histogram = createHistogram();
  for (const value of values) recordInHistogram(histogram, value);
  return { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) } as const;
}

function timelineOf(seconds: number, limits = {}) {
  const timeline = createTimeline(limits);
  for (let second = 0; second < seconds; second++) {
    addToTimeline(timeline, second * 1000, 'time', 'g', trendOf(second + 0.5));
    addToTimeline(timeline, second * 1000, 'bytes', 'g', { kind: 'counter', sum: 2 ** 40 + 0.25 });
    addToTimeline(timeline, second * 1000, 'failed', 'g', { kind: 'rate', pass: 1, total: 3 });
  }
  const read = (key: number, metric: string) => cellAt(timeline.points.get(key), rollupKey(metric, 'g'));
  const statsAt = (key: number) => exactStatsOf(mergedTrend(timeline.points.get(key), [rollupKey('time', 'g')])!);
  return { timeline, read, statsAt };
}

describe('encoded timeline points', () => {
  it('keep every kind of cell exactly', () => {
    const { timeline, read, statsAt } = timelineOf(100);
    expect(timeline.points.get(7)?.open).toBeNull();
    expect(statsAt(7)).toEqual({ count: 1, sum: 7.5, min: 7.5, max: 7.5 });
    expect(read(7, 'bytes')).toEqual({ kind: 'counter', sum: 2 ** 40 + 0.25 });
    expect(read(7, 'failed')).toEqual({ kind: 'rate', pass: 1, total: 3 });
  });

  it('take a late window with a new metric, which the other points do not have', () => {
    const { timeline, read, statsAt } = timelineOf(100);
    addToTimeline(timeline, 7000, 'time', 'g', trendOf(1));
    addToTimeline(timeline, 7000, 'late', 'g', { kind: 'counter', sum: 4 });
    compactTimeline(timeline);
    expect(statsAt(7)).toEqual({ count: 2, sum: 8.5, min: 1, max: 7.5 });
    expect([6, 7, 99].map((key) => read(key, 'late'))).toEqual([undefined, { kind: 'counter', sum: 4 }, undefined]);
  });

  it.each([101, 150])('have the sum of both neighbors after the step has doubled, after %i s', (seconds) => {
    const { timeline, read, statsAt } = timelineOf(seconds, { pointsMax: 100 });
    expect(timeline.points.get(40)?.encoded).toHaveLength(seconds === 101 ? 2 : 1);
    expect(statsAt(40)).toEqual({ count: 2, sum: 162, min: 80.5, max: 81.5 });
    expect(read(40, 'failed')).toEqual({ kind: 'rate', pass: 2, total: 6 });
  });

  it('lose only the deleted cells', () => {
    const { timeline, read } = timelineOf(100);
    deleteCells(timeline, [rollupKey('bytes', 'g')]);
    expect([read(7, 'bytes'), read(99, 'bytes'), read(7, 'failed')?.kind]).toEqual([undefined, undefined, 'rate']);
  });

  it('stay within the same size for twelve hours', () => {
    const { timeline } = timelineOf(12 * 3600);
    const parts = [...timeline.points.values()].flatMap(({ encoded }) => encoded);
    expect(parts.reduce((sum, { length }) => sum + length, 0)).toBeLessThan(3600 * 3 * 50);
    // The newest point, and two of 16 s before it.
    expect([...timeline.points.values()].filter(({ open }) => open !== null)).toHaveLength(3);
  });
});
