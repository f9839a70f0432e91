// Tests the timer wheel of the protocol stacks, and the map in which it keeps its ticks.

import { describe, expect, it } from 'vitest';
import { TimerWheel, type TimerWheelItem } from '../../../node/base/timer-wheel.ts';
import { TransientMap } from '../../../node/base/transient-map.ts';
import { createSipHarness } from '../../support/sip/sipstack-harness.ts';

const NEVER = Number.POSITIVE_INFINITY;
const newItem = (name: string): TimerWheelItem & { name: string } => ({ name, dueMs: NEVER, slot: null });

describe('TimerWheel', () => {
  it('fires each item once at its last deadline, and wakes up for no other tick', () => {
    const { clock } = createSipHarness();
    const log: string[] = [];
    const at: typeof clock.at = (atMs, callback) =>
      clock.at(atMs, () => {
        log.push(`tick ${atMs}`);
        callback();
      });
    const wheel = new TimerWheel<ReturnType<typeof newItem>>({ ...clock, at }, ({ name }) => void log.push(name));
    const deadlines = { stays: [20], returns: [19, 90, 18], later: [50, 71], earlier: [60, 3], canceled: [40, NEVER] };
    for (const [name, duesMs] of Object.entries(deadlines)) {
      const item = newItem(name);
      for (const dueMs of duesMs) wheel.schedule(item, dueMs);
    }
    clock.runTo(100);
    expect(log).toEqual(['tick 5', 'earlier', 'tick 20', 'stays', 'returns', 'tick 75', 'later']);
  });

  it('lets a callback cancel another item of its tick and schedule itself for that tick again', () => {
    const { clock } = createSipHarness();
    const [first, second] = [newItem('first'), newItem('second')];
    const fired: string[] = [];
    const wheel: TimerWheel<typeof first> = new TimerWheel(clock, ({ name }) => {
      if (fired.push(name) > 1) return;
      wheel.schedule(first, 10);
      wheel.schedule(second, NEVER);
    });
    for (const item of [first, second]) wheel.schedule(item, 10);
    clock.runTo(100);
    expect(fired).toEqual(['first', 'first']);
  });
});

describe('TransientMap', () => {
  it('keeps its entries and their order through many deletions', () => {
    const map = new TransientMap<number, number>();
    for (let key = 0; key < 5_000; key++) {
      map.set(key, -key);
      if (key % 2_000 !== 1) map.delete(key);
    }
    expect([[...map.values()], map.size, map.get(2_001), map.get(2)]).toEqual([[-1, -2_001, -4_001], 3, -2_001, undefined]);
  });
});
