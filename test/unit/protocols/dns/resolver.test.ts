// Tests the resolver's cache, rotation and failover with a mock name server and a manual clock.

import { expect, it } from 'vitest';
import { ATTEMPT_MS_MIN, RETRY_MS } from '../../../../node/protocols/dns/address-rotation.ts';
import { Failover } from '../../../../node/protocols/dns/failover.ts';
import { NEGATIVE_CACHE_MS, REFRESH_MS, Resolver, WAIT_MS_MAX } from '../../../../node/protocols/dns/resolver.ts';
import { LookupError, systemLookup } from '../../../../node/protocols/dns/system-lookup.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const [A, B, C] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const;

/** The name server responds with addresses or an error code. */
function createFixture(answer: string[] | string, delayMs = 20) {
  const clock = new ManualClock(0);
  const server = { answer, delayMs, queries: 0 };
  const resolver = new Resolver({
    clock,
    seed: 0,
    inBackground: (ms, callback) => void clock.at(clock.nowMs() + ms, callback),
    async lookup(name) {
      server.queries++;
      await clock.until(clock.nowMs() + server.delayMs);
      if (typeof server.answer === 'string') throw new LookupError(name, server.answer);
      return server.answer;
    },
  });
  const resolve = (): string[] => {
    const results: string[] = [];
    resolver.resolve('shop', (result) => results.push(result instanceof LookupError ? result.message : result.join()));
    return results;
  };
  const connect = (current?: string): Failover => new Failover(resolver, 'shop', 80, server.answer as string[], current);
  const firstChoices = (count: number): string[] => Array.from({ length: count }, () => connect().address);
  return { clock, server, resolver, resolve, connect, firstChoices };
}

it('shares one lookup, and knows how long each caller waited for it', async () => {
  const { clock, server, resolver, resolve } = createFixture([A]);
  const results = [resolve(), resolve()];
  await clock.advance(100);
  expect([results, resolve(), server.queries]).toEqual([[[A], [A]], [A], 1]);
  expect([0, 15, 50].map((sinceMs) => resolver.waitedMs('shop', sinceMs))).toEqual([20, 5, 0]);
});

it.each([
  ['follows a changed address', [B], B],
  ['keeps the address while the name server fails', 'EAI_AGAIN', A],
  ['notices that the name is gone', 'ENOTFOUND', 'cannot resolve shop: no such name'],
])('%s without making a caller wait', async (_, answer, expected) => {
  const { clock, server, resolve } = createFixture([A]);
  resolve();
  await clock.advance(REFRESH_MS + 10);
  server.answer = answer;
  expect(resolve()).toEqual([A]);
  await clock.advance(10);
  expect(resolve()).toEqual([expected]);
});

it('caches a failure briefly', async () => {
  const { clock, server, resolve } = createFixture('ENOTFOUND');
  resolve();
  await clock.advance(NEGATIVE_CACHE_MS);
  server.answer = [A];
  expect(resolve()).toEqual(['cannot resolve shop: no such name']);
  await clock.advance(20);
  const later = resolve();
  await clock.advance(20);
  expect([later, server.queries]).toEqual([[A], 2]);
});

it('names a name server that hangs, and sends it no further lookups', async () => {
  const { clock, server, resolver, resolve } = createFixture([A], 10 * WAIT_MS_MAX);
  const results = resolve();
  expect(resolver.pendingError('shop')?.code).toBe('EAI_AGAIN');
  await clock.advance(2 * WAIT_MS_MAX);
  resolve();
  expect([results, server.queries]).toEqual([['cannot resolve shop: the name server is not responding'], 1]);
});

it.each([
  [true, 11],
  [false, 3],
])('refreshes an unused name only if it was prefetched: %s', async (isPrefetched, queries) => {
  const { clock, server, resolver, resolve } = createFixture([A]);
  if (isPrefetched) void resolver.prefetch(['shop', B], 1000);
  else resolve();
  await clock.advance(10 * REFRESH_MS);
  expect(server.queries).toBe(queries);
});

it('reports the failed lookups of a prefetched name only once the load uses it', async () => {
  const { clock, resolver, resolve } = createFixture('ENOTFOUND');
  const codes: unknown[] = [];
  resolver.observer = { onLookup: (_durationMs, error) => codes.push(error?.code), onFailover: () => {} };
  void resolver.prefetch(['shop'], 1000);
  await clock.advance(2.5 * REFRESH_MS);
  expect(codes).toEqual([]);
  resolve();
  await clock.advance(100);
  expect(codes).toEqual(['ENOTFOUND']);
});

it('rotates over the preferred family, unless a client already has an address', () => {
  const { connect, firstChoices } = createFixture([B, A, '::1', C]);
  const [before, kept, after] = [firstChoices(2), connect(A).address, firstChoices(4)];
  expect([[...before, ...after].sort(), kept]).toEqual([[A, A, B, B, C, C], A]);
});

it('also spreads every second connection', () => {
  const sockets = createFixture([A, B])
    .firstChoices(40)
    .filter((_, index) => index % 2 === 1);
  expect(new Set(sockets).size).toBe(2);
});

it.each(['refused', 'silent'] as const)('skips a %s address until one connection finds that it works again', async (failure) => {
  const { clock, connect, firstChoices } = createFixture([A, B, C]);
  connect(A).advance(failure);
  expect(firstChoices(4).sort()).toEqual([B, B, C, C]);
  await clock.advance(RETRY_MS[failure]);
  const retry = connect();
  expect([retry.address, firstChoices(4).includes(A)]).toEqual([A, false]);
  retry.succeed();
  expect(firstChoices(3).sort()).toEqual([A, B, C]);
});

it('does not give up on a slow address in favor of one that refuses', () => {
  const { connect } = createFixture([A, '2001:db8::1']);
  const first = connect();
  expect([first.advance('silent'), first.advance('refused'), first.address]).toEqual([true, true, A]);
  first.succeed();
  const second = connect();
  expect([second.address, second.deadlineMs]).toEqual([A, Infinity]);
});

it('gives a distant target more time, and keeps using all its addresses', async () => {
  const { clock, connect, firstChoices } = createFixture([A, B]);
  const first = connect(A);
  expect(first.deadlineMs).toBe(ATTEMPT_MS_MIN);
  first.advance('silent');
  await clock.advance(300);
  first.succeed();
  expect([firstChoices(2).sort(), connect().deadlineMs]).toEqual([[A, B], 300 + 900]);
});

it('reads /etc/hosts through the system resolver', async () => {
  expect(await systemLookup('localhost')).toContain('127.0.0.1');
});

it('falls back to the other family of localhost only after a refusal', () => {
  const attempt = createFixture(['::1', '127.0.0.1']).connect();
  expect([attempt.deadlineMs, attempt.advance('refused'), attempt.address]).toEqual([Infinity, true, '127.0.0.1']);
});

it('reports a lookup that hangs once, without waiting for its end', async () => {
  const { clock, resolver, resolve } = createFixture('EAI_AGAIN', 2.5 * REFRESH_MS);
  const reports: unknown[] = [];
  resolver.observer = { onLookup: (durationMs, error) => reports.push([durationMs, error?.code]), onFailover() {} };
  resolve();
  await clock.advance(3 * REFRESH_MS);
  expect(reports).toEqual([[REFRESH_MS, 'EAI_AGAIN']]);
});
