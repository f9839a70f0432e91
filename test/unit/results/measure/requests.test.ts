// Tests per-request statistics, from a worker's series to the rows of the live view and the summary.

import { describe, expect, it } from 'vitest';
import { endpointType as exec } from '../../../../node/endpoints/exec/index.ts';
import { endpointType as sip } from '../../../../node/endpoints/sip/index.ts';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { createWebsocketSeries, websocketMetrics } from '../../../../node/protocols/websocket/metrics.ts';
import { transportNotes } from '../../../../node/results/judge/notes/websocket-notes.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { liveKeyMetrics } from '../../../../node/results/measure/sections/key-metrics.ts';
import { summarizeRequests } from '../../../../node/results/measure/sections/request-rows.ts';
import { dashboardView } from '../../../../node/results/present/live/dashboard-view.ts';
import { totalItems } from '../../../../node/results/present/terminal/live/dashboard-results.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import type { Recorder, TypeMetrics } from '../../../../node/stats/stats-types.ts';
import { sampleDashboardFacts } from '../../../support/results/sample-run.ts';

const types: readonly TypeMetrics[] = [{ type: 'http', metrics: httpMetrics }];
const HEALTH = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

/** Adds a one-second window of one node, in which `work` records metrics for `group`. */
function addSecond(aggregate: Aggregate, number: number, work: (recorder: Recorder) => void, group = 'shop', refused = 0): void {
  const statistics = createStatistics();
  work(statistics.tagged({ group }));
  const { series } = statistics.snapshot();
  const errors = refused === 0 ? [] : [{ side: 'target', group, cause: 'connect-refused', count: refused, example: '' } as const];
  addWindowToAggregate(aggregate, 'node', { number, startMs: number * 1000, durationMs: 1000, series, errors, health: HEALTH, load: [] });
}

/** Records `count` requests that take `ms` each. The last `failed` of them are refused and have no latency. */
function recordRequests(recorder: Recorder, name: string, count: number, ms: number, failed = 0): void {
  for (let index = 0; index < count; index++) {
    const isFailed = index >= count - failed;
    const tags = { name, method: 'GET', status: isFailed ? '0' : '200' };
    recorder.counter('http_reqs', tags).add(1);
    recorder.rate('http_req_failed', { name }).add(isFailed);
    if (!isFailed) recorder.trend('http_req_duration', tags).record(ms);
  }
}

it('counts requests once where two types share their metrics', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  addSecond(aggregate, 1, (recorder) => recordRequests(recorder, 'search', 5, 20, 1));
  const twoTypes = [...types, { type: 'other', metrics: httpMetrics }];
  expect(summarizeRequests(aggregate, twoTypes, 1000)?.rows).toMatchObject([{ name: 'search', count: 5, failed: 1 }]);
});

it('counts deliveries apart from requests, and keeps both in the total', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  const facts = { ...sampleDashboardFacts(), t0SwarmMs: 0, types: [...types, { type: 'websocket', metrics: websocketMetrics }] };
  for (let second = 1; second <= 10; second++) {
    addSecond(aggregate, second, (recorder) => {
      recordRequests(recorder, 'delivery', 2, 200, 1);
      for (let index = 0; index < 100; index++) recorder.rate('ws_delivery_ratio').add(index < 90);
      for (let index = 0; index < 90; index++) recorder.trend('ws_delivery').record(2);
    });
    dashboardView(aggregate, facts);
  }
  expect(summarizeRequests(aggregate, facts.types, 10_000)).toMatchObject({
    total: { count: 1020, failed: 110 },
    sent: { count: 20, failed: 10, p95: 200 },
    received: { count: 1000, failed: 100, p95: 2 },
  });
  const view = dashboardView(aggregate, facts);
  expect(totalItems(view).join(', ')).toBe('2 requests/s, 50.0 % failed, p95 200 ms, 90 received/s, 10.0 % missing, delivery p95 2.00 ms');
  expect(liveKeyMetrics(view)).toContainEqual(expect.objectContaining({ label: 'Received per second', value: '90', isBad: true }));
});

