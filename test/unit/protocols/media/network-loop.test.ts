// Tests when the network loop sleeps, polls and watches, on a manual clock.

import { describe, expect, it, onTestFinished } from 'vitest';
import { NetworkLoop } from '../../../../node/protocols/media/network-loop.ts';

function setUp() {
  const groupOf = (delayMs: number) => ({
    delayMs,
    passPackets: 0,
    isWatching: false,
    watch(isWatching: boolean) {
      this.isWatching = isWatching;
    },
  });
  const [signaling, media] = [groupOf(1), groupOf(4)];
  const state = { nowMs: 0, timerMs: Number.POSITIVE_INFINITY, taskMs: Number.POSITIVE_INFINITY };
  const loop = new NetworkLoop({ nowMs: () => state.nowMs, work: () => false, groups: [signaling, media] });
  loop.setTimer({
    start(waitMs) {
      state.timerMs = state.nowMs + waitMs;
    },
    stop() {
      state.timerMs = Number.POSITIVE_INFINITY;
    },
  });
  loop.setOpen(1);
  onTestFinished(loop.addTask(() => state.taskMs));
  /** Runs a pass that receives the given packets. Returns the time of the next one and the groups that are watched. */
  const pass = (atMs: number, signalingPackets: number, mediaPackets: number, taskMs = Number.POSITIVE_INFINITY) => {
    Object.assign(state, { nowMs: atMs, taskMs });
    signaling.passPackets = signalingPackets;
    media.passPackets = mediaPackets;
    if (atMs >= state.timerMs) loop.onTimer();
    else loop.runPass();
    return [state.timerMs, signaling.isWatching, media.isWatching];
  };
  const expectBurst = (atMs: number) => {
    state.nowMs = atMs;
    loop.expectBurst(signaling);
    return [state.timerMs, signaling.isWatching, media.isWatching];
  };
  return Object.assign(pass, { expectBurst });
}

describe('network loop', () => {
  it('sleeps between rare packets', () => {
    const pass = setUp();
    pass(0, 1, 1);
    expect(pass(20, 1, 1)).toEqual([Number.POSITIVE_INFINITY, true, true]);
  });

  it('polls frequent media until it stops, while signaling still wakes it', () => {
    const pass = setUp();
    pass(0, 0, 1);
    expect(pass(2, 0, 1)).toEqual([6, true, false]);
    expect(pass(6, 0, 1)).toEqual([10, true, false]);
    expect(pass(10, 0, 0)).toEqual([Number.POSITIVE_INFINITY, true, true]);
  });

  it('polls frequent signaling every millisecond, or every two when it is busy', () => {
    const pass = setUp();
    pass(0, 1, 0);
    expect(pass(0.5, 1, 0)).toEqual([1.5, false, true]);
    expect(pass(1.5, 32, 0)).toEqual([3.5, false, true]);
    expect(pass(3.5, 0, 0)).toEqual([Number.POSITIVE_INFINITY, true, true]);
  });

  it('reads an expected burst within the delay, however often it is announced, and then sleeps again', () => {
    const pass = setUp();
    pass(0, 0, 0);
    expect(pass.expectBurst(10)).toEqual([11, false, true]);
    expect(pass.expectBurst(10.5)).toEqual([11, false, true]);
    expect(pass(11, 0, 0, 20)).toEqual([20, true, true]);
    expect(pass.expectBurst(19.5)).toEqual([20, false, true]);
  });

  it('sleeps right after it has read an expected burst, and polls again if packets keep arriving', () => {
    const pass = setUp();
    pass(0, 0, 0);
    pass.expectBurst(10);
    expect(pass(11, 20, 0)).toEqual([Number.POSITIVE_INFINITY, true, true]);
    expect(pass(11.5, 1, 0)).toEqual([12.5, false, true]);
  });

  it('reads with a task that is due earlier or at most a millisecond later', () => {
    const pass = setUp();
    pass(0, 0, 1);
    expect(pass(1, 0, 1, 2)[0]).toBe(2);
    expect(pass(2, 0, 1, 7)[0]).toBe(7);
    expect(pass(7, 0, 1, 13)[0]).toBe(11);
  });

  it('fires its timer at most once per millisecond', () => {
    const pass = setUp();
    pass(0, 0, 0, 5);
    expect(pass(5, 0, 0, 5.25)[0]).toBe(6);
  });
});
