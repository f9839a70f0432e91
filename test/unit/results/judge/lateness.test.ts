// Tests which tainted seconds void a run of 20 s, and which cause the verdict names for missing load.

import { describe, expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import type { NodeFacts, SummaryFacts } from '../../../../node/results/measure/summary-facts.ts';
import { LOST_PART } from '../../../../node/results/schemas/lost-parts.ts';
import { LATENESS, TAINT_CAUSES } from '../../../../node/results/schemas/taint-causes.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { cases, fc } from '../../../support/fast-check.ts';
import { recordRequests, scriptedRun, thresholdOf } from '../../../support/results/scripted-run.ts';
import { CLEAN_HEALTH } from '../../../support/results/windows.ts';

const SECONDS = 20;
const USERS = 10;
const NEIGHBOR = TAINT_CAUSES['other-programs'].reason;

interface Second {
  readonly tainted?: readonly string[];
  readonly delayMs?: number;
  readonly latencyMs?: number;
  readonly uncertaintyMs?: number;
  readonly failed?: number;
  readonly cause?: string;
  readonly users?: number;
}
type Seconds = Readonly<Record<number, Second>>;

const late = (delayMs = 300): Second => ({ tainted: [LATENESS.stall, NEIGHBOR], delayMs, latencyMs: delayMs });
const each = (seconds: readonly number[], second: Second): Seconds => Object.fromEntries(seconds.map((at) => [at, second]));
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index);

const { facts: BASE_FACTS } = scriptedRun(() => {});
const T0_MS = BASE_FACTS.t0SwarmMs!;

/** The two seconds before 0 are the start of the node. */
function verdictOf(seconds: Seconds, changes: Partial<SummaryFacts> = {}, punctualNodes = 0) {
  const aggregate = createAggregate({ isWinner: () => true });
  const statistics = createStatistics();
  for (const at of range(-2, SECONDS)) {
    const { tainted = [], delayMs = 0, latencyMs = 50, failed = 0, cause, users = at < 0 ? 0 : USERS } = seconds[at] ?? {};
    recordRequests(statistics.tagged({ group: 'users' }), 'page', users - failed, failed, latencyMs);
    const uncertaintyMs = seconds[at]?.uncertaintyMs;
    if (uncertaintyMs !== undefined)
      for (const _ of range(0, users)) statistics.tagged({ group: 'users' }).trend('ep_latency_uncertainty').record(uncertaintyMs);
    if (cause !== undefined) for (const _ of range(0, failed)) statistics.error('target', 'users', cause, '');
    const load = [{ group: 'users', owned: users, active: users, started: at === 0 ? USERS : 0, finished: 0, failed: 0, claims: [] }];
    const health = { ...CLEAN_HEALTH, loopDelayMsMax: delayMs, tainted };
    const time = { number: at + 3, startMs: T0_MS + at * 1000, durationMs: 1000 };
    addWindowToAggregate(aggregate, 'node-1', { ...time, ...statistics.snapshot(), load, health });
    for (const index of range(0, punctualNodes))
      addWindowToAggregate(aggregate, `other-${index}`, { ...time, series: [], errors: [], load, health: CLEAN_HEALTH });
  }
  const active = range(0, SECONDS + 1).map(() => USERS);
  const { verdict } = summarize(aggregate, {
    ...BASE_FACTS,
    endSwarmMs: T0_MS + SECONDS * 1000,
    groups: [{ group: 'users', type: 'http', sessionsDue: USERS, activePeakPlanned: USERS }],
    plannedCurve: { stepMs: 1000, total: active, groups: [{ name: 'users', active }] },
    thresholds: [thresholdOf('http_req_duration: p(95)<1000'), thresholdOf('http_req_failed: rate<0.3')],
    ...changes,
  });
  return { ...verdict, codes: verdict.reasons.map(({ code }) => code) };
}