it('breaks sockets down by transport', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  addSecond(aggregate, 1, (recorder) => {
    const series = createWebsocketSeries(recorder);
    series.countFallback('websocket', 'status-400');
    for (const transport of [undefined, 'websocket', 'xhr-polling'] as const) {
      series.over(transport).sessions.add(1);
      series.over(transport).answered.add(transport !== 'xhr-polling');
    }
  });
  const rows = summarizeRequests(aggregate, [{ type: 'websocket', metrics: websocketMetrics }], 1000)?.rows;
  expect(rows?.map(({ name, failed }) => `${name} ${failed}`)).toEqual(['message (xhr-polling) 1', 'message 0', 'message (websocket) 0']);
  expect(transportNotes(aggregate, 'shop')).toEqual([
    'connections fell back to another transport: 1 from websocket with the cause status-400 (shop)',
  ]);
});

it('has a connect row for each transport, and no note without a fallback', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  addSecond(aggregate, 1, (recorder) => {
    const series = createWebsocketSeries(recorder).over('polling');
    series.sessions.add(1);
    series.connectFailed.add(false);
  });
  expect(summarizeRequests(aggregate, [{ type: 'websocket', metrics: websocketMetrics }], 1000)?.rows).toMatchObject([
    { name: 'connect (polling)' },
  ]);
  expect(transportNotes(aggregate, 'shop')).toEqual([]);
});

it('labels a row that a script shares with the type of its protocol', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  addSecond(aggregate, 1, (recorder) => recordRequests(recorder, 'search', 5, 20, 1));
  expect(summarizeRequests(aggregate, [{ type: 'script', metrics: httpMetrics }, ...types], 1000)?.rows).toMatchObject([{ type: 'http' }]);
});

it('counts a request once if only some of its series overflowed', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  addSecond(aggregate, 1, (recorder) => {
    recorder.rate('http_req_failed', { name: 'early' }).add(false, 6);
    recorder.rate('http_req_failed', { overflow: 'true' }).add(false, 4);
    recorder.counter('http_reqs', { overflow: 'true' }).add(10);
  });
  expect(summarizeRequests(aggregate, types, 1000)).toMatchObject({ rows: [{ count: 6 }, { count: 4 }], total: { count: 10 } });
});

it('counts a redirect chain once', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  addSecond(aggregate, 1, (recorder) => {
    recorder.counter('http_reqs', { name: 'buy', method: 'POST', status: '303', redirect: 'followed' }).add(10);
    recordRequests(recorder, 'buy', 10, 20, 10);
  });
  expect(summarizeRequests(aggregate, types, 1000)?.rows).toMatchObject([{ name: 'buy', count: 10, failed: 10 }]);
});

