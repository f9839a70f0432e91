// Tests the detection of a run's biggest changes: what counts as a change, and which event is reported with it.

import { expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import type { EventSummary } from '../../../../../node/results/schemas/summary-types.ts';
import { detectSyntheticChanges, noiseOf } from '../../../../../tools/bench/shared/planted-steps.ts';

type Second = Partial<Record<'planned' | 'perS' | 'ms' | 'errors', number>>;

function changesOf(valuesAt: (second: number) => Second, events: EventSummary[] = [], length = 300) {
  const rng = createRng(3);
  const seconds = Array.from({ length }, (_, second) => ({ planned: 100, ms: 40, errors: 0, ...valuesAt(second) }));
  const noisy = (read: (second: (typeof seconds)[number]) => number) =>
    noiseOf(rng, length, 0.04, 0.6).map((factor, index) => factor * read(seconds[index]!));
  const columns = {
    planned: seconds.map(({ planned }) => planned),
    perS: noisy(({ planned, perS = 5 * planned }) => perS),
    p50: noisy(({ ms }) => ms),
    p95: noisy(({ ms }) => 3 * ms),
    errors: noisy(({ errors }) => errors),
  };
  return detectSyntheticChanges([columns], events);
}

it.each<[string, (second: number) => Second]>([
  ['noise', () => ({})],
  ['one slow second', (second) => ({ ms: second === 99 ? 900 : 40 })],
  ['a stray error', (second) => ({ errors: second === 99 ? 1 : 0 })],
  ['a ramp', (second) => ({ planned: Math.min(second, 100, 300 - second) })],
  ['a load step with proportional errors', (second) => (second < 150 ? { errors: 10 } : { planned: 300, errors: 30 })],
])('%s is not a change', (_, valuesAt) => expect(changesOf(valuesAt)).toEqual([]));

it.each([0, 1, 7])('a run of %i seconds has none', (length) =>
  expect(changesOf((second) => ({ ms: 10 ** second }), [], length)).toEqual([]),
);

it('reports a short incident in an hour once, with its end and its fault', () => {
  const fault = { atMs: 1_999_500, level: 'warning', kind: 'fault', text: 'the store is gone' } as const;
  const changes = changesOf((second) => (second >= 2000 && second < 2006 ? { ms: 400, perS: 100, errors: 80 } : {}), [fault], 3600);
  expect(changes).toMatchObject([{ aspect: 'errors', atMs: 2_000_000, untilMs: 2_006_000, isWorse: true, nearest: { text: fault.text } }]);
});

it('reports the three biggest of four changes', () => {
  const changes = changesOf((second) => ({ ms: [40, 80, 40, 400, 40, 60, 40, 200, 40, 40][Math.floor(second / 30)]! }));
  expect(changes.map(({ atMs, nearest }) => [atMs, nearest])).toEqual([90_000, 210_000, 30_000].map((atMs) => [atMs, null]));
});

it('names the load step that increased the latency', () => {
  const changes = changesOf((second) => (second < 150 ? {} : { planned: 200, ms: 90 }));
  expect(changes).toMatchObject([{ aspect: 'latency', atMs: 150_000, nearest: { text: 'the load of g0 rises from 100 to 200' } }]);
});

it.each([
  [0, 0],
  [0.31, 0],
  [0.69, 0],
  [0.69, 20],
])('names the latency and the load of a spike that is %d through its edge at one point, with %i errors a second', (edge, errors) => {
  const peak = { planned: 180, perS: 400, ms: 160, errors };
  const atEdge = { planned: Math.round(30 + 150 * edge), perS: 150 + 250 * edge };
  const changes = changesOf(
    (second) => (second > 20 && second < 30 ? peak : second === 20 || second === 30 ? atEdge : { planned: 30 }),
    [],
    50,
  );
  expect(changes.filter(({ aspect }) => aspect === 'latency')).toMatchObject([
    { isWorse: true, nearest: { text: 'the load of g0 rises from 30 to 180' } },
  ]);
});

it('detects a throughput drop under rising load', () => {
  const changes = changesOf((second) => ({ planned: 50 + second, perS: (50 + second) * (second < 200 ? 5 : 3) }));
  expect(changes).toMatchObject([{ aspect: 'throughput', atMs: 200_000, isWorse: true }]);
});

it('reports a gradual degradation once', () => {
  expect(changesOf((second) => ({ ms: 40 + Math.max(0, second - 100) }))).toMatchObject([{ aspect: 'latency', isWorse: true }]);
});

it('does not treat the end of the plan as a load step', () => {
  expect(changesOf((second) => ({ planned: second < 299 ? 100 : 80, ms: second < 296 ? 40 : 400 }))).toMatchObject([{ nearest: null }]);
});
