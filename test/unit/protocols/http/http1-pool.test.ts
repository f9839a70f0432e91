// Tests the pool of HTTP/1.1 connections with a target that never completes a connection.

import { expect, it, onTestFinished, vi } from 'vitest';
import { resolverOf } from '../../../../node/protocols/dns/resolver.ts';
import { Http1Pool } from '../../../../node/protocols/http/transport/http1-pool.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('frees only the clients that are connecting for an abandoned request', () => {
  const clock = new ManualClock(0);
  const dial = vi.spyOn(resolverOf(clock), 'resolve').mockReturnValue();
  const sockets = { init: { clock }, countQueued() {} } as never;
  const pool = new Http1Pool({ origin: 'http://a', sockets, link: { proxy: null } as never, keepAlive: true, throttle: null }, 2);
  onTestFinished(() => pool.destroy());
  const exchanges = Array.from({ length: 4 }, () => ({ isAbandoned: false, endWait() {} }));
  for (const exchange of exchanges) pool.dispatch({ method: 'GET', path: '/', headers: [] } as never, exchange as never);
  Object.assign(exchanges[0] ?? {}, { isAbandoned: true });
  expect(dial).toHaveBeenCalledTimes(2);
  pool.discardAbandoned();
  expect(dial).toHaveBeenCalledTimes(3);
});
