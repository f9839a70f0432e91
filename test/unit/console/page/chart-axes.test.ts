// Tests where charts place their ticks and their points.

import { expect, it } from 'vitest';
import { computeHeatGrid } from '../../../../node/console/page/src/charts/heat-bands.ts';
import { timeTicks, valueTicks } from '../../../../node/console/page/src/components/ticks.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { timelineReport } from '../../../../node/results/measure/sections/timeline-report.ts';
import { reportContextOf } from '../../../../node/results/present/html/report-context.ts';
import { loadLines } from '../../../../node/results/present/html/run-overview.ts';
import { formatCompact, formatCount } from '../../../../node/stats/units.ts';
import { analysisOf } from '../../../support/console/page-analysis.ts';
import { makeWindow } from '../../../support/results/windows.ts';

it.each([
  [1, formatCount, [0, 1]],
  [3, formatCount, [0, 1, 2, 3]],
  [25, formatCount, [0, 5, 10, 15, 20, 25]],
  [0.7, formatCompact, [0, 0.2, 0.4, 0.6]],
  [0.024, formatCompact, [0, 0.01, 0.02]],
  [0, formatCompact, [0]],
])('an axis up to %d has only ticks that its labels show exactly', (top, format, ticks) => {
  expect(valueTicks(top, format)).toEqual(ticks);
});

it('a short run has ticks at whole seconds', () => {
  expect([timeTicks(6500), timeTicks(400)]).toEqual([[0, 2000, 4000, 6000], [0]]);
});

it.each([10_000, 10_500, 10_999])('a window that starts at %i ms is drawn within its own second', (startMs) => {
  const aggregate = createAggregate({ isWinner: () => true });
  const series = [{ metric: 'http_reqs', tags: { group: 'users' }, data: { kind: 'counter', sum: 1 } } as const];
  addWindowToAggregate(aggregate, 'node', { ...makeWindow({ number: 1 }), startMs, durationMs: 1000, series, load: [] });
  const { line } = reportContextOf({ ...analysisOf(), timeline: timelineReport(aggregate, 0) });
  expect(line('requests', [1]).x).toEqual([11_000]);
});

it.each([0, 300, 900])('the active users of a ramp are drawn on the plan if windows start at %i ms', (phaseMs) => {
  const plannedAt = (_: string, atMs: number): number => atMs / 10;
  const aggregate = createAggregate({ isWinner: () => true });
  for (let number = 1; number <= 6; number++) {
    const startMs = number * 1000 + phaseMs;
    const active = plannedAt('users', startMs + 1000);
    const load = [{ group: 'users', owned: active, active, started: 0, finished: 0, failed: 0, claims: [] }];
    addWindowToAggregate(aggregate, 'node', { ...makeWindow({ number }), startMs, durationMs: 1000, series: [], load });
  }
  const timeline = timelineReport(aggregate, 0, undefined, plannedAt);
  const [active, planned] = loadLines(reportContextOf({ ...analysisOf(), timeline }), timeline.groups).map(({ y }) => y.slice(1, 5));
  expect(active).toEqual([300, 400, 500, 600]);
  expect(planned).toEqual(active);
});

it("a heat map's column starts where its samples do", () => {
  const source = { times: Float64Array.of(900), stepMs: 1000, lagMs: 500, counts: Float32Array.of(1), bands: 1 };
  const { columns, intensity, bandCount } = computeHeatGrid(source, 0, 10_000, 100);
  expect(columns.filter((_, column) => intensity[column * bandCount] === 1)).toEqual([{ left: 0.14, width: 0.1 }]);
});
