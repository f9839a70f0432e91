// Table tests for the pure parts of the HTTP client. Cookies, redirects, authentication and bodies must behave as in
// browsers and curl.

import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { compileJsonTemplate, compileTemplate } from '../../../../node/plan/template.ts';
import { filters, urlEscape } from '../../../../node/plan/template-filters.ts';
import { createCookieJar, withCookies } from '../../../../node/protocols/http/cookies.ts';
import { redirectedRequest } from '../../../../node/protocols/http/redirect.ts';
import { BODY_TOO_LARGE, bodyText } from '../../../../node/protocols/http/response-body.ts';
import type { HttpResponse, SplitUrl } from '../../../../node/protocols/http/types.ts';
import { splitUrl, withUrlCredentials } from '../../../../node/protocols/http/url.ts';

it.each([
  ['http://h/s?q=${x}&page=2', 'R&D #1', 'http://h/s?q=R%26D%20%231&page=2'],
  ['http://h/s?a=1&q=${x}', 'ann+test@example.com', 'http://h/s?a=1&q=ann%2Btest%40example.com'],
  ['http://h/s?q=${x}', 'R%26D at 100%', 'http://h/s?q=R%26D%20at%20100%25'],
  ['${x}&page=2', 'http://h/s?q=1', 'http://h/s?q=1&page=2'],
  ['http://h/${x}?y', 'a/b', 'http://h/a/b?y'],
  ['http://h/${x | url}?y', 'a/b c', 'http://h/a%2Fb%20c?y'],
  ['http://h/s?${x}', 'a=1&b=2', 'http://h/s?a=1&b=2'],
])('interpolates values into %s', (source, x, url) => {
  expect(compileTemplate(source, urlEscape).render({ x })).toBe(url);
});

it('applies the filter after the pipe to a value', () => {
  expect(compileTemplate('Basic ${ x | base64 }').render({ x: 'ann:é' })).toBe('Basic YW5uOsOp');
  expect(compileTemplate('${x | html}').render({ x: 'a&#43;b&#x3d;&amp;lt;&quot;&nope;' })).toBe('a+b=&lt;"&nope;');
  const json = compileJsonTemplate({ n: '${n | json}', t: '${t | json}', s: 'no. ${n}' });
  expect(json.render({ n: '12', t: 'a "b"' })).toBe('{"n":12,"t":"a \\"b\\"","s":"no. 12"}');
  expect(Object.keys(filters)).toEqual(['url', 'urldecode', 'base64', 'html', 'xml', 'json', 'string']);
  expect(compileTemplate('${x | rot13}').names).toEqual([]);
});

describe('a cookie jar', () => {
  const urlOf = (url: string) => splitUrl(url) as SplitUrl;
  const date = 'Fri, 18 Dec 2026 10:00:00 GMT';
  /** Each row lists the Set-Cookie responses, the next URL, and the Cookie header that a browser would send to it. */
  it.each<[string, [string, string][], string, string | undefined]>([
    ['ignores ports', [['http://a:81/login', 's=1']], 'http://a:82/', 's=1'],
    ['separates hosts', [['http://a/', 's=1']], 'http://b/', undefined],
    ['sends cookies from http to https', [['http://a/', 's=1']], 'https://a/', 's=1'],
    ['treats a cookie without Domain as host-only', [['http://auth.example.com/', 's=1']], 'http://www.example.com/', undefined],
    ['shares a cookie within its Domain', [['http://auth.example.com/', 's=1; Domain=.example.com']], 'http://www.example.com/', 's=1'],
    ['rejects a Domain of another site', [['http://a.example/', 's=1; Domain=b.example']], 'http://b.example/', undefined],
    ['rejects a top-level Domain', [['http://a.example/', 's=1; Domain=example']], 'http://b.example/', undefined],
    ['separates paths', [['http://a/x/login', 's=1']], 'http://a/y', undefined],
    ['sends a cookie to subpaths', [['http://a/x/login', 's=1']], 'http://a/x/y?z', 's=1'],
    ['matches paths only at segment boundaries', [['http://a/', 's=1; Path=/x']], 'http://a/xy', undefined],
    [
      'sends the cookie with the longer path first',
      [
        ['http://a/', 's=1; Path=/'],
        ['http://a/', 's=2; Path=/x'],
      ],
      'http://a/x/y',
      's=2; s=1',
    ],
    [
      'deletes a cookie with a past Expires',
      [
        ['http://a/', 's=1; Path=/'],
        ['http://a/', 's=; Path=/; Expires=Thu, 01 Jan 1970 00:00:00 GMT'],
      ],
      'http://a/',
      undefined,
    ],
    [
      'deletes a cookie with Max-Age=0, which overrides Expires',
      [
        ['http://a/', 's=1'],
        ['http://a/', 's=; Max-Age=0; Expires=Fri, 18 Dec 2099 10:00:00 GMT'],
      ],
      'http://a/',
      undefined,
    ],
    ['keeps a cookie with a future Expires', [['http://a/', 's=1; Expires=Fri, 18-Dec-2026 10:00:05 GMT']], 'http://a/', 's=1'],
    ['sends a Secure cookie only over secure connections', [['https://a/', 's=1; Secure']], 'http://a/', undefined],
    ['treats loopback as secure', [['http://127.0.0.1:1/', 's=1; Secure']], 'http://127.0.0.1:2/', 's=1'],
    ['ignores an empty cookie', [['http://a/', ' ; Path=/']], 'http://a/', undefined],
  ])('%s', (_name, responses, to, expected) => {
    const jar = createCookieJar();
    for (const [from, cookie] of responses) jar.store(urlOf(from), { 'set-cookie': [cookie], date }, 0);
    expect(jar.headerFor(urlOf(to), 0)).toBe(expected);
  });

  it('expires cookies on time, and limits their number', () => {
    const jar = createCookieJar();
    jar.store(urlOf('http://a/'), { 'set-cookie': 's=1; Expires=Fri, 18 Dec 2026 10:00:05 GMT', date }, 1000);
    expect([jar.headerFor(urlOf('http://a/'), 5999), jar.headerFor(urlOf('http://a/'), 6000)]).toEqual(['s=1', undefined]);
    for (let index = 0; index < 300; index++) jar.store(urlOf('http://b/'), { 'set-cookie': `n${index}=1` }, 0);
    expect(jar.headerFor(urlOf('http://b/'), 0)?.split('; ').length).toBeLessThan(200);
  });

  it('merges its cookies into an existing Cookie header, which takes precedence', () => {
    const jar = createCookieJar();
    jar.store(urlOf('http://a/'), { 'set-cookie': ['s=1', 't=2'] }, 0);
    expect(withCookies(['x', 'y', 'cookie', 's=own'], urlOf('http://a/'), jar, 0)).toEqual(['x', 'y', 'cookie', 's=own; t=2']);
  });
});

