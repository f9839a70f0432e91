import { afterEach, expect, it, vi } from 'vitest';
import type { Clock } from '../../../../node/base/clock.ts';
import { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { createDeadlineSweeper } from '../../../../node/protocols/http/transport/deadline-sweeper.ts';

afterEach(() => vi.useRealTimers());

it('times out every overdue exchange in one sweep, whichever others have ended before', () => {
  vi.useFakeTimers({ now: 0 });
  const clock = { nowMs: () => vi.getMockedSystemTime()?.getTime(), at: (_, callback) => callback() } as Clock;
  const sweeper = createDeadlineSweeper(clock);
  const request = { origin: 'http://target', path: '/', method: 'GET', headers: [], body: undefined };
  const exchanges = [10, 10, 10, 1000, 10, 10].map((deadlineMs) => {
    const exchange = new HttpExchange(clock, { onExchangeEnd: sweeper.remove });
    sweeper.add(exchange);
    exchange.start({ dispatch() {} }, request, [], { nowMs: 0, dueMs: 0, deadlineMs, redirects: 0, body: 'count', memory: null });
    return exchange;
  });
  exchanges[1]?.end();
  exchanges[4]?.end();
  vi.advanceTimersByTime(1000);
  expect(exchanges.map(({ ended, endMs }) => `${ended} ${endMs}`)).toEqual([
    'timeout 50',
    'answered 0',
    'timeout 50',
    'timeout 1000',
    'answered 0',
    'timeout 50',
  ]);
  sweeper.close();
});

it('stops its timer during a long pause, and still times out the next exchange', () => {
  vi.useFakeTimers({ now: 0 });
  const clock = { nowMs: () => vi.getMockedSystemTime()?.getTime(), at: (_, callback) => callback() } as Clock;
  const sweeper = createDeadlineSweeper(clock);
  const request = { origin: 'http://target', path: '/', method: 'GET', headers: [], body: undefined };
  for (const nowMs of [0, 5000]) {
    const exchange = new HttpExchange(clock, { onExchangeEnd: sweeper.remove });
    sweeper.add(exchange);
    exchange.start({ dispatch() {} }, request, [], {
      nowMs,
      dueMs: nowMs,
      deadlineMs: nowMs + 100,
      redirects: 0,
      body: 'count',
      memory: null,
    });
    vi.advanceTimersByTime(5000);
    expect([exchange.ended, exchange.endMs, vi.getTimerCount()]).toEqual(['timeout', nowMs + 100, 0]);
  }
});

it.each([
  { when: 'its timeout passes within the grace period', leaveByMs: 900, ended: 'timeout' },
  { when: 'its timeout and the grace period end together', leaveByMs: 510, ended: 'timeout' },
  { when: 'the grace period ends first', leaveByMs: 400, ended: 'interrupted' },
  { when: 'it is canceled between its timeout and the next sweep', action: 'abandon', ended: 'timeout' },
  { when: 'its response arrives between its timeout and the next sweep', action: 'end', ended: 'timeout' },
  { when: 'it is a stream that has outlasted its session', leaveByMs: 900, isStreaming: true, ended: 'interrupted' },
  { when: 'it is a stream whose session continues', isStreaming: true, ended: 'timeout' },
] as const)(
  'ends an exchange once, as $ended, if $when',
  ({ leaveByMs = Number.POSITIVE_INFINITY, isStreaming = false, action, ended }) => {
    vi.useFakeTimers({ now: 0 });
    const clock = { nowMs: () => vi.getMockedSystemTime()?.getTime(), at: (_, callback) => callback() } as Clock;
    const sweeper = createDeadlineSweeper(clock);
    const outcomes: string[] = [];
    const exchange = new HttpExchange(clock, { onExchangeEnd: (each) => outcomes.push(each.ended), isStreaming: () => isStreaming });
    const request = { origin: 'http://target', path: '/', method: 'GET', headers: [], body: undefined };
    sweeper.add(exchange);
    exchange.start({ dispatch() {} }, request, [], { nowMs: 0, dueMs: 0, deadlineMs: 510, redirects: 0, body: 'count', memory: null });
    exchange.leaveByMs = leaveByMs;
    vi.advanceTimersByTime(520);
    if (action !== undefined) exchange[action]();
    vi.advanceTimersByTime(1000);
    expect(outcomes).toEqual([ended]);
    sweeper.close();
  },
);
