// The HTML report and the console lead with the target address and the key metrics, and the console charts throughput.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { valueScale } from '../../../../node/console/page/src/charts/chart-spec.ts';
import { rateChart } from '../../../../node/console/page/src/charts/throughput-chart.ts';
import { ALL_GROUPS_KEY, TimelineStore } from '../../../../node/console/page/src/state/history.ts';
import { plannedFromCurve } from '../../../../node/plan/planned-load.ts';
import { createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { declaredRequestSeries } from '../../../../node/results/measure/request-series.ts';
import { keyMetrics, liveKeyMetrics } from '../../../../node/results/measure/sections/key-metrics.ts';
import { targetAddresses, targetsText } from '../../../../node/results/measure/sections/target-addresses.ts';
import { timelineReport } from '../../../../node/results/measure/sections/timeline-report.ts';
import { addToTimeline } from '../../../../node/results/measure/timeline.ts';
import type {
  DashboardView,
  MetricSummary,
  RequestSummary,
  Summary,
  TimelineMetric,
} from '../../../../node/results/schemas/summary-types.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { createDemoFeed } from '../../../support/console-demo/feed.ts';

const { requests: _, ...stored }: Summary = JSON.parse(
  readFileSync(new URL('../../../golden/summary/summary.json', import.meta.url), 'utf8'),
);

const endpointTypes = [...(await loadEndpointTypes()).values()];

const request = (fields: Partial<RequestSummary>): RequestSummary => ({
  name: 'home',
  type: 'http',
  group: null,
  count: 100,
  ratePerS: 10,
  failed: 0,
  p50: 5,
  p95: 20,
  p99: 30,
  max: 40,
  ...fields,
});
const texts = (fields: Partial<Summary>): string[] =>
  keyMetrics({ ...stored, categories: [], ...fields }).map(({ label, value, detail }) => `${label}: ${value} (${detail})`);

it('leads a WebSocket run with its round trips, not with its connections', () => {
  const rows = [request({ type: 'websocket', name: 'connect', p95: 900 }), request({ type: 'websocket', name: 'message', p95: 20 })];
  expect(texts({ requests: { rows, leftOut: 0, total: request({ p95: 800 }) } })[1]).toMatch(/^p95 latency: 20(\.0)? ms \(per message\)$/);
});

describe('the key metrics of a finished run', () => {
  const rows = [request({}), request({ name: 'buy', failed: 50, p95: 900 }), request({ group: 'counted in the first row' })];

  it('are the rate, p95 and failure rate of all requests', () => {
    expect(texts({ requests: { rows, leftOut: 0, total: request({ count: 200, ratePerS: 20, failed: 50, p95: 700 }) } })).toEqual([
      'Requests per second: 20 (200 in total)',
      'p95 latency: 700 ms (all requests)',
      'Failure rate: 25.0 % (50 failed)',
    ]);
  });

  it('name the p95 of the slowest request if the summary has no total', () => {
    expect(texts({ requests: { rows, leftOut: 0 } })).toContain('p95 latency: 900 ms (slowest request)');
  });

  it('show no zero for a latency or failure rate that was not measured', () => {
    expect(texts({ requests: { rows: [request({ p95: null, judged: 0 })], leftOut: 0 } }).slice(1)).toEqual([
      'p95 latency: none (no request succeeded)',
    ]);
    expect(texts({ load: { ...stored.load, total: { ...stored.load.total, started: 0 } } })).toEqual([]);
  });

  it('are failed endpoints and media quality for a run without requests', () => {
    const values = { kind: 'rate', pass: 2, total: 100 } as const;
    const lost: MetricSummary = { metric: 'rtp_lost', tags: {}, kind: 'rate', unit: 'percent', help: '', values, groups: [] };
    const load = { ...stored.load, total: { ...stored.load.total, started: 10, failed: 1 } };
    expect(texts({ load, categories: [{ category: 'rtp', metrics: [lost] }] })).toEqual([
      'Failed virtual users: 10.0 % (1 of 10)',
      'Packet loss: 2.0 % (rtp)',
    ]);
  });
});

describe('the key metrics of a live run', () => {
  const { total: _total, ...board } = createDemoFeed({ seed: 1, nodes: 3, totalS: 60 }).state(30, 0, 1).board;
  const live = (fields: Partial<typeof board> & Pick<DashboardView, 'total'>): string[] =>
    liveKeyMetrics({ ...board, ...fields }).map(({ label, value }) => `${label}: ${value}`);

  it('are those of all requests in the last seconds', () => {
    expect(live({ total: { ratePerS: 200, failedPerS: 10, p95Ms: 120 } })).toEqual([
      'Requests per second: 200',
      'p95 latency: 120 ms',
      'Failure rate: 5.0 %',
    ]);
  });

  it('are absent while nothing has been measured', () => {
    expect(live({ groups: [] })).toEqual([]);
  });
});

describe('target addresses', () => {
  it('omit the media ports of a host that is already listed', () => {
    expect(targetAddresses(['a.test:*', 'a.test:5060', 'media.test:*'], [])).toEqual(['a.test:5060', 'media.test:*']);
  });

  it('mask a secret in a hostname, which the allowlist has in lowercase', () => {
    expect(targetAddresses(['app-s3cr3tvalue.example.test:443'], ['S3cr3tValue'])).toEqual(['app-....example.test:443']);
  });

  it('are shortened when there are many', () => {
    expect(targetsText(['a:1', 'b:1', 'c:1', 'd:1', 'e:1'])).toBe('a:1, b:1, c:1 and 2 more');
  });
});

it.each([
  ['a constant load stays constant', [50, 50, 50, 0], 50],
  ['a ramp-down continues', [30, 20, 10, 0], 5],
  ['a step up does not overshoot', [0, 0, 50, 0], 50],
])('in the last second of a stored plan, %s', (_what, active, expected) => {
  expect(plannedFromCurve({ stepMs: 1000, groups: [{ name: 'g', active }] }, 3000)?.('g', 2500)).toBe(expected);
});

describe('the throughput chart', () => {
  const metrics: TimelineMetric[] = [
    { metric: 'http_reqs', group: 'web', kind: 'counter', perS: [8, 8, null] },
    { metric: 'http_req_duration', group: 'web', kind: 'trend', perS: [8, 4, null] },
    { metric: 'http_req_failed', group: 'web', kind: 'rate', perS: [8, 8, null], share: [0, 0.5, null] },
    { metric: 'ws_msgs_sent', group: 'chat', kind: 'counter', perS: [4, 4, 4] },
    { metric: 'ws_rtt', group: 'chat', kind: 'trend', perS: [4, 3, 4] },
    { metric: 'ws_rtt_answered', group: 'chat', kind: 'rate', perS: [4, 4, 4], share: [1, 0.75, 1] },
    { metric: 'rtp_mos', group: 'media', kind: 'trend', perS: [1, 1, 1] },
  ];
  const history = new TimelineStore();
  const requests = declaredRequestSeries(endpointTypes.flatMap((type) => type.metrics));
  const timeline = { timelineVersion: 1, stepMs: 1000, atMs: [0, 1000, 2000], groups: [], metrics, requests } as const;
  history.apply({ type: 'timeline', isWhole: true, timeline, heat: [] });
  const lines = (group: string): string[] =>
    rateChart(history, group, false)?.lines.map(({ label, read }) => `${label} ${read()?.join(' ')}`) ?? [];

  it('counts requests with and without a response, and failures', () => {
    expect(lines('web')).toEqual(['all 8 8 0', 'failed 0 4 0']);
    expect(lines(ALL_GROUPS_KEY)).toEqual(['all 12 12 4', 'failed 0 5 0']);
  });

  it('is absent for a group without requests', () => {
    expect(lines('media')).toEqual([]);
  });

  it('counts the requests that a plug-in declares', () => {
    const declarations = [
      { name: 'redis_duration', kind: 'trend', unit: 'ms', help: '', requests: { failed: 'redis_failed' } },
      { name: 'redis_failed', kind: 'rate', unit: 'percent', help: '' },
    ] as const;
    const aggregate = createAggregate({ isWinner: () => true, metrics: () => declarations });
    addToTimeline(aggregate.timeline, 0, 'redis_failed', 'cache', { kind: 'rate', pass: 2, total: 8 });
    const plugin = new TimelineStore();
    plugin.apply({ type: 'timeline', isWhole: true, timeline: timelineReport(aggregate, 0), heat: [] });
    expect(rateChart(plugin, 'cache', false)?.lines.map(({ read }) => read()?.join())).toEqual(['8', '2']);
  });
});

it.each([
  ['a distant threshold is off the scale', 10, 2000, 11.2, true],
  ['a near threshold is on the scale', 100, 150, 168, false],
  ['a crossed threshold is on the scale', 300, 150, 336, false],
  ['the threshold sets the scale while there is no data', null, 100, 112, false],
])('in a latency chart, %s', (_what, highest, limit, top, isLimitOffScale) => {
  expect(valueScale(highest, limit)).toEqual({ top: expect.closeTo(top), isLimitOffScale });
});
