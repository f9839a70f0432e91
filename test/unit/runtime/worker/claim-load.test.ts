import { queryObjects } from 'node:v8';
import { afterEach, expect, it, vi } from 'vitest';
import type { PlannedSession, Shard } from '../../../../node/plan/plan-types.ts';
import { type ClaimInit, ClaimLoad } from '../../../../node/runtime/worker/claim-load.ts';
import type { RunningSession } from '../../../../node/runtime/worker/endpoint-session.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';

const SESSIONS = 1000;

/** A class, so that its instances on the heap can be counted. */
class Session implements PlannedSession {
  readonly groupIndex = 0;
  readonly endpointIndex = 0;
  readonly meetingIndex = -1;
  readonly dataRow = -1;
  readonly sessionIndex: number;
  readonly startMs: number;
  readonly stopMs: number;

  constructor(sessionIndex: number) {
    this.sessionIndex = sessionIndex;
    this.startMs = sessionIndex * 1000;
    this.stopMs = this.startMs + 1000;
  }
}

afterEach(() => vi.useRealTimers());

function beginClaim(changes: Partial<ClaimInit> = {}) {
  vi.useFakeTimers();
  let nowMs = changes.fromMs ?? 0;
  const advance = (ms: number): void => {
    nowMs += ms;
    vi.advanceTimersByTime(ms);
  };
  const timers = createTimers({ nowMs: () => nowMs, onFired: () => {}, onError: (error) => expect.unreachable(String(error)) });
  const started: number[] = [];
  const load = new ClaimLoad({
    id: '0.1',
    shard: { needsMeetings: false, stopMs: SESSIONS * 1000 } as Shard,
    sessions: Array.from({ length: SESSIONS }, (_, index) => new Session(index)),
    isReduced: false,
    t0Ms: 0,
    fromMs: 0,
    hasEnded: () => false,
    postponed: new Set(),
    catchUp: new Map(),
    onSessionEnd: () => {},
    onExpired: () => {},
    timers,
    takeRestart: () => 0,
    sliceDelayMs: () => 0,
    isMeetingKnown: () => true,
    start({ sessionIndex }) {
      started.push(sessionIndex);
      return {} as RunningSession;
    },
    gracefulStopMs: 0,
    onEnd: () => {},
    ...changes,
  });
  load.begin();
  return { load, started, advance };
}

it('a claim releases its past sessions, and still starts and counts each one once', () => {
  const { load, started, advance } = beginClaim();
  for (let second = 0; second < 900; second++) {
    expect(load.owned(second * 1000)).toBe(1);
    advance(1000);
  }
  expect(queryObjects(Session, { format: 'count' })).toBeLessThan(110);
  for (let second = 900; second < SESSIONS; second++) advance(1000);
  expect(load.owned(SESSIONS * 1000)).toBe(0);
  expect(started).toEqual(Array.from({ length: SESSIONS }, (_, index) => index));
});

it('a claim catches up at the given times, until the operator reduces the load', () => {
  const sessions = [0, 1, 2].map((index) => new Session(index));
  const catchUp = new Map(sessions.map((session) => [session, 10_000 + 4 * session.startMs]));
  const onExpired = vi.fn();
  const { load, started, advance } = beginClaim({ sessions, fromMs: 10_000, postponed: new Set(sessions), catchUp, onExpired });
  advance(100);
  expect(started).toEqual([0]);
  advance(4000);
  expect(started).toEqual([0, 1]);
  load.replan(sessions, true);
  advance(4000);
  expect([started, onExpired.mock.calls.length]).toEqual([[0, 1], 1]);
});
