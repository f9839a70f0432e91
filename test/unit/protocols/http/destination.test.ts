// Tests the patterns of `endsAt`, and the default limit of redirects.

import { expect, it } from 'vitest';
import { defaultRedirectsMax, matchesPlace } from '../../../../node/protocols/http/destination.ts';

it.each([
  ['/orders/*', ['/orders/7', '/orders/7?a=/b', '/orders/a%2Fb'], ['/orders/', '/orders/7/edit', '/login?next=/orders/7']],
  ['/a*-*a', ['/ab-ca', '/a---a'], ['/a-a', '/ab-a', '/bb-ca', '/ab-cb']],
  ['/für 100%', ['/f%C3%BCr%20100%25'], ['/fur']],
  ['/%2A', ['/*'], ['/a']],
  ['http://site:80/home', ['/home', '/home;jsessionid=1'], ['/home/']],
  ['http://other/home', [], ['/home']],
])('%s', (pattern, accepted, rejected) => {
  expect([...accepted, ...rejected].filter((path) => matchesPlace(pattern, { origin: 'http://site', path }))).toEqual(accepted);
});

it.each([
  [{}, 299, 0],
  [{ form: {} }, 299, 10],
  [{ form: {} }, 399, 0],
  [{ endsAt: '/home' }, 299, 10],
  [{ checks: [{ urlContains: 'home' }] }, 299, 10],
  [{ captures: { page: { url: true } } }, 299, 10],
])('outside a journey, the request %j that expects 200 to %i follows %i redirects', (request, statusMax, count) => {
  expect(defaultRedirectsMax(request as never, [[200, statusMax]], undefined)).toBe(count);
});