it.each([
  ['302 of a POST', 302, 'POST', 'http://a/y', 'GET /y'],
  ['301 of a PUT', 301, 'PUT', 'http://a/y', 'PUT /y body'],
  ['303 of a DELETE', 303, 'DELETE', '/y', 'GET /y'],
  ['303 of a HEAD', 303, 'HEAD', '/y', 'HEAD /y body'],
  ['308 of a POST', 308, 'POST', 'y/', 'POST /x/y/ body'],
])('follows %s as browsers do', (_name, status, method, location, expected) => {
  const from = { origin: 'http://a', path: '/x/', method, headers: [], body: 'body' };
  const next = redirectedRequest(from, { status, headers: { location } } as unknown as HttpResponse);
  expect(`${next?.method} ${next?.path} ${next?.body ?? ''}`.trim()).toBe(expected);
});

it('drops host-specific headers on a redirect to another host', () => {
  const headers = ['host', 'shop.example', 'cookie', 's=1', 'accept', '*/*'];
  const from = { origin: 'http://a', path: '/', method: 'GET', headers, body: undefined };
  const to = (location: string) => redirectedRequest(from, { status: 302, headers: { location } } as unknown as HttpResponse)?.headers;
  expect([to('/y'), to('http://b/')]).toEqual([headers, ['accept', '*/*']]);
});

it.each([
  ['http://ann:s%20t@h/', 'Basic YW5uOnMgdA=='],
  ['http://h/a@b', undefined],
])('uses the credentials in the URL %s', (url, login) => {
  expect(withUrlCredentials(['x', 'y'], url)).toEqual(login === undefined ? ['x', 'y'] : ['x', 'y', 'authorization', login]);
});

describe('a response body', () => {
  const text = '{"token":"é"}';
  it.each([
    ['gzip', gzipSync(text)],
    ['br', brotliCompressSync(text)],
    ['deflate', deflateSync(text)],
    ['deflate', deflateRawSync(text)],
    ['zstd', zstdCompressSync(text)],
    ['gzip, br', brotliCompressSync(gzipSync(text))],
    ['identity', Buffer.from(text)],
  ])('is decompressed: %s', (coding, bytes) => {
    expect(bodyText(bytes, { 'content-encoding': coding })).toEqual({ text, problem: null });
  });
  it('is decoded with its charset', () => {
    expect(bodyText(Buffer.from('café', 'latin1'), { 'content-type': 'text/plain; charset=iso-8859-1' }).text).toBe('café');
    expect(bodyText(Buffer.from('café'), { 'content-type': 'text/plain; charset=klingon' }).text).toBe('café');
  });
  it('reports why it cannot be decoded', () => {
    expect(bodyText(Buffer.from('x'), { 'content-encoding': 'gzip' }).problem).toMatch(/gzip decompression failed/);
    expect(bodyText(Buffer.from('x'), { 'content-encoding': 'pigeon' }).problem).toMatch(/unknown content-encoding pigeon/);
    expect(bodyText(gzipSync(Buffer.alloc(64 << 20)), { 'content-encoding': 'gzip' }).problem).toBe(BODY_TOO_LARGE);
  });
});
