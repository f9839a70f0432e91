// Property P4: for any number of stripes, nodes or scale commands, the shards together equal the plan, and running
// sessions keep their identity.

import { describe, expect, it } from 'vitest';
import { curveEndMs } from '../../node/plan/load-profile.ts';
import { expandShard, makePlan } from '../../node/plan/plan.ts';
import type { PlannedSession, ScaleCommand } from '../../node/plan/plan-types.ts';
import { plannedActive } from '../../node/plan/planned-load.ts';
import type { ValidGroup, ValidScenario } from '../../node/plan/scenario-types.ts';
import { cases, fc } from '../support/fast-check.ts';
import { anySegments, hundredths, scenarioOf } from '../support/scenarios.ts';

const churn: Pick<ValidGroup, 'stay' | 'pause'> = {
  stay: { distribution: 'exponential', meanMs: 3000, minMs: 0, maxMs: 20_000 },
  pause: { distribution: 'uniform', minMs: 100, maxMs: 2000 },
};

/** Generates groups with constant concurrency, churn or an arrival rate, over any load curve. */
const anyScenario: fc.Arbitrary<ValidScenario> = fc
  .record({
    segments: anySegments,
    mode: fc.constantFrom('whole', 'churn', 'even', 'poisson'),
    shardEndpoints: fc.integer({ min: 1, max: 40 }),
  })
  .map(({ segments, mode, shardEndpoints }) => {
    const isRate = mode === 'even' || mode === 'poisson';
    const load = {
      unit: isRate ? ('rate' as const) : ('endpoints' as const),
      arrivals: mode === 'poisson' ? ('poisson' as const) : ('even' as const),
      segments,
    };
    const sessions = mode === 'whole' ? {} : isRate ? { stay: churn.stay } : churn;
    return scenarioOf(
      { load, ...sessions, meetings: 'round-robin' },
      { shardEndpoints, meetings: { count: 7, provision: null, teardown: null } },
    );
  });

const anyScales = fc
  .array(
    fc.record({
      group: fc.constantFrom('*', 'viewers', 'others'),
      factor: hundredths(3),
      atMs: fc.integer({ min: 1, max: 60_000 }),
    }),
    { maxLength: 3 },
  )
  .map((commands): ScaleCommand[] => commands);

const sessionsOfScenario = (scenario: ValidScenario, scales: ScaleCommand[] = []): PlannedSession[] =>
  makePlan(scenario).shards.flatMap((shard) => [...expandShard(scenario, shard, scales)]);
const sorted = (sessions: PlannedSession[]): PlannedSession[] =>
  [...sessions].sort((a, b) => a.endpointIndex - b.endpointIndex || a.sessionIndex - b.sessionIndex);
const keyOf = ({ endpointIndex, sessionIndex }: PlannedSession): string => `${endpointIndex}.${sessionIndex}`;
/** Splitting a ramp changes the rounding in the last bit. */
const isSameTime = (oneMs: number, otherMs: number): boolean => Math.abs(oneMs - otherMs) < 5e-7;

describe('the union of all shards', () => {
  it('is the same for any shard size, scaled or not', async () => {
    await fc.assert(
      fc.property(anyScenario, anyScales, (scenario, scales) => {
        const unsharded = sorted(sessionsOfScenario({ ...scenario, shardEndpoints: 10_000 }, scales));
        expect(sorted(sessionsOfScenario(scenario, scales))).toEqual(unsharded);
        expect(new Set(unsharded.map(keyOf)).size).toBe(unsharded.length);
      }),
      cases(80),
    );
  });

  it('adds up to the totals of the plan', async () => {
    await fc.assert(
      fc.property(anyScenario, (scenario) => {
        const plan = makePlan(scenario);
        const sessions = sessionsOfScenario(scenario);
        expect(plan.shards.reduce((sum, shard) => sum + shard.count, 0)).toBe(sessions.length);
        expect(plan.endpointCount).toBe(sessions.length);
        expect(plan.durationMs).toBe(Math.max(0, ...sessions.map(({ stopMs }) => stopMs)));
        const peak = Math.max(
          0,
          ...sessions.map(({ startMs }) => sessions.filter((one) => one.startMs <= startMs && startMs < one.stopMs).length),
        );
        expect(plan.activeMax).toBe(peak);
        for (const shard of plan.shards) {
          const shardSessions = [...expandShard(scenario, shard)];
          expect(shardSessions.map(({ startMs }) => startMs)).toEqual(shardSessions.map(({ startMs }) => startMs).sort((a, b) => a - b));
          expect(shardSessions.length).toBe(shard.count);
          if (shardSessions.length > 0)
            expect([shard.startMs, shard.stopMs]).toEqual([
              shardSessions[0]!.startMs,
              Math.max(...shardSessions.map(({ stopMs }) => stopMs)),
            ]);
        }
      }),
      cases(50),
    );
  });

  it('matches plannedActive under any scale commands', async () => {
    await fc.assert(
      fc.property(anyScenario, anyScales, fc.double({ min: 0, max: 1.2, noNaN: true }), (scenario, scales, fraction) => {
        const atMs = fraction * curveEndMs(scenario.groups[0]!.load.segments) + 0.0137;
        const sessions = sessionsOfScenario(scenario, scales);
        // Both results are valid exactly at a change, so such times are excluded.
        fc.pre(sessions.every(({ startMs, stopMs }) => Math.abs(startMs - atMs) > 1e-3 && Math.abs(stopMs - atMs) > 1e-3));
        fc.pre(scales.every((command) => Math.abs(command.atMs - atMs) > 1e-3));
        const active = sessions.filter(({ startMs, stopMs }) => startMs <= atMs && atMs < stopMs).length;
        expect(plannedActive(scenario, 'viewers', atMs, scales)).toBe(active);
      }),
      cases(200),
    );
  });
});

describe('a scale command', () => {
  it('affects earlier sessions only by changing when the running ones end', async () => {
    await fc.assert(
      fc.property(
        anyScenario,
        fc.double({ min: 0, max: 4, noNaN: true }),
        fc.integer({ min: 1, max: 40_000 }),
        (scenario, factor, atMs) => {
          const before = sessionsOfScenario(scenario).filter(({ startMs }) => startMs < atMs - 1e-3);
          const after = new Map(sessionsOfScenario(scenario, [{ group: '*', factor, atMs }]).map((session) => [keyOf(session), session]));
          const changed = before.filter((session) => {
            const same = after.get(keyOf(session));
            if (same === undefined || same.meetingIndex !== session.meetingIndex) return true;
            const hasEnded = session.stopMs < atMs - 1e-3;
            return !isSameTime(same.startMs, session.startMs) || (hasEnded && !isSameTime(same.stopMs, session.stopMs));
          });
          expect(changed).toEqual([]);
        },
      ),
      cases(200),
    );
  });

  it('that shrinks a concurrent group stops the highest slots immediately', () => {
    const scenario = scenarioOf({
      load: { unit: 'endpoints', arrivals: 'even', segments: [{ fromMs: 0, toMs: 10_000, fromLevel: 10, toLevel: 10 }] },
    });
    const stops = sorted(sessionsOfScenario(scenario, [{ group: 'viewers', factor: 0.4, atMs: 3000 }])).map(({ stopMs }) => stopMs);
    expect(stops).toEqual([...Array(4).fill(10_000), ...Array(6).fill(3000)]);
  });
});