describe('the live view by request', () => {
  const facts = sampleDashboardFacts({ types, elapsedMs: 30_000 });

  it('reports the rate, failures and p95 of the last ten complete seconds', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    expect(dashboardView(aggregate, facts).requests).toBeUndefined();
    for (let number = 1; number <= 30; number++) {
      addSecond(aggregate, number, (recorder) => {
        recordRequests(recorder, 'log in', 2, number <= 18 ? 500 : 10);
        recordRequests(recorder, 'search', 5, 20, 1);
      });
    }
    expect(dashboardView(aggregate, facts).requests).toEqual([
      { name: 'search', type: 'http', ratePerS: 5, failedPerS: 1, p95Ms: 20 },
      { name: 'log in', type: 'http', ratePerS: 2, failedPerS: 0, p95Ms: 10 },
    ]);
  });

  it('has no latency for unanswered requests, and computes rates over the elapsed time', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    const early = sampleDashboardFacts({ types, t0SwarmMs: 1000 });
    dashboardView(aggregate, early);
    for (let number = 1; number <= 6; number++) addSecond(aggregate, number, (recorder) => recordRequests(recorder, 'search', 3, 0, 3));
    expect(dashboardView(aggregate, early).requests).toEqual([{ name: 'search', type: 'http', ratePerS: 3, failedPerS: 3, p95Ms: null }]);
  });

  it('has the full rate from the first value on, regardless of when in a second the load started', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    const started = sampleDashboardFacts({
      types,
      t0SwarmMs: 1600,
      groups: [{ group: 'shop', type: 'http', planned: 3, plannedRecentMin: 3, peak: 3 }],
    });
    const rates: unknown[] = [];
    for (let number = 1; number <= 12; number++) {
      addSecond(aggregate, number, (recorder) => recordRequests(recorder, 'search', number === 1 ? 12 : 30, 5));
      const { requests: [row] = [], groups } = dashboardView(aggregate, started);
      rates.push([row?.ratePerS ?? null, groups[0]?.ratePerS ?? null].map((rate) => (rate === null ? null : Math.round(rate))));
    }
    expect(rates).toEqual([...new Array(3).fill([null, null]), ...new Array(9).fill([30, 30])]);
  });

  it('reports errors only while they occur, including unanswered requests', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    const [group] = facts.groups.filter(({ type }) => type === 'http');
    const groupView = () => dashboardView(aggregate, facts).groups.find((one) => one.group === group?.group);
    const addRequests = (number: number, refused: number): void =>
      addSecond(aggregate, number, (recorder) => recordRequests(recorder, 'search', 20, 5, refused), group?.group, refused);
    for (let number = 1; number <= 20; number++) addRequests(number, 20);
    expect(groupView()).toMatchObject({ ratePerS: 20, errorsPerS: 20, p95Ms: null });
    for (let number = 21; number <= 24; number++) addRequests(number, 0);
    expect(groupView()).toMatchObject({ ratePerS: 20, errorsPerS: 0 });
  });

  it('reports overdue responses immediately, and does not count a connection as a response', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    const [group] = facts.groups.filter(({ type }) => type === 'http');
    const troubles = () => dashboardView(aggregate, facts).troubles.map(({ text }) => text);
    const wait = (recorder: Recorder, count: number): void => {
      recorder.trend('http_req_connecting').record(1);
      recorder.gauge('http_reqs_overdue').set(count);
    };
    for (let number = 1; number <= 9; number++) addSecond(aggregate, number, (recorder) => wait(recorder, 20), group?.group);
    expect(troubles()).toContain(`${group?.group}: 20 waiting longer for a response than any request before`);
    expect(dashboardView(aggregate, facts).groups.find((one) => one.group === group?.group)).toMatchObject({ ratePerS: null, p95Ms: null });
    addSecond(aggregate, 10, (recorder) => wait(recorder, 0), group?.group);
    expect(troubles().filter((text) => text.includes('wait'))).toEqual([]);
  });

  it('limits the rows when there are many names, and still counts every request', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    dashboardView(aggregate, facts);
    for (let number = 1; number <= 30; number++) {
      addSecond(aggregate, number, (recorder) => {
        for (let name = 0; name < 150; name++) recordRequests(recorder, `page ${name}`, 1, 5);
      });
    }
    const shown = dashboardView(aggregate, facts).requests!;
    expect(shown).toHaveLength(20);
    expect(shown[0]).toEqual({ name: 'others', type: '', ratePerS: 50, failedPerS: 0, p95Ms: 5 });
  });
});

