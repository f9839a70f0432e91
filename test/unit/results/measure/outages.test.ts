// Tests how the report detects outages, second by second: periods in which the target served no request.

import { expect, it } from 'vitest';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { outagesOf } from '../../../../node/results/measure/outages.ts';
import { createHistogram, encodeHistogram, exactStatsOf, recordInHistogram } from '../../../../node/stats/histogram.ts';
import type { SeriesData, Window } from '../../../../node/stats/stats-types.ts';

const T0_MS = 1_000_400;
const SECONDS = 30;

interface Second {
  readonly good?: number;
  readonly bad?: number;
  /** Attempts that are being retried, so the outcome of the call is not known yet. */
  readonly repeated?: number;
  readonly isTainted?: boolean;
  readonly longestMs?: number;
  /** Of 1,000 expected. */
  readonly deliveredMs?: number;
}

function findOutages(trafficAt: (second: number) => Second, planned?: (second: number) => number) {
  const aggregate = createAggregate({ isWinner: () => true });
  for (let second = 0; second < SECONDS; second++) {
    const { good = 0, bad = 0, repeated = 0, isTainted = false, longestMs = 5, deliveredMs } = trafficAt(second);
    const waits = createHistogram();
    recordInHistogram(waits, longestMs);
    const trend: SeriesData = { kind: 'trend', histogram: encodeHistogram(waits), ...exactStatsOf(waits) };
    const tags = { group: 'g' };
    const data: SeriesData = { kind: 'rate', pass: bad, total: good + bad };
    const window: Window = {
      number: second + 1,
      startMs: T0_MS + second * 1000,
      durationMs: 1000,
      series: [
        ...(good + bad === 0
          ? []
          : [
              { metric: 'http_req_failed', tags, data },
              { metric: 'http_req_duration', tags, data: trend },
            ]),
        ...(deliveredMs === undefined ? [] : [{ metric: 'ep_delivered', tags, data: { ...data, pass: deliveredMs, total: 1000 } }]),
        { metric: 'http_reqs', tags, data: { kind: 'counter', sum: good + bad + repeated } },
      ],
      errors: [],
      load: [{ group: 'g', owned: 9, active: 9, started: 0, finished: 0, failed: 0, claims: [] }],
      health: { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: isTainted ? ['cpu'] : [] },
    };
    addWindowToAggregate(aggregate, 'n', window);
  }
  const types = [{ type: 'http', metrics: httpMetrics }];
  const active = planned === undefined ? [] : Array.from({ length: SECONDS + 1 }, (_, second) => planned(second));
  const plannedCurve = { stepMs: 1000, total: active, groups: planned === undefined ? [] : [{ name: 'g', active }] };
  const found = outagesOf(aggregate, { t0SwarmMs: T0_MS, endSwarmMs: T0_MS + SECONDS * 1000, types, plannedCurve }).get('g') ?? [];
  // Points are aligned to whole seconds of the swarm's clock, but T0 is not.
  return found.map(({ fromMs, toMs, failures }) => [Math.ceil(fromMs / 1000), toMs === null ? null : Math.ceil(toMs / 1000), failures]);
}

it('lasts from the last success to the next, or to the end of the run', () => {
  expect(findOutages((second) => (second >= 10 && second < 15 ? { bad: 8 } : { good: 100 }))).toEqual([[10, 15, 40]]);
  expect(findOutages((second) => (second < 12 ? { good: 100, bad: 1 } : { bad: 50 }))).toEqual([[12, null, 900]]);
  expect(findOutages((second) => (second < 4 ? { bad: 20 } : { good: 9 }))).toEqual([[0, 4, 80]]);
});

it('is not found while long calls continue, of which a few are dropped', () => {
  const calls = (deliveredMs: number) =>
    findOutages((second) => ({ deliveredMs, bad: second === 20 ? 13 : 0, good: second === 29 ? 40 : 0 }));
  expect(calls(990)).toEqual([]);
  expect(calls(100)).toEqual([[0, 29, 13]]);
});

it('continues while failed attempts are only retried', () => {
  const dead = (second: number): Second => (second % 2 === 0 ? { repeated: 30 } : { bad: 10, repeated: 20 });
  expect(findOutages((second) => (second < 10 ? { good: 30 } : dead(second)))).toEqual([[10, null, 100]]);
});

it('covers the whole hang if requests fail only when they time out', () => {
  expect(findOutages((second) => (second < 10 ? { good: 30 } : second === 29 ? { bad: 9 } : {}))).toEqual([[10, null, 9]]);
});

it('includes a hang after which all requests succeed, if any request was waiting', () => {
  const hang = (longestMs: number) =>
    findOutages((second) => (second < 10 || second > 15 ? { good: 99, ...(second === 16 ? { longestMs } : {}) } : {}));
  expect(hang(6500)).toEqual([[10, 16, 0]]);
  expect(hang(500)).toEqual([]);
  expect(
    findOutages((second) => (second % 10 === 0 ? { good: 99, longestMs: 10_000 } : {})),
    'each takes ten seconds',
  ).toEqual([]);
});

it('is not reported without requests, for sporadic failures, without any success, or when the generator stalled', () => {
  expect(findOutages((second) => (second < 10 ? { good: 30 } : {}))).toEqual([]);
  expect(findOutages((second) => (second % 7 === 0 ? { good: 1, bad: 1 } : { bad: 1 }))).toEqual([]);
  expect(findOutages((second) => (second > 9 && second < 12 ? { bad: 99 } : { good: 9 }))).toEqual([]);
  expect(findOutages(() => ({ bad: 99 }))).toEqual([]);
  expect(findOutages((second) => (second < 12 ? { good: 99 } : second < 20 ? { bad: 9, isTainted: true } : { good: 9 }))).toEqual([]);
});

it('is detected at low request rates, and with sub-second precision', () => {
  expect(findOutages((second) => (second < 12 ? { good: second % 3 === 0 ? 1 : 0 } : { bad: second % 3 === 0 ? 1 : 0 }))).toEqual([
    [10, null, 6],
  ]);
  expect(findOutages((second) => (second < 26 ? { good: 20 } : second === 26 ? { good: 8, bad: 12 } : { bad: 20 }))).toEqual([
    [26, null, 60],
  ]);
});

it('counts only time with planned load of more than the last few endpoints', () => {
  const early = (second: number): number => (second < 5 ? 9 : 0);
  expect(findOutages((second) => (second < 4 ? { good: 9 } : second === 4 ? { bad: 9 } : {}), early)).toEqual([]);
  expect(
    findOutages(
      (second) => (second < 9 ? { good: 9 } : { bad: 9 }),
      (second) => (second < 20 ? 9 : 0),
    ),
  ).toEqual([[9, null, 189]]);
  const twoBursts = (second: number): number => (second < 5 || second > 14 ? 9 : 0);
  expect(findOutages((second) => (twoBursts(second) === 0 ? {} : second === 4 ? { bad: 9 } : { good: 9 }), twoBursts)).toEqual([]);
  const falling = (second: number): number => (second < 20 ? 20 : 1);
  expect(findOutages((second) => (second < 20 ? { good: 40, bad: 2 } : { bad: 2 }), falling)).toEqual([]);
});
