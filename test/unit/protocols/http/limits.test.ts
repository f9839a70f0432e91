// Tests both sides of the limits and guards in the HTTP client's cookies, URLs, exchanges and bodies.

import { describe, expect, it, vi } from 'vitest';
import { requestHead } from '../../../../node/protocols/http/codec/http1.ts';
import { createCookieJar } from '../../../../node/protocols/http/cookies.ts';
import { type ExchangeOptions, HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { bodyBytes } from '../../../../node/protocols/http/request-body.ts';
import { retryAfterMs } from '../../../../node/protocols/http/retry-after.ts';
import { addressOf } from '../../../../node/protocols/http/transport/connection-route.ts';
import { splitUrl, withUrlCredentials } from '../../../../node/protocols/http/url.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it.each([
  ['http://a.test/', ['s=1'], 'http://www.a.test/', undefined],
  ['http://a.test/', ['s=1; Domain=A.test'], 'http://www.a.test/', 's=1'],
  ['http://a.test/', ['s=1; Domain=a.test'], 'http://nota.test/', undefined],
  ['http://127.0.0.1/', ['s=1; Domain=0.0.1'], 'http://127.0.0.1/', undefined],
  ['http://a/', ['s=1; Secure'], 'https://a/', undefined],
  ['http://localhost/', ['s=1; Secure'], 'http://localhost/', 's=1'],
  ['https://a/', ['s=1; SameSite=None', 't=2; SameSite=None; Secure'], 'https://a/', 't=2'],
  ['https://a/', ['__Secure-s=1', '__Secure-t=2; Secure'], 'https://a/', '__Secure-t=2'],
  ['https://a/', ['__Host-s=1; Secure', '__Host-t=2; Secure; Path=/'], 'https://a/', '__Host-t=2'],
  ['https://a.test/', ['__Host-s=1; Secure; Path=/; Domain=a.test', '__Host-t=2; Path=/'], 'https://a.test/', undefined],
  ['http://a/', ['s=1', 't=2', 's=a=b'], 'http://a/', 's=a=b; t=2'],
  ['http://a/', ['s=1; Max-Age=5', 't=2; Max-Age=6', 'u=3; Max-Age=-1', 'v=4; Max-Age=soon'], 'http://a/', 't=2; v=4'],
  ['http://a/', ['s=1; Expires=Thu, 01 Jan 1970 00:00:01 GMT', 't=2; Expires=Thu, 01 Jan 2099 00:00:00 GMT'], 'http://a/', 't=2'],
  ['http://a/x/login?next=/y/z', ['s=1', 't=2; Path=y'], 'http://a/x?q', 's=1; t=2'],
  ['http://a/', ['s=1; Path=/x'], 'http://a/x', 's=1'],
])('5 s after %s has set %j, %s gets the cookies %s (RFC 6265bis)', (from, lines, to, expected) => {
  const jar = createCookieJar();
  jar.store(splitUrl(from)!, { 'set-cookie': lines }, 1000);
  expect(jar.headerFor(splitUrl(to)!, 6000)).toBe(expected);
});

it('keeps 180 cookies, and gives templates the unexpired one that their URL would get', () => {
  const [jar, url] = [createCookieJar(), splitUrl('http://a/x')!];
  jar.store(url, { 'set-cookie': ['s=wide; Max-Age=1', 's=narrow; Path=/x; Max-Age=1'] }, 0);
  expect([jar.get('s', url, 999), jar.get('s', undefined, 999), jar.get('s', url, 1000)]).toEqual(['narrow', 'wide', undefined]);
  jar.store(url, { 'set-cookie': Array.from({ length: 180 }, (_, index) => `n${index}=1`) }, 0);
  expect(jar.headerFor(url, 0)?.split('; ')).toHaveLength(180);
  jar.store(url, { 'set-cookie': 'late=1' }, 1000);
  expect(jar.get('late', url, 1000)).toBe('1');
});

it.each([
  ['http://a', 'a', 80, '/'],
  ['https://a/b/../c?d', 'a', 443, '/c?d'],
  ['http://[::1]:81/b c', '::1', 81, '/b%20c'],
  ['http://a/b#c', 'a', 80, '/b'],
])('sends %s to the host %s, port %i and path %s', (text, host, port, path) => {
  const url = splitUrl(text)!;
  expect({ ...addressOf(url.origin), path: url.path }).toMatchObject({ host, port, path });
});

