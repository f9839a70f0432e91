// Tests the target results in the live view at different terminal sizes: totals, requests, thresholds and media quality.

import { describe, expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../../../node/results/measure/aggregate.ts';
import { qualityValues } from '../../../../../../node/results/measure/sections/quality-metrics.ts';
import { dashboardView } from '../../../../../../node/results/present/live/dashboard-view.ts';
import { renderDashboard } from '../../../../../../node/results/present/terminal/live/dashboard.ts';
import { createProgress } from '../../../../../../node/results/present/terminal/live/progress.ts';
import { extendHistory, NO_HISTORY } from '../../../../../../node/results/present/terminal/live/sparkline.ts';
import { createStyle } from '../../../../../../node/results/present/terminal/style.ts';
import { displayWidth } from '../../../../../../node/results/present/terminal/text.ts';
import type { DashboardView, MetricValues, ThresholdResult } from '../../../../../../node/results/schemas/summary-types.ts';
import { loadEndpointTypes } from '../../../../../../node/runtime/registry/endpoint-registry.ts';
import { createStatistics } from '../../../../../../node/stats/stats.ts';
import { sampleDashboardFacts } from '../../../../../support/results/sample-run.ts';
import { CLEAN_HEALTH } from '../../../../../support/results/windows.ts';

const registry = await loadEndpointTypes();
const types = ['http', 'sip'].map((type) => ({ type, metrics: registry.get(type)!.metrics }));
const group = (name: string, type: string) => ({ group: name, type, planned: 0, plannedRecentMin: 0, peak: 0 });
const threshold = (selector: string, state: ThresholdResult['state']): ThresholdResult => {
  return { selector, state, expression: 'p(95)<200', unit: 'ms', observed: state === 'fail' ? 250 : 20, limit: 200, abortOnFail: false };
};

/** Each second, 25 request names get 4 requests each. Those of the last name fail, and two SIP groups report their audio. */
function busyView(): DashboardView {
  const thresholds = [...Array.from({ length: 8 }, (_, index) => threshold(`met_${index}`, 'pass')), threshold('too_slow', 'fail')];
  const facts = sampleDashboardFacts({ types, thresholds, groups: [group('shop', 'http'), group('east', 'sip'), group('west', 'sip')] });
  const aggregate = createAggregate({ isWinner: () => true });
  dashboardView(aggregate, facts);
  for (let number = 1; number <= 15; number++) {
    const statistics = createStatistics();
    const shop = statistics.tagged({ group: 'shop' });
    for (let index = 0; index < 100; index++) {
      const tags = { name: `request-${10 + (index % 25)}` };
      shop.trend('http_req_duration', tags).record(index % 25 >= 23 ? 300 : 20);
      shop.rate('http_req_failed', tags).add(index % 25 === 24);
    }
    for (const [name, mos] of Object.entries({ east: 4.4, west: 3 })) {
      statistics.tagged({ group: name }).trend('sip_mos').record(mos);
      statistics
        .tagged({ group: name })
        .rate('sip_rtp_lost')
        .add(name === 'west', name === 'west' ? 2 : 98);
    }
    addWindowToAggregate(aggregate, 'node', {
      number,
      startMs: number * 1000,
      durationMs: 1000,
      ...statistics.snapshot(),
      health: CLEAN_HEALTH,
      load: [],
    });
  }
  return dashboardView(aggregate, facts);
}
const VIEW = busyView();

it.each([0, 130, 870])('shows the true rate in the first seconds when windows start %i ms into a second', (phaseMs) => {
  const t0SwarmMs = 10_000 + phaseMs + 100;
  const facts = sampleDashboardFacts({ types, t0SwarmMs, groups: [group('shop', 'http')] });
  const aggregate = createAggregate({ isWinner: () => true });
  dashboardView(aggregate, facts);
  for (let number = 1; number <= 6; number++) {
    const statistics = createStatistics();
    const duration = statistics.tagged({ group: 'shop' }).trend('http_req_duration', { name: 'home' });
    for (let index = 0; index < (number === 1 ? 90 : 100); index++) duration.record(20);
    const load = [{ group: 'shop', owned: 1, active: 1, started: number === 1 ? 1 : 0, finished: 0, failed: 0, claims: ['1.1'] }];
    const span = { startMs: 9000 + number * 1000 + phaseMs, durationMs: 1000 };
    addWindowToAggregate(aggregate, 'node', { number, ...span, ...statistics.snapshot(), health: CLEAN_HEALTH, load });
  }
  const { total, groups } = dashboardView(aggregate, facts);
  expect(total?.ratePerS).toBeCloseTo(100);
  expect(groups[0]?.ratePerS).toBeCloseTo(100);
});

const history = [VIEW, VIEW, VIEW].reduce(extendHistory, NO_HISTORY);
const draw = (columns: number, rows: number, hasKeys = true, hasColor = false): string[] =>
  renderDashboard(VIEW, { columns, rows }, createStyle(hasColor), { history, hasKeys });

describe('the live view', () => {
  it('totals all requests, including those that its table leaves out', () => {
    expect(VIEW.requests).toHaveLength(20);
    expect(VIEW.requests!.at(-1)).toMatchObject({ name: 'request-34', failedPerS: 4 });
    expect(VIEW.total).toEqual({ ratePerS: 100, failedPerS: 4, p95Ms: expect.closeTo(300, 0) });
  });

  it.each([
    [50, 11],
    [80, 23],
    [120, 59],
  ])('at %i columns and %i rows', async (columns, rows) => {
    await expect(`${draw(columns, rows).join('\n')}\n`).toMatchFileSnapshot(
      `../../../../../golden/summary/board-results-${columns}x${rows}.txt`,
    );
  });

  it('merges media quality over the groups of a type', () => {
    expect(draw(80, 23)).toContain(' sip  MOS avg 3.70 · MOS p5 3.00 · packet loss 2.0 %');
  });

  it('fits every terminal, and shows a failing threshold from four rows on', () => {
    for (const columns of [20, 39, 40, 47, 80, 200])
      for (let rows = 1; rows <= 60; rows++) {
        const lines = draw(columns, rows, true, true);
        expect(lines.length).toBeLessThanOrEqual(rows);
        for (const line of lines) expect(displayWidth(line), line).toBeLessThanOrEqual(columns);
        if (rows >= 4 && columns >= 47) expect(lines.join('\n')).toContain('1 failing');
      }
  });

  it('lists the keys only if the program reads them', () => {
    expect(draw(80, 23).at(-1)).toMatch(/^ keys: /);
    expect(draw(80, 23, false).join()).not.toContain('keys');
  });
});

it('a progress row has the request rate, the failure rate, p95 and the failing thresholds', () => {
  expect(createProgress()(VIEW)).toEqual([
    ' time  users  calls  req/s  failed      p95 nodes',
    '00:12      0      0    100   4.0 %   300 ms   4/4',
    '! threshold not met: too_slow p(95)<200',
  ]);
});

it('the bar of a single group shows the time', () => {
  const lines = renderDashboard({ ...VIEW, groups: VIEW.groups.slice(0, 1) }, { columns: 48, rows: 24 }, createStyle(false));
  expect(lines[1]).toBe(` shop  ${'█'.repeat(16)}${'·'.repeat(24)}`);
});

it.each([
  ['http', 'first event p95, event gap p95, events/s avg'],
  ['sip', 'speakers heard, mouth-to-ear p95, MOS avg, MOS p5, packet loss, sent loss, jitter p95'],
  ['h323', 'speakers heard, mouth-to-ear p95, MOS avg, MOS p5, packet loss, sent loss, jitter p95'],
  ['rtp', 'MOS avg, MOS p5, packet loss, sent loss, jitter p95'],
  ['webrtc', 'speakers heard, mouth-to-ear p95, MOS avg, MOS p5, video score p5, packet loss, sent loss, frozen, jitter p95'],
  ['hls', 'stalled, startup p95, live latency p95, bitrate avg'],
  ['websocket', 'messages delivered, audience reached'],
])('the quality of %s is "%s"', (type, labels) => {
  const trend = { count: 1, ratePerS: 1, avg: 1, min: 1, p50: 1, p90: 1, p95: 1, p99: 1, max: 1, low: { p10: 1, p5: 1, p1: 1 } };
  const metrics = registry.get(type)!.metrics.map(({ name, kind, unit }) => {
    const values: MetricValues = kind === 'trend' ? { kind, ...trend } : { kind: 'rate', pass: 1, total: 2 };
    return { metric: name, unit, values };
  });
  expect(
    qualityValues(metrics)
      .map(({ label }) => label)
      .join(', '),
  ).toBe(labels);
});
