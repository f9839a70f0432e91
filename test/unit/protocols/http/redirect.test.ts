// Tests the request that follows a redirect against "HTTP-redirect fetch" of the Fetch standard.

import { expect, it } from 'vitest';
import { redirectedRequest } from '../../../../node/protocols/http/redirect.ts';
import { splitUrl } from '../../../../node/protocols/http/url.ts';

const follow = (url: string, headers: string[], status: number, location: string | undefined) =>
  redirectedRequest({ ...splitUrl(url)!, method: 'POST', headers, body: 'order' }, { status, headers: { location } } as never);

it.each([
  ['https://shop.test/', '/next', true],
  ['https://shop.test/', 'https://SHOP.test:443/', true],
  ['https://shop.test:443/', '/next', true],
  ['https://shop.test/', '//other.test/', false],
  ['https://shop.test/', 'https://cdn.shop.test/', false],
  ['https://shop.test/', 'https://shop.test:8443/', false],
  ['https://shop.test/', 'http://shop.test/', false],
])('a redirect from %s to %s keeps the credentials: %s', (url, location, areKept) => {
  const headers = ['authorization', 'Bearer a', 'proxy-authorization', 'Basic b', 'cookie', 'c=1', 'accept', '*/*'];
  for (const status of [302, 307]) expect(follow(url, headers, status, location)?.headers).toEqual(areKept ? headers : ['accept', '*/*']);
});

it.each([
  [[301, 302, 303], { method: 'GET', headers: [], body: undefined }],
  [[307, 308], { method: 'POST', headers: ['content-type', 'text/plain'], body: 'order' }],
])('the statuses %j turn a POST into %j', (statuses, expected) => {
  for (const status of statuses)
    expect(follow('http://a/', ['content-type', 'text/plain'], status, '/b?c#d')).toEqual({
      origin: 'http://a',
      path: '/b?c',
      ...expected,
    });
});

it.each([
  [201, '/b'],
  [300, '/b'],
  [304, '/b'],
  [302, ''],
  [302, undefined],
  [302, 'ftp://a/'],
])('does not follow the status %i to "%s"', (status, location) => {
  expect(follow('http://a/', [], status, location)).toBeUndefined();
});
