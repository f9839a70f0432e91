// Tests swarm time synchronization. The sample with the shortest round trip is used, and half of that round trip bounds
// the error.

import { describe, expect, it } from 'vitest';
import { addClockSample, becomeTimeSource, hasSwarmTime } from '../../../node/core/clock.ts';
import { createClockState } from '../../../node/core/state.ts';

describe('the clock', () => {
  it('starts unsynchronized', () => {
    expect(createClockState()).toMatchObject({ offsetMs: 0, errorMs: Number.POSITIVE_INFINITY });
    expect(hasSwarmTime(createClockState())).toBe(false);
  });

  it('assumes a symmetric round trip, so the error is at most half of it', () => {
    for (const [outboundMs, returnMs] of [
      [5, 5],
      [1, 19],
      [19, 1],
    ] as const) {
      const clock = createClockState();
      const trueOffsetMs = 70_000;
      addClockSample(clock, 1, 1000, 1000 + outboundMs + returnMs, 1000 + outboundMs + trueOffsetMs);
      expect(clock.errorMs).toBe((outboundMs + returnMs) / 2);
      expect(Math.abs(clock.offsetMs - trueOffsetMs)).toBeLessThanOrEqual(clock.errorMs);
    }
  });

  it('prefers the smallest error bound: half the round trip plus 0.2 ms per second of age', () => {
    const clock = createClockState();
    addClockSample(clock, 1, 0, 2, 501);
    addClockSample(clock, 1, 998, 1002, 1000 + 520);
    expect(clock.offsetMs).toBe(500);
    expect(clock.errorMs).toBeCloseTo(1.2);
    // After ten seconds the first sample may be off by 3 ms, so a 4 ms round trip is better.
    addClockSample(clock, 1, 9998, 10_002, 10_000 + 520);
    expect(clock).toMatchObject({ offsetMs: 520, errorMs: 2 });
  });

  it('keeps a limited number of samples', () => {
    const clock = createClockState();
    for (let index = 0; index < 100; index++) addClockSample(clock, 1, index * 100, index * 100 + 50, index * 100 + 25);
    expect(clock.samples).toHaveLength(32);
  });

  it('ignores a response timestamped before its request', () => {
    const clock = createClockState();
    addClockSample(clock, 1, 100, 99, 0);
    expect(clock.samples).toEqual([]);
  });

  it('discards the samples of a previous coordinator', () => {
    const clock = createClockState();
    addClockSample(clock, 1, 0, 2, 501);
    addClockSample(clock, 2, 100, 150, 100 + 25 + 530);
    expect(clock).toMatchObject({ offsetMs: 530, errorMs: 25 });
  });

  it('keeps its offset when its node becomes coordinator, and is exact for the first coordinator', () => {
    const clock = createClockState();
    addClockSample(clock, 1, 0, 2, 501);
    becomeTimeSource(clock, 2);
    expect(clock).toMatchObject({ offsetMs: 500, samples: [] });
    const first = createClockState();
    becomeTimeSource(first, 1);
    expect(first).toMatchObject({ offsetMs: 0, errorMs: 0 });
  });
});