describe('a late generator', () => {
  it.each<[string, Seconds]>([
    ['two late seconds', each([3, 11], late())],
    ['five in a row', each(range(5, 10), late())],
    ['late media', each([3, 4, 11], { tainted: [LATENESS.media] })],
    ['two seconds at the CPU limit', each([0, 1], { tainted: [LATENESS.cpuLimit, TAINT_CAUSES.burst.reason] })],
    ['errors that the threshold allows', each([3, 11], { ...late(), failed: 2 })],
    ['dropped packets before the load', { ...each([3, 11], late()), [-2]: { tainted: [TAINT_CAUSES['socket-drops'].reason] } }],
  ])('passes with a note after %s', (_, seconds) => {
    const { exitCode, codes } = verdictOf(seconds);
    expect([exitCode, codes.at(-1)]).toEqual([0, 'briefly-late']);
    expect(verdictOf(seconds, { isTaintStrict: true }).exitCode).toBe(116);
  });

  it.each<[string, Seconds]>([
    ['lateness in more than a quarter of the seconds', each([1, 3, 5, 7, 9, 11], late())],
    ['delays that add up to more than a tenth of the run', each([3, 7, 11], late(700))],
    ['three seconds at the CPU limit', each([3, 7, 11], { tainted: [LATENESS.cpuLimit] })],
    ['a threshold that the late seconds break', each([3, 11], { ...late(), latencyMs: 1500, uncertaintyMs: 600 })],
    ['dropped packets', { 3: late(), 11: { tainted: [TAINT_CAUSES['socket-drops'].reason] } }],
    ['a worker that died', { 3: late(), 11: { tainted: [LOST_PART.worker] } }],
    ['a reason of a plug-in', { 3: late(), 11: { tainted: ['frames skipped'] } }],
    ['some missing load', { ...each([3, 4], late()), ...each(range(8, 13), { users: 8 }) }],
    ['an outage in the late last seconds', each(range(16, 20), { ...late(), failed: USERS })],
  ])('taints a run with %s', (_, seconds) => {
    const { exitCode, codes } = verdictOf(seconds);
    expect([exitCode, codes[0]]).toEqual([116, 'tainted']);
    expect(codes).not.toContain('briefly-late');
  });

  it.each<[string, number[], number]>([
    ['status-500', range(6, 10), 99],
    ['timeout', range(6, 10), 99],
    ['reset', range(6, 10), 116],
    ['status-500', [3, 4, 11, 12], 116],
  ])('with %s in the seconds %j, exits with %i', (cause, failing, exitCode) => {
    const failures = each(failing, { failed: 8, cause });
    const seconds = { ...failures, 3: { ...failures[3], ...late() }, 11: { ...failures[11], ...late() } };
    for (const thresholds of [[], [thresholdOf('http_req_failed: rate<1%')]]) {
      expect(verdictOf(seconds, { thresholds }).exitCode).toBe(exitCode);
      expect(verdictOf(seconds, { thresholds, isTaintStrict: true }).exitCode).toBe(116);
    }
  });

  it.each<[string, Second]>([
    ['is slow', { latencyMs: 1500, uncertaintyMs: 300 }],
    ['times out', { failed: 8, cause: 'timeout' }],
  ])('does not excuse a target that %s, unless the measurement includes its delay or load is missing', (_, second) => {
    const seconds = { ...each([3, 11], late()), ...each([1, 2, 5, 6, 7, 8, 9, 10], second) };
    expect(verdictOf(seconds)).toMatchObject({ exitCode: 99, codes: expect.arrayContaining(['briefly-late']) });
    const groups = [{ group: 'users', type: 'plug-in', sessionsDue: USERS, activePeakPlanned: USERS }];
    for (const changes of [{ isTaintStrict: true }, { groups }] as const) expect(verdictOf(seconds, changes).exitCode).toBe(116);
    expect(verdictOf({ ...seconds, ...each(range(12, 18), { users: 5 }) }).exitCode).toBe(116);
  });

  it('is not excused by nodes that were on time', () => {
    const seconds = each([1, 3, 5, 7, 9, 11], late());
    expect(verdictOf(seconds, {}, 3).codes[0]).toBe('tainted');
  });

  const secondsArbitrary = fc.dictionary(
    fc.nat(SECONDS - 1).map(String),
    fc.record({ latencyMs: fc.constantFrom(50, 900, 1500), failed: fc.constantFrom(0, 0, 3, USERS) }),
  );
  const lateArbitrary = fc.uniqueArray(fc.nat(SECONDS - 1), { minLength: 2, maxLength: 7 });

  it('never lets a run pass that would fail on time, and only turns a taint into the verdict on time', async () => {
    const property = fc.property(secondsArbitrary, lateArbitrary, (onTime: Seconds, lateSeconds) => {
      const seconds = { ...onTime, ...Object.fromEntries(lateSeconds.map((at) => [at, { ...late(), latencyMs: 300, ...onTime[at] }])) };
      const { verdict } = verdictOf(seconds);
      if (verdict === 'pass') expect(verdictOf(onTime).verdict).toBe('pass');
      const strict = verdictOf(seconds, { isTaintStrict: true }).verdict;
      if (verdict !== strict) expect([strict, verdict]).toEqual(['tainted', verdictOf(onTime).verdict]);
    });
    await fc.assert(property, cases(100, 68));
  });
});

describe('the cause of missing load', () => {
  const seconds = { [-2]: late(), ...each(range(5, 15), { users: 5 }) };
  const node: NodeFacts = {
    node: 'node-1',
    name: 'lab-2',
    role: 'load',
    state: 'finished',
    isCoordinator: false,
    labels: {},
    cores: 1,
    windowLast: SECONDS + 2,
  };

  it('is the node that was lost and came back', () => {
    const { reasons } = verdictOf(seconds, { nodes: [{ ...node, lostAtSwarmMs: T0_MS + 14_000 }] });
    expect(reasons).toMatchObject([
      { code: 'load-missing', cause: 'node-lost' },
      { code: 'node-returned', message: 'lab-2 stopped responding, was declared lost, and then came back' },
    ]);
  });

  it('is not what slowed the start of a node', () => {
    const { reasons } = verdictOf(seconds, { nodes: [node] });
    expect(reasons.map(({ code, cause }) => [code, cause])).toEqual([['load-missing', undefined]]);
  });
});
