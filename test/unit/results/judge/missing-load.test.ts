// Tests how the report detects planned load that no node ran: its amount and duration, without counting load that was
// only reported slightly late.

import { expect, it } from 'vitest';
import { missingLoad } from '../../../../node/results/judge/missing-load.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import type { Window } from '../../../../node/stats/stats-types.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const T0_MS = 1_000_400;
const SECONDS = 30;
const HEALTH = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

/** `ownedAt` returns the load that each node owns in a second. The windows of the nodes start at different offsets. */
function missingLoadFor(planned: (second: number) => number, ownedAt: (second: number) => readonly number[]) {
  const aggregate = createAggregate({ isWinner: () => true });
  for (let second = -1; second <= SECONDS; second++) {
    for (const [node, owned] of ownedAt(second).entries()) {
      const load = [{ group: 'g', owned, active: owned, started: 0, finished: 0, failed: 0, claims: [] }];
      const startMs = T0_MS + second * 1000 + node * 300;
      const window: Window = { number: second + 2, startMs, durationMs: 1000, series: [], errors: [], load, health: HEALTH };
      addWindowToAggregate(aggregate, `n${node}`, window);
    }
  }
  const active = Array.from({ length: SECONDS + 1 }, (_, second) => planned(second));
  const plannedCurve = { stepMs: 1000, total: active, groups: [{ name: 'g', active }] };
  return missingLoad(aggregate, { t0SwarmMs: T0_MS, endSwarmMs: T0_MS + SECONDS * 1000, plannedCurve }).get('g');
}
const isDuringLoad = (second: number): boolean => second >= 0 && second < SECONDS;

it('is zero when two nodes share the load, also during ramps and steps', () => {
  const ramp = (second: number): number => (isDuringLoad(second) ? Math.min(20, second * 4, (SECONDS - second) * 4) : 0);
  expect(missingLoadFor(ramp, (second) => [ramp(second) / 2, ramp(second) / 2])).toBeUndefined();
  const step = (second: number): number => (isDuringLoad(second) ? (second < 15 ? 4 : 40) : 0);
  expect(missingLoadFor(step, (second) => [step(second - 1) / 2, step(second) / 2])).toBeUndefined();
});

it('is the load of a lost node until others take it over', () => {
  const ownedByNode = (second: number): number[] => (isDuringLoad(second) ? (second < 10 ? [10, 10] : second < 16 ? [10] : [20]) : [0]);
  const found = missingLoadFor((second) => (isDuringLoad(second) ? 20 : 0), ownedByNode);
  expect(found).toMatchObject({ endpoints: 10 });
  expect(found?.seconds).toBeGreaterThanOrEqual(6);
  expect(found?.seconds).toBeLessThanOrEqual(7);
  expect(Math.abs((found?.share ?? 0) - 0.1)).toBeLessThan(0.01);
});

it('is zero in the gaps that a clock step leaves between windows', () => {
  const active = Array.from({ length: SECONDS + 1 }, () => 900);
  const aggregate = createAggregate({ isWinner: () => true });
  const load = [{ group: 'g', owned: 900, active: 900, started: 0, finished: 0, failed: 0, claims: [] }];
  for (let second = 0; second < SECONDS; second++) {
    const startMs = T0_MS + second * 1000 + (second < 12 ? 0 : 80);
    addWindowToAggregate(aggregate, 'n0', { number: second + 1, startMs, durationMs: 1000, series: [], errors: [], load, health: HEALTH });
  }
  const plannedCurve = { stepMs: 1000, total: active, groups: [{ name: 'g', active }] };
  expect(missingLoad(aggregate, { t0SwarmMs: T0_MS, endSwarmMs: T0_MS + SECONDS * 1000, plannedCurve }).size).toBe(0);
});

it('is a fraction of the evaluated time, which excludes the edges of a short group', () => {
  const shortGroup = (second: number): number => (second >= 0 && second < 12 ? 12 : 0);
  const missing = missingLoadFor(shortGroup, (second) => (shortGroup(second) === 0 ? [0] : second < 6 ? [6, 6] : [8]));
  expect(Math.abs((missing?.share ?? 0) - 1 / 6)).toBeLessThan(0.03);
});

