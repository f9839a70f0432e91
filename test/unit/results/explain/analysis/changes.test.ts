// Tests a run's biggest changes: what counts as a change, and which event is reported with it.

import { expect, it } from 'vitest';
import { markersOf } from '../../../../../node/results/explain/analysis/change-markers.ts';
import { changesOf } from '../../../../../node/results/explain/analysis/changes.ts';
import type { EventSummary, TimelineReport } from '../../../../../node/results/schemas/summary-types.ts';
import { injectionOf, SECONDS, summaryOf, type TrafficSecond, traffic } from '../../../../support/faults/fault-run.ts';

const during = (second: number, from: number, to: number): boolean => second >= from && second < to;

function changesFor(at: (second: number) => TrafficSecond, events: EventSummary[] = [], facts = {}) {
  const summary = { ...summaryOf(traffic('east', 3, at), facts), events };
  const atMs = Array.from({ length: SECONDS }, (_, second) => second * 1000);
  const planned = atMs.map((ms) => at(ms / 1000).endpoints ?? 40);
  const timeline = { atMs, stepMs: 1000, groups: [{ group: 'east', planned }] } as unknown as TimelineReport;
  return changesOf(summary, timeline, markersOf(summary, timeline));
}

it.each<[string, (second: number) => TrafficSecond]>([
  ['noise', () => ({})],
  ['one slow second', (second) => ({ latencyMs: second === 39 ? 900 : 40 })],
  ['a stray error', (second) => ({ errorRate: second === 39 ? 0.02 : 0 })],
  ['a ramp', (second) => ({ endpoints: Math.min(2 + 2 * second, 50, 2 * (SECONDS - second)) })],
  ['a load step with proportional errors', (second) => ({ endpoints: second < 35 ? 40 : 120, errorRate: 0.01 })],
])('%s is not a change', (_, at) => expect(changesFor(at)).toEqual([]));

it.each([0, 1, 7])('a run of %i seconds has none', (seconds) => {
  const facts = { endSwarmMs: 1_000_000 + seconds * 1000 };
  expect(changesFor((second) => ({ latencyMs: 10 * 2 ** Math.min(second, 10) }), [], facts)).toEqual([]);
});

it('reports a short incident once, with its end and its fault', () => {
  const fault = { atMs: 29_500, level: 'warning', kind: 'fault', text: 'the store is gone' } as const;
  const at = (second: number) => (during(second, 30, 36) ? { latencyMs: 400, errorRate: 0.5 } : {});
  expect(changesFor(at, [fault], { injections: [injectionOf('store', 30, 36)] })).toMatchObject([
    { aspect: 'errors', what: 'errors/s of east', atMs: 30_000, untilMs: 36_000, isWorse: true, nearest: { text: fault.text } },
  ]);
});

it('reports the three biggest of four changes', () => {
  const errorRates: Record<number, number> = { 1: 0.4, 3: 1, 5: 0.2, 7: 0.7 };
  const changes = changesFor((second) => ({ errorRate: second % 8 < 2 ? (errorRates[Math.floor(second / 8)] ?? 0) : 0 }));
  expect(changes.map(({ atMs, nearest }) => [atMs, nearest])).toEqual([24_000, 56_000, 8000].map((atMs) => [atMs, null]));
});

it('names the load step that increased the latency', () => {
  const changes = changesFor((second) => (second < 35 ? {} : { endpoints: 80, latencyMs: 400 }));
  expect(changes).toMatchObject([{ aspect: 'latency', atMs: 35_000, nearest: { text: 'the load of east rises from 40 to 80' } }]);
});

it.each([0, 0.31, 0.69])('names the latency and the load of a spike that is %d through its edge at one point', (edge) => {
  const atEdge = { endpoints: Math.round(30 + 150 * edge) };
  const peak = { endpoints: 180, latencyMs: 200 };
  const changes = changesFor((second) => (during(second, 21, 30) ? peak : second === 20 || second === 30 ? atEdge : { endpoints: 30 }));
  expect(changes).toMatchObject([{ aspect: 'latency', nearest: { text: 'the load of east rises from 30 to 180' } }]);
});

it('reports a gradual degradation once', () => {
  expect(changesFor((second) => ({ latencyMs: 40 + 8 * Math.max(0, second - 25) }))).toMatchObject([{ aspect: 'latency', isWorse: true }]);
});

it('does not treat the end of the plan as a load step', () => {
  const at = (second: number) => ({ endpoints: second < SECONDS - 1 ? 100 : 80, latencyMs: second < SECONDS - 6 ? 40 : 400 });
  expect(changesFor(at)).toMatchObject([{ nearest: null }]);
});
