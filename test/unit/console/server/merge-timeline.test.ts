// Tests that merging overlapping timeline parts yields the full timeline, however it is split.

import { expect, it } from 'vitest';
import { mergeTimeline } from '../../../../node/console/server/merge-timeline.ts';
import type { LiveTimeline } from '../../../../node/runtime/statistics/collector.ts';
import { fc } from '../../../support/fast-check.ts';

/** Returns the points of a run of `length` seconds from `from` on. Its series and heat map start at `seriesFrom`. */
function partOf(length: number, from: number, seriesFrom: number): LiveTimeline {
  const seconds = Array.from({ length: length - from }, (_, index) => from + index);
  const hasSeries = length > seriesFrom;
  return {
    timeline: {
      timelineVersion: 1,
      stepMs: 1000,
      atMs: seconds.map((second) => second * 1000),
      groups: [{ group: 'a', owned: [...seconds], active: [...seconds], started: seconds.map(() => 1), failed: seconds.map(() => 0) }],
      metrics: hasSeries
        ? [
            {
              metric: 'm',
              group: 'a',
              kind: 'trend',
              perS: [...seconds],
              p95: seconds.map((second) => (second < seriesFrom ? null : second)),
            },
          ]
        : [],
      overall: hasSeries ? [{ metric: 'm', group: '*', kind: 'trend', perS: seconds.map(() => 1) }] : [],
      causes: hasSeries
        ? [{ side: 'target', group: 'a', cause: 'timeout', perS: seconds.map((second) => (second < seriesFrom ? 0 : second)) }]
        : [],
    },
    heat: hasSeries
      ? [{ metric: 'm', group: 'a', boundsMs: [1], rows: seconds.map((second) => (second < seriesFrom ? [] : [second, 1])) }]
      : [],
  };
}

it('yields the full timeline for any split', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 30 }),
      fc.integer({ min: 0, max: 30 }),
      fc.integer({ min: 0, max: 6 }),
      (step, seriesFrom, overlap) => {
        const merged = partOf(step, 0, seriesFrom);
        for (let length = step; length < 60; length += step)
          mergeTimeline(merged, partOf(length + step, Math.max(0, length - overlap), seriesFrom));
        const length = merged.timeline.atMs.length;
        const expected = partOf(length, 0, seriesFrom);
        expect(merged.timeline.atMs).toEqual(expected.timeline.atMs);
        expect(merged.timeline.groups).toEqual(expected.timeline.groups);
        expect(merged.timeline.metrics.map(({ p95 }) => p95)).toEqual(expected.timeline.metrics.map(({ p95 }) => p95));
        expect(merged.heat).toEqual(expected.heat);
        expect(merged.timeline.causes).toEqual(expected.timeline.causes);
        expect(merged.timeline.overall?.map(({ perS }) => perS.length)).toEqual(expected.timeline.overall?.map(({ perS }) => perS.length));
      },
    ),
  );
});

it('keeps series that stop, with empty values, and adds new columns', () => {
  const merged = partOf(3, 0, 0);
  const part = partOf(5, 2, 9);
  const [group] = part.timeline.groups;
  mergeTimeline(merged, { heat: [], timeline: { ...part.timeline, groups: [{ ...group, planned: [7, 8, 9] } as never] } });
  expect(merged.timeline.metrics[0]).toMatchObject({ p95: [0, 1, null, null, null] });
  expect(merged.timeline.groups[0]).toMatchObject({ planned: [0, 0, 7, 8, 9], owned: [0, 1, 2, 3, 4] });
  expect(merged.heat[0]?.rows).toEqual([[0, 1], [1, 1], [], [], []]);
});

it('takes the kind of a metric from the part that has its samples', () => {
  const withoutSamples = (second: number): LiveTimeline => {
    const part = partOf(second + 1, second, 0);
    return { ...part, timeline: { ...part.timeline, metrics: [{ metric: 'm', group: 'a', kind: 'counter', perS: [null] }] } };
  };
  const merged = withoutSamples(0);
  for (const part of [partOf(2, 1, 0), withoutSamples(2)]) mergeTimeline(merged, part);
  expect(merged.timeline.metrics).toMatchObject([{ kind: 'trend', p95: [null, 1, null] }]);
});