it.each([
  ['declared lost only after the load had ended', 'lost', SECONDS, 'node-lost'],
  ['restarted before it was declared lost', 'finished', 25, 'node-lost'],
  ['asked to leave', 'left', SECONDS, 'handover'],
  ['alive throughout', 'finished', 18, 'other-programs'],
] as const)('has the right cause when its node was %s', (_what, state, returnAtS, cause) => {
  const aggregate = createAggregate({ isWinner: () => true });
  const seconds = Array.from({ length: SECONDS }, (_, second) => second).filter((second) => second < 18 || second >= returnAtS);
  for (const [index, second] of seconds.entries()) {
    const tainted = second === 3 ? ['other programs used the CPU'] : second === returnAtS && returnAtS > 18 ? ['node restarted'] : [];
    const load = [{ owned: second < 18 ? 10 : 0, started: second === 0 ? 10 : 0 }];
    addWindowToAggregate(aggregate, 'n0', makeWindow({ number: index + 1, startMs: T0_MS + second * 1000, load, tainted }));
  }
  const active = Array.from({ length: SECONDS + 1 }, () => 10);
  const endSwarmMs = T0_MS + SECONDS * 1000;
  const node = { node: 'n0', name: 'n0', role: 'load', isCoordinator: false, labels: {}, cores: 1, windowLast: 0 } as const;
  const facts = sampleFacts({
    t0SwarmMs: T0_MS,
    endSwarmMs,
    groups: [{ group: 'viewers', type: 'http', sessionsDue: 10, activePeakPlanned: 10 }],
    plannedCurve: { stepMs: 1000, total: active, groups: [{ name: 'viewers', active }] },
    nodes: [{ ...node, state, lostAtSwarmMs: state === 'lost' ? endSwarmMs + 3000 : null }],
    missing: [],
  });
  expect(summarize(aggregate, facts).verdict.reasons.find(({ code }) => code === 'load-missing')).toMatchObject({ cause });
});

it.each([
  { completed: 5, resumed: 0, endpoints: undefined },
  { completed: 3, resumed: 2, endpoints: 2 },
])('omits the $completed endpoints that had done their work when their worker died, if others never finish', (sessions) => {
  const aggregate = createAggregate({ isWinner: () => true });
  const add = (second: number, load: object, metric = 'iterations', sum = 0): void => {
    const tainted = second === 10 ? ['worker died'] : [];
    const series = [{ metric, tags: { group: 'viewers' }, data: { kind: 'counter', sum } } as const];
    const window = makeWindow({ number: second + 1, startMs: T0_MS + second * 1000, load: [load], tainted });
    addWindowToAggregate(aggregate, 'n0', { ...window, series });
  };
  add(0, { owned: 10, started: 10, finished: sessions.completed }, 'ep_completed', sessions.completed);
  for (let second = 1; second < SECONDS; second++) add(second, { owned: second < 10 ? 10 : 5 });
  add(SECONDS, { owned: 0, finished: 5 + sessions.resumed }, 'ep_partial', sessions.resumed);
  const active = Array.from({ length: SECONDS + 1 }, () => 10);
  const missing = missingLoad(aggregate, {
    t0SwarmMs: T0_MS,
    endSwarmMs: T0_MS + 1000 * SECONDS,
    groups: [{ group: 'viewers', type: 'http', sessionsDue: 10, activePeakPlanned: 10 }],
    plannedCurve: { stepMs: 1000, total: active, groups: [{ name: 'viewers', active }] },
  });
  expect(missing.get('viewers')?.endpoints).toBe(sessions.endpoints);
});

it.each([
  ['was lost near the end of a short run', 0, ['load-missing', 'restart-work']],
  ['died after its endpoints had done their work', 10, []],
])('follows from the shards of a node that %s', (_what, completed, codes) => {
  const aggregate = createAggregate({ isWinner: () => true });
  const series = [{ metric: 'ep_completed', tags: { group: 'viewers' }, data: { kind: 'counter', sum: completed } } as const];
  addWindowToAggregate(aggregate, 'n0', { ...makeWindow({ number: 1, startMs: T0_MS, load: [{ owned: 10, started: 10 }] }), series });
  for (const seconds of [4, SECONDS]) {
    const active = Array.from({ length: seconds + 1 }, () => 10);
    const lostLoad = { endpointMs: 10_000 * (seconds - 2), endpoints: 10, fromMs: 2000, toMs: 1000 * seconds, sessionsNotResumed: 10 };
    const facts = sampleFacts({
      t0SwarmMs: T0_MS,
      endSwarmMs: T0_MS + 1000 * seconds,
      groups: [{ group: 'viewers', type: 'http', sessionsDue: 10, activePeakPlanned: 10, lostLoad }],
      plannedCurve: { stepMs: 1000, total: active, groups: [{ name: 'viewers', active }] },
    });
    const { reasons } = summarize(aggregate, facts).verdict;
    expect(reasons.map(({ code }) => code).filter((code) => /load-missing|restart-work/.test(code))).toEqual(codes);
  }
});

it('reports the pause of shards that moved to a joiner', () => {
  const facts = sampleFacts();
  const { group } = facts.groups[0]!;
  const window = makeWindow({ number: 1, durations: { [group]: [300, 21_000] } });
  const series = window.series.filter(({ data }) => data.kind === 'trend').map((each) => ({ ...each, metric: 'ep_move_pause' }));
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'joiner', { ...window, series });
  const { load, verdict } = summarize(aggregate, facts);
  expect(load.groups[0]?.restartWork?.moves).toEqual({ count: 2, pauseMsMax: 21_000 });
  expect(verdict.reasons.find(({ code }) => code === 'restart-work')?.message).toMatch(
    /had 2 shards paused for up to 21(\.0)? s while moving$/,
  );
});
