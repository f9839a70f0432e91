// Property tests for load shapes. For any curve, the number of active endpoints follows the curve exactly, and scaling
// multiplies it.

import assert from 'node:assert/strict';
import { describe, expect, it } from 'vitest';
import { cumulativeTotal, evenPoints, forEachArrival } from '../../node/plan/arrivals.ts';
import { forEachSession } from '../../node/plan/endpoint-sessions.ts';
import { curveEndMs, levelAt, scaledSegments, wantedSlots } from '../../node/plan/load-profile.ts';
import { cases, fc } from '../support/fast-check.ts';
import { anySegments, hundredths, scenarioOf } from '../support/scenarios.ts';

/** Counts the sessions that are active at `atMs`. The start is inclusive and the stop is exclusive. */
function activeAt(sessions: readonly { startMs: number; stopMs: number }[], atMs: number): number {
  return sessions.filter(({ startMs, stopMs }) => startMs <= atMs && atMs < stopMs).length;
}

describe('concurrent endpoints', () => {
  it('follow the curve exactly at any time between two changes', async () => {
    await fc.assert(
      fc.property(anySegments, fc.double({ min: 0, max: 1, noNaN: true }), (segments, fraction) => {
        const scenario = scenarioOf({ load: { unit: 'endpoints', arrivals: 'even', segments } });
        const sessions: { slot: number; startMs: number; stopMs: number }[] = [];
        forEachSession(scenario, scenario.groups[0]!, [], { stripe: 0, stripes: 1 }, (slot, _sessionIndex, startMs, stopMs) =>
          sessions.push({ slot, startMs, stopMs }),
        );
        // The midpoint of two adjacent changes is never a change itself.
        const changes = [...new Set([0, curveEndMs(segments), ...sessions.flatMap(({ startMs, stopMs }) => [startMs, stopMs])])].sort(
          (a, b) => a - b,
        );
        const at = Math.min(changes.length - 2, Math.floor(fraction * (changes.length - 1)));
        fc.pre(at >= 0 && changes[at + 1]! - changes[at]! > 1e-3);
        const atMs = (changes[at]! + changes[at + 1]!) / 2;
        expect(activeAt(sessions, atMs)).toBe(wantedSlots(levelAt(segments, atMs)));
        const slots = sessions.filter(({ startMs, stopMs }) => startMs <= atMs && atMs < stopMs).map(({ slot }) => slot);
        expect(slots.sort((a, b) => a - b)).toEqual(slots.map((_, index) => index));
      }),
      cases(300),
    );
  });

  it('have non-overlapping, consecutively numbered sessions in each slot', async () => {
    await fc.assert(
      fc.property(anySegments, fc.integer({ min: 200, max: 4000 }), fc.integer({ min: 0, max: 3000 }), (segments, stayMs, pauseMs) => {
        const scenario = scenarioOf({
          load: { unit: 'endpoints', arrivals: 'even', segments },
          stay: { distribution: 'exponential', meanMs: stayMs, minMs: 0, maxMs: stayMs * 5 },
          pause: { distribution: 'uniform', minMs: 0, maxMs: pauseMs },
        });
        const last = new Map<number, { life: number; stopMs: number }>();
        forEachSession(scenario, scenario.groups[0]!, [], { stripe: 0, stripes: 1 }, (slot, sessionIndex, startMs, stopMs) => {
          const previous = last.get(slot);
          // `expect` would cost far more than the code under test.
          assert.equal(sessionIndex, (previous?.life ?? -1) + 1);
          assert(startMs >= (previous?.stopMs ?? 0), 'a session overlaps the previous one');
          assert(stopMs > startMs, 'a session has no duration');
          assert(stopMs <= curveEndMs(segments), 'a session ends after the curve');
          last.set(slot, { life: sessionIndex, stopMs });
        });
      }),
      cases(60),
    );
  });
});

describe('arrivals', () => {
  it('equal the integral of the rate and occur in order within the curve', async () => {
    await fc.assert(
      fc.property(anySegments, (segments) => {
        let count = 0;
        let last = 0;
        forEachArrival(segments, evenPoints, (index, startMs) => {
          assert.equal(index, count);
          assert(startMs >= last - 1e-6, 'an arrival precedes the previous one');
          last = startMs;
          count += 1;
        });
        expect(last).toBeLessThanOrEqual(curveEndMs(segments) + 1e-6);
        expect(Math.abs(count - cumulativeTotal(segments))).toBeLessThanOrEqual(1);
      }),
    );
  });
});

describe('scaling', () => {
  it('multiplies the level by the most recent factor', async () => {
    const command = fc.record({
      group: fc.constant('*'),
      factor: hundredths(5),
      atMs: fc.integer({ min: 0, max: 60_000 }),
    });
    await fc.assert(
      fc.property(
        anySegments,
        fc.array(command, { maxLength: 4 }),
        fc.double({ min: 0, max: 1, noNaN: true }),
        (segments, unsorted, fraction) => {
          const commands = [...unsorted].sort((a, b) => a.atMs - b.atMs);
          const atMs = fraction * curveEndMs(segments);
          const factor = commands.filter((one) => one.atMs <= atMs).at(-1)?.factor ?? 1;
          expect(levelAt(scaledSegments(segments, commands), atMs)).toBeCloseTo(levelAt(segments, atMs) * factor, 6);
          expect(curveEndMs(scaledSegments(segments, commands))).toBe(curveEndMs(segments));
        },
      ),
    );
  });
});