describe('the summary by request', () => {
  const NO_LATENCY = { p50: null, p95: null, p99: null, max: null };
  const uniformLatency = (ms: number) => ({ p50: ms, p95: ms, p99: ms, max: ms });

  it('lists failing requests first, then by frequency, with per-group rows for shared names', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    addSecond(aggregate, 1, (recorder) => {
      recordRequests(recorder, 'search', 50, 20);
      recordRequests(recorder, 'log in', 4, 10, 4);
    });
    addSecond(aggregate, 2, (recorder) => recordRequests(recorder, 'search', 10, 20), 'visitors');
    expect(summarizeRequests(aggregate, types, 2000)).toEqual({
      rows: [
        { name: 'log in', type: 'http', group: null, count: 4, ratePerS: 2, failed: 4, ...NO_LATENCY },
        { name: 'search', type: 'http', group: null, count: 60, ratePerS: 30, failed: 0, ...uniformLatency(20) },
        { name: 'search', type: 'http', group: 'shop', count: 50, ratePerS: 25, failed: 0, ...uniformLatency(20) },
        { name: 'search', type: 'http', group: 'visitors', count: 10, ratePerS: 5, failed: 0, ...uniformLatency(20) },
      ],
      leftOut: 0,
      total: { name: 'all', type: '', group: null, count: 64, ratePerS: 32, failed: 4, ...uniformLatency(20) },
    });
  });

  it('lists fifty requests, and merges the rest into one row with combined percentiles', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    addSecond(aggregate, 1, (recorder) => {
      for (let page = 0; page < 50; page++) recordRequests(recorder, `page ${page}`, 3, 5);
      recordRequests(recorder, 'slow', 1, 1000);
      recordRequests(recorder, 'quick', 2, 1);
    });
    const { rows, leftOut } = summarizeRequests(aggregate, types, 1000)!;
    expect([rows.length, leftOut]).toEqual([51, 2]);
    expect(rows.at(-1)).toMatchObject({ name: '2 others', type: '', count: 3, p50: 1, max: 1000 });
  });

  it('lists calls, registrations and methods for SIP', () => {
    const aggregate = createAggregate({ isWinner: () => true });
    addSecond(aggregate, 1, (recorder) => {
      recorder.counter('sip_calls', { direction: 'out' }).add(3);
      recorder.counter('sip_calls', { direction: 'in' }).add(9);
      recorder.rate('sip_call_failed', { direction: 'out' }).add(true);
      recorder.rate('sip_call_failed', { direction: 'in' }).add(true);
      recorder.trend('sip_call_setup').record(40);
      recorder.rate('sip_register_failed').add(false, 2);
      recorder.trend('sip_register_duration').record(7);
      recorder.trend('sip_request_duration', { method: 'BYE' }).record(2);
      recorder.trend('sip_reinvite_duration').record(9);
      for (const failed of [true, false]) recorder.rate('sip_request_failed', { method: 're-INVITE' }).add(failed);
    });
    const { rows } = summarizeRequests(aggregate, [sip], 1000)!;
    expect(rows.map(({ name, count, failed, p50 }) => [name, count, failed, p50])).toEqual([
      ['INVITE', 3, 1, 40],
      ['re-INVITE', 2, 1, 9],
      ['REGISTER', 2, 0, 7],
      ['BYE', 1, 0, 2],
    ]);
  });

  it('uses the first duration metric of a program, split by its first tag', () => {
    const metrics = exec.metricsOf!(
      exec.options.parse({
        command: ['probe'],
        targets: ['127.0.0.1:1'],
        metrics: { probes: { kind: 'counter' }, probe_time: { kind: 'trend', unit: 'ms', tags: ['step'] } },
      }),
    );
    const aggregate = createAggregate({ isWinner: () => true });
    addSecond(aggregate, 1, (recorder) => {
      recorder.trend('probe_time', { step: 'open' }).record(3);
      recorder.trend('probe_time').record(4);
    });
    const { rows } = summarizeRequests(aggregate, [{ type: 'exec', metrics }], 1000)!;
    expect(rows.map(({ name, p50 }) => [name, p50])).toEqual([
      ['open', 3],
      ['probe_time', 4],
    ]);
  });

  it('is absent when there were no requests', () => {
    expect(summarizeRequests(createAggregate({ isWinner: () => true }), types, 1000)).toBeNull();
  });
});
