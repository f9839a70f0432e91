// Tests the patterns of `endsAt`.

import { expect, it } from 'vitest';
import { matchesPlace } from '../../../../node/protocols/http/destination.ts';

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
