// Checks that imported requests get names that tell them apart, without showing the values of a user.

import { expect, it } from 'vitest';
import { requestNameOf } from '../../../../node/protocols/http/compile-request.ts';
import { type HarExchange, harOf } from '../../../support/web/har.ts';
import { imported } from '../../../support/web/imported-scenario.ts';

function namesOf(...exchanges: HarExchange[]): string[] {
  const recording = harOf(exchanges.map((exchange) => ({ ...exchange, url: `http://wiki.example${exchange.url}` })));
  return imported(recording).options.requests.map((step) => requestNameOf({ ...step, url: step.url ?? '' }));
}

it('shows the action of a query or a form', () => {
  expect(
    namesOf(
      { url: '/wiki' },
      { url: '/wiki?page=rota&do=edit' },
      { url: '/wiki', post: 'do=login&user=ann' },
      { url: '/wiki?do=save', post: 'text=one' },
      { url: '/wiki?page=rota&do=edit' },
    ),
  ).toEqual(['GET /wiki', 'GET /wiki do=edit', 'POST /wiki do=login', 'POST /wiki do=save', 'GET /wiki do=edit']);
});

it('adds a second action only where it differs', () => {
  expect(namesOf({ url: '/?module=a&action=x' }, { url: '/?module=a&action=y' }, { url: '/?module=b&action=x' })).toEqual([
    'GET / module=a action=x',
    'GET / module=a action=y',
    'GET / module=b',
  ]);
});

it('shows the name of another field, but never its value', () => {
  expect(namesOf({ url: '/?lang=en&user=ann' }, { url: '/?lang=en&search=rota' }, { url: '/?a8Fk29dLq0Zx' })).toEqual([
    'GET / user',
    'GET / search',
    'GET /',
  ]);
});

it('hides the IDs in an action and in a captured link', () => {
  expect(
    namesOf(
      { url: '/?route=/users/17', response: { next: '/files/a8Fk29dLq0Zx' } },
      { url: '/?route=/v2/users' },
      { url: '/files/a8Fk29dLq0Zx' },
    ),
  ).toEqual(['GET / route=/users/{id}', 'GET / route=/v2/users', 'GET /files/{id}']);
});

it('numbers requests that differ only in their values, unless they are a series', () => {
  expect(namesOf({ url: '/save', post: 'text=one' }, { url: '/save', post: 'text=two' })).toEqual(['POST /save (1)', 'POST /save (2)']);
  const polls = Array.from({ length: 11 }, (_, index) => ({ url: `/poll?after=${index}` }));
  expect(new Set(namesOf(...polls))).toEqual(new Set(['GET /poll']));
});

it('keeps long names apart within the limit', () => {
  const path = '/section'.repeat(20);
  expect(namesOf({ url: `${path}?do=edit` }, { url: `${path}/a` }, { url: `${path}/b` })).toEqual([
    expect.stringMatching(/^GET \/section.*\.\.\. do=edit$/),
    expect.stringMatching(/\.\.\. \(1\)$/),
    expect.stringMatching(/\.\.\. \(2\)$/),
  ]);
});
