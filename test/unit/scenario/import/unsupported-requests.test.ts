// Covers recorded requests at the limits of the scenario schema: each is either written in another form or refused.

import { expect, it } from 'vitest';
import { type HarExchange, harOf, multipartPost } from '../../../support/web/har.ts';
import { imported, requestsOf } from '../../../support/web/imported-scenario.ts';

const url = 'http://shop.example/a';
const checkBoxes = Array.from({ length: 101 }, (_, index) => ({ name: 'ids', text: String(index) }));

it.each<[string, HarExchange]>([
  ['has the method M-SEARCH', { url, method: 'M-SEARCH' }],
  ['goes to http://shop.example:99999, which is not a valid host and port', { url: 'http://shop.example:99999/a' }],
  ['has more than 100 parts named ids', { url, ...multipartPost(checkBoxes) }],
])('refuses a request that %s', (reason, exchange) => {
  expect(() => imported(harOf([exchange]))).toThrow(`the request to /a ${reason}`);
});

it.each<[string, HarExchange, object]>([
  ['an international host name', { url: 'http://bücher.example/' }, { origin: 'http://xn--bcher-kva.example' }],
  ['a field with 101 values', { url, post: 'a=1&'.repeat(100).concat('a=1') }, { body: 'a=1&'.repeat(100).concat('a=1') }],
  ["a member named like YAML's merge key", { url, post: { '<<': { a: 1 } } }, { body: '{"<<":{"a":1}}' }],
  ['a status above 599', { url, status: 999 }, { path: '/a' }],
  ['half of a surrogate pair', { url: `${url}\ud800` }, { method: 'GET' }],
])('imports %s', (_, exchange, sent) => {
  expect(requestsOf(imported(harOf([exchange])))[0]).toMatchObject(sent);
});

it('keeps an encoded placeholder in a curl command as text', () => {
  expect(requestsOf(imported(`curl ${url} -d 'a=%24%7Bx%7D'`))[0]?.body).toBe('a=%24%7Bx%7D');
});
