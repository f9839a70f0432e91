// Tests the figures and error causes that the aggregate keeps for each request over time.

import { deserialize, serialize } from 'node:v8';
import { expect, it } from 'vitest';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { REQUEST_TRACES_MAX, requestCauses, requestFigures, tracedRequests } from '../../../../node/results/measure/request-traces.ts';
import { compactTimeline, type Timeline } from '../../../../node/results/measure/timeline.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import type { Window } from '../../../../node/stats/stats-types.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const types = [{ type: 'http', metrics: httpMetrics }];

/** Each request has the latencies 1 to 100 ms, multiplied by the window's number. From the 60th window, half of `list` fails. */
function windowOf(number: number, names = ['list', 'search']): Window {
  const statistics = createStatistics();
  const group = statistics.tagged({ group: 'people' });
  for (const name of names) {
    for (let index = 1; index <= 100; index++) {
      const hasFailed = name === 'list' && number >= 60 && index % 2 === 0;
      group.trend('http_req_duration', { name }).record(index * number);
      group.rate('http_req_failed', { name }).add(hasFailed);
      if (hasFailed) statistics.error('target', 'people', index <= 20 ? 'timeout' : 'status-500', 'list failed', { request: name });
    }
  }
  return { ...makeWindow({ number }), ...statistics.snapshot() };
}

function timelineOf(windows: readonly Window[], pointsMax = 3600): Timeline {
  const aggregate = createAggregate({ isWinner: () => true, types: () => types, pointsMax });
  for (const window of windows) addWindowToAggregate(aggregate, 'a', window);
  return aggregate.timeline;
}

function readAll(timeline: Timeline) {
  const points = [...timeline.points].sort(([left], [right]) => left - right).map(([, point]) => [point]);
  return tracedRequests(timeline).map((request) =>
    points.map((point) => ({ ...requestFigures([request], point), causes: requestCauses(timeline, request, point) })),
  );
}

const windows = Array.from({ length: 80 }, (_, index) => windowOf(index + 1));

it('keeps the count, failures, latency and causes of each request for each second', () => {
  const [list = [], search = []] = readAll(timelineOf(windows));
  expect(list[58]).toMatchObject({ count: 100, failed: 0, causes: [] });
  const causes = [
    { cause: 'status-500', count: 40 },
    { cause: 'timeout', count: 10 },
  ];
  expect(list[59]).toMatchObject({ count: 100, failed: 50, causes });
  expect(search[59]).toMatchObject({ count: 100, failed: 0, causes: [] });
  for (const [index, { latency }] of search.entries()) {
    expect(latency?.meanMs).toBe(50.5 * (index + 1));
    expect(Math.abs(latency!.p50Ms / (50 * (index + 1)) - 1)).toBeLessThan(0.023);
    expect(Math.abs(latency!.p95Ms / (95 * (index + 1)) - 1)).toBeLessThan(0.023);
  }
});

it.each([3600, 16])('gives the same figures in any order and after serialization, with at most %i points', (pointsMax) => {
  const shuffled = timelineOf(
    windows.map((_, index) => windows[(index * 37) % windows.length]!),
    pointsMax,
  );
  const expected = readAll(timelineOf(windows, pointsMax));
  expect(readAll(deserialize(serialize(shuffled)))).toEqual(expected);
  compactTimeline(shuffled);
  expect(readAll(shuffled)).toEqual(expected);
  expect(requestFigures(tracedRequests(shuffled), [...shuffled.points.values()])).toMatchObject({ count: 16_000, failed: 21 * 50 });
});

it('limits the number of requests and the bytes of each', () => {
  const names = Array.from({ length: REQUEST_TRACES_MAX.requests + 20 }, (_, index) => `page ${index}`);
  const timeline = timelineOf([windowOf(1, names)]);
  compactTimeline(timeline);
  expect(tracedRequests(timeline)).toHaveLength(REQUEST_TRACES_MAX.requests);
  expect(timeline.points.get(1)!.encoded[0]!.length / REQUEST_TRACES_MAX.requests).toBeLessThan(250);
});
