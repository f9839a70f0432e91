import { describe, expect, it } from 'vitest';
import { generatorSeriesOf } from '../../../../node/results/explain/analysis/details.ts';
import { ANY_TIME, collectWindowData, createRunAggregation } from '../../../../node/results/explain/analysis/run-aggregation.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { addPeak, createPeaks, PEAK_LIMITS, peakLevelOf } from '../../../../node/results/measure/peaks.ts';
import { CLEAN_HEALTH, makeWindow } from '../../../support/results/windows.ts';

const POINTS_MAX = 100;
const SECONDS = Array.from({ length: 1600 }, (_, second) => second);
const coresAt = (second: number): number => (second * 37) % 101;

function aggregationOf(seconds: readonly number[]) {
  const aggregation = createRunAggregation(createAggregate({ isWinner: () => true, pointsMax: POINTS_MAX }));
  for (const second of seconds) {
    const health = { ...CLEAN_HEALTH, cpuCores: coresAt(second) };
    const window = { ...makeWindow({ number: second + 1, startMs: second * 1000, load: [{ active: 1 }] }), health };
    addWindowToAggregate(aggregation.aggregate, 'ant', window);
    collectWindowData(aggregation, 'ant', window, ANY_TIME);
  }
  return aggregation;
}

describe('a run with more seconds than the timeline has points', () => {
  it.each([
    ['in order', SECONDS],
    ['in reverse', SECONDS.toReversed()],
  ])('keeps one health entry per point, with the maximum of its windows (%s)', (_order, seconds) => {
    const { aggregate, details } = aggregationOf(seconds);
    expect(details.health.size).toBe(POINTS_MAX);
    const { stepS } = aggregate.timeline;
    const keys = SECONDS.slice(0, POINTS_MAX);
    const [cores] = generatorSeriesOf(details, keys, stepS, []);
    expect(cores?.values).toEqual(keys.map((key) => Math.max(...SECONDS.slice(key * stepS, (key + 1) * stepS).map(coresAt))));
  });
});

describe('the sums of a load level', () => {
  it('take 8 bytes per second for one day, within which a late window still counts', () => {
    const peaks = createPeaks();
    const { secondsMax } = PEAK_LIMITS;
    for (let second = 0; second < 2 * secondsMax; second++) addPeak(peaks, 'ant', second * 1000, 'level', 'g', 3);
    const pages = [...peaks.pages.values()].flatMap((byNumber) => [...byNumber.values()]);
    expect(pages.reduce((bytes, page) => bytes + page.byteLength, 0)).toBeLessThan(8.1 * secondsMax);
    addPeak(peaks, 'bee', secondsMax * 1000, 'level', 'g', 4);
    expect(peakLevelOf(peaks, 'level', 'g')).toBe(7);
  });
});