it('prefers an Authorization header to the credentials of a URL', () => {
  expect(withUrlCredentials(['authorization', 'own'], 'http://ann:secret@a/')).toEqual(['authorization', 'own']);
});

it.each(['\r', '\n', '\0', '\x7f'])('sends no %j in a header or a path', (character) => {
  const head = { method: 'GET', path: '/', host: 'a', fields: [], bodyBytes: null };
  expect([requestHead({ ...head, fields: ['a', character] }), requestHead({ ...head, path: `/${character}` })]).toEqual([null, null]);
});

it('measures a body in bytes', () => {
  expect(['é', Buffer.from('é'), [Buffer.from('a'), Buffer.from('b')]].map(bodyBytes)).toEqual([2, 2, 2]);
});

it.each([
  ['3599', 3_599_000],
  ['3601', 3_600_000],
  ['Fri, 18 Dec 2026 10:00:05 GMT', 5000],
  ['Fri, 18 Dec 2026 09:00:00 GMT', 0],
  ['soon', 0],
])('reads the Retry-After value %s as %i ms', (value, waitMs) => {
  expect(retryAfterMs({ 'retry-after': value, date: 'Fri, 18 Dec 2026 10:00:00 GMT' })).toBe(waitMs);
});

describe('an exchange', () => {
  function start(changes: Partial<ExchangeOptions> = {}) {
    const [onExchangeEnd, abort] = [vi.fn(), vi.fn()];
    const exchange = new HttpExchange(new ManualClock(0), { onExchangeEnd });
    const options = { nowMs: 0, dueMs: 0, deadlineMs: 1000, redirects: 0, body: 'text', memory: null, ...changes } as const;
    exchange.start({ dispatch: () => exchange.sent({ abort }) }, exchange.request, [], options);
    return { exchange, onExchangeEnd, abort };
  }

  it('applies the timeout for the first byte only until the response begins', () => {
    const { exchange } = start();
    exchange.firstByteDeadlineMs = 200;
    expect([exchange.hasTimedOut(199), exchange.hasTimedOut(200)]).toEqual([false, true]);
    exchange.begin(200, () => ({}));
    expect([exchange.hasTimedOut(999), exchange.hasTimedOut(1000)]).toEqual([false, true]);
  });

  it('aborts its transfer when it is abandoned, and ignores a later response', () => {
    const { exchange, onExchangeEnd, abort } = start();
    exchange.abandon();
    exchange.begin(200, () => ({}));
    exchange.take(Buffer.from('late'));
    exchange.fail(new Error('reset'));
    expect([exchange.ended, exchange.status, exchange.bodyBytes, exchange.error]).toEqual(['interrupted', 0, 0, null]);
    expect([onExchangeEnd.mock.calls.length, abort.mock.calls.length]).toEqual([1, 1]);
  });

  it('copies the bytes that it keeps', () => {
    const { exchange } = start();
    const readBuffer = Buffer.alloc(1);
    for (const character of 'ab') exchange.take(readBuffer.fill(character));
    expect(exchange.text()).toBe('ab');
  });

  it.each([
    [10, 90, undefined],
    [11, 0, 'QUILT_TOO_LARGE'],
    [10, 91, 'QUILT_MEMORY'],
  ])('with %i of 10 bytes, while others use %i of 100, has the error %s and returns its memory', (length, bytes, code) => {
    const memory = { bytes, bytesMax: 100, bodyBytesMax: 10 };
    const { exchange } = start({ memory });
    for (const part of [5, length - 5]) exchange.take(Buffer.alloc(part));
    exchange.releaseBody();
    expect([(exchange.error as NodeJS.ErrnoException | null)?.code, memory.bytes]).toEqual([code, bytes]);
  });

  it.each([
    [200, 'failed'],
    [206, 'answered'],
    [500, 'answered'],
  ])('with the status %i and a part of a gzip body ends as %s', (status, ended) => {
    const { exchange } = start();
    exchange.begin(status, () => ({}));
    exchange.expectCompressed('gzip', false);
    exchange.take(Buffer.from([0x1f, 0x8b, 8]));
    exchange.end();
    expect(exchange.ended).toBe(ended);
  });
});
