// Tests the pool of HTTP/1.1 connections with a target that never completes a connection.

import { expect, it } from 'vitest';
import { Http1Pool } from '../../../../node/protocols/http/transport/http1-pool.ts';

it('frees only the clients that are connecting for an abandoned request', () => {
  let dials = 0;
  const sockets = { link: {}, countQueued() {}, dial: () => dials++ } as never;
  const pool = new Http1Pool({ origin: 'https://a', sockets, nowMs: () => 0, keepAlive: true, throttle: null }, 2);
  const exchanges = [{ isAbandoned: false }, { isAbandoned: false }, { isAbandoned: false }, { isAbandoned: false }];
  for (const exchange of exchanges) pool.dispatch({ method: 'GET', path: '/', headers: [] } as never, exchange as never);
  Object.assign(exchanges[0] ?? {}, { isAbandoned: true });
  expect(dials).toBe(2);
  pool.discardAbandoned();
  expect(dials).toBe(3);
});
