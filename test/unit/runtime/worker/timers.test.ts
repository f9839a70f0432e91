// Tests the worker's timers against a simple model. For any sequence of set and cancel calls, entries fire in due order
// and never early, and canceled entries never fire.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createTimers, type Timers } from '../../../../node/runtime/worker/timers.ts';
import { cases, fc } from '../../../support/fast-check.ts';

const fakeNowMs = (): number => Number(vi.getMockedSystemTime());
let latenessMs: number[] = [];
let faults: unknown[] = [];
beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  latenessMs = [];
  faults = [];
});
afterEach(() => {
  vi.useRealTimers();
});

const newTimers = (): Timers =>
  createTimers({ nowMs: () => fakeNowMs(), onFired: (ms) => latenessMs.push(ms), onError: (error) => faults.push(error) });

it('fires in due order, and in insertion order for equal times', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ atMs: fc.integer({ min: 0, max: 200 }), cancel: fc.boolean() }), { maxLength: 200 }),
      async (specs) => {
        vi.setSystemTime(0);
        const timers = newTimers();
        const fired: number[] = [];
        const entries = specs.map(({ atMs }, index) => timers.at(atMs, () => fired.push(index)));
        for (const [index, { cancel }] of specs.entries()) if (cancel) timers.cancel(entries[index] as (typeof entries)[0]);
        expect(timers.waiting()).toBe(specs.filter(({ cancel }) => !cancel).length);
        await vi.advanceTimersByTimeAsync(300);
        const active = specs.map((each, index) => ({ ...each, index })).filter(({ cancel }) => !cancel);
        expect(fired).toEqual(active.sort((one, other) => one.atMs - other.atMs || one.index - other.index).map(({ index }) => index));
        expect(timers.waiting()).toBe(0);
        timers.close();
      },
    ),
    cases(50),
  );
  expect(Math.min(...latenessMs)).toBeGreaterThanOrEqual(0);
});

it('continues after a callback that throws, and after thousands of canceled entries', async () => {
  const timers = newTimers();
  const fired: string[] = [];
  timers.at(10, () => {
    throw new Error('bug');
  });
  timers.at(20, () => fired.push('after'));
  for (let index = 0; index < 5000; index++) timers.cancel(timers.at(15, () => fired.push('cancelled')));
  expect(timers.waiting()).toBe(2);
  await vi.advanceTimersByTimeAsync(30);
  expect(fired).toEqual(['after']);
  expect(faults).toHaveLength(1);
});

it('wakes only the waiters of the aborted signal', async () => {
  const timers = newTimers();
  const one = new AbortController();
  const other = new AbortController();
  const ends: string[] = [];
  timers.until(1000, one.signal).then((outcome) => ends.push(`one ${outcome}`));
  timers.until(1500, one.signal).then((outcome) => ends.push(`one again ${outcome}`));
  timers.until(1000, other.signal).then((outcome) => ends.push(`other ${outcome}`));
  await vi.advanceTimersByTimeAsync(500);
  one.abort('leave');
  await vi.advanceTimersByTimeAsync(0);
  expect(ends).toEqual(['one aborted', 'one again aborted']);
  expect(await timers.until(2000, one.signal)).toBe('aborted');
  await vi.advanceTimersByTimeAsync(1000);
  expect(ends).toEqual(['one aborted', 'one again aborted', 'other due']);
  expect(await timers.until(0)).toBe('due');
});

it('aborts the remaining waits of a signal after one of them was due', async () => {
  const timers = newTimers();
  const controller = new AbortController();
  const waits = [2000, 100, 3000].map((atMs) => timers.until(atMs, controller.signal));
  await vi.advanceTimersByTimeAsync(500);
  controller.abort('leave');
  expect(await Promise.all(waits)).toEqual(['aborted', 'due', 'aborted']);
  expect(timers.waiting()).toBe(0);
});

it('sets new entries from within a callback without firing them early', async () => {
  const timers = newTimers();
  const at: number[] = [];
  const tick = (): void => {
    at.push(fakeNowMs());
    if (at.length < 5) timers.at(fakeNowMs() + 100, tick);
  };
  timers.at(50, tick);
  await vi.advanceTimersByTimeAsync(1000);
  expect(at).toEqual([50, 150, 250, 350, 450]);
});
