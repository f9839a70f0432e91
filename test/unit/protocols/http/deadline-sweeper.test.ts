import { afterEach, expect, it, vi } from 'vitest';
import type { Clock } from '../../../../node/base/clock.ts';
import { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { createDeadlineSweeper } from '../../../../node/protocols/http/transport/deadline-sweeper.ts';

afterEach(() => vi.useRealTimers());

it('times out every overdue exchange in one sweep, whichever others have ended before', () => {
  vi.useFakeTimers({ now: 0 });
  const clock = { nowMs: () => vi.getMockedSystemTime()?.getTime() } as Clock;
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
