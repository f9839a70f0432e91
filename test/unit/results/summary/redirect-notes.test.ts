// Tests the warnings about redirects: requests that end at a login page, and a single URL that redirects to another page.

import { expect, it } from 'vitest';
import { redirectNotes } from '../../../../node/results/judge/notes/redirect-notes.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { isLoginPage } from '../../../../node/stats/metrics/journey-metrics.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { makeWindow } from '../../../support/results/windows.ts';

/** Records each request 100 times, `count` of them redirected to `to`, and returns the warnings. */
function warningsFor(requests: Readonly<Record<string, readonly [to: string, count: number, tags?: object] | null>>): string[] {
  const statistics = createStatistics();
  const recorder = statistics.tagged({ group: 'people' });
  for (const [name, redirect] of Object.entries(requests)) {
    recorder.counter('http_reqs', { name, status: '200' }).add(100);
    if (redirect === null) continue;
    recorder.counter('http_reqs', { name, status: '302' }).add(redirect[1]);
    recorder.counter('http_reqs_redirected', { name, to: redirect[0], ...redirect[2] }).add(redirect[1]);
  }
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'node-1', {
    ...makeWindow({ number: 1, load: [{ owned: 1, active: 1 }] }),
    series: statistics.snapshot().series,
  });
  return redirectNotes(aggregate, 'people');
}

it.each<[string, Parameters<typeof warningsFor>[0], string[]]>([
  ['nothing was redirected', { 'GET /': null }, []],
  [
    'a single URL redirects to another',
    { 'GET /': ['http://h/home', 100] },
    ['GET / redirects to http://h/home, and the metrics describe that page (people)'],
  ],
  [
    'a single URL redirects to a login page',
    { 'GET /': ['http://h/login', 100] },
    [
      'GET / redirects to http://h/login, and the metrics describe that page, which looks like a login page: the users were probably not logged in (people)',
    ],
  ],
  [
    'a page of a journey needs a login',
    { 'GET /': null, 'GET /me': ['http://h/users/sign_in', 100] },
    ['GET /me redirects to http://h/users/sign_in, which looks like a login page: the users were probably not logged in (people)'],
  ],
  ['a journey follows an expected redirect', { 'GET /': null, 'POST /order': ['http://h/thanks', 100] }, []],
  ['a journey performs its own login', { 'GET /': ['http://h/login', 100], 'POST /login': ['http://h/home', 100] }, []],
  [
    'the login of a journey has failed',
    { 'POST /login': null, 'GET /me': ['http://h/login', 100, { after: 'login' }] },
    ['GET /me redirects to http://h/login, which looks like a login page: the users were probably not logged in (people)'],
  ],
  ['a redirect is rare', { 'GET /': ['http://h/home', 1] }, []],
])('%s', (_, requests, expected) => {
  expect(warningsFor(requests)).toEqual(expected);
});

it('recognizes a login page by its URL', () => {
  const loginPages = ['/login', '/wp-login.php?x=1', '/Account/LogOn', '/oauth2/authorize', '/auth', '/sessions/session/new'];
  const otherPages = ['/', '/blog/insights', '/cataloginfo', '/authors', '/home?next=/login', '/signing'];
  expect([...loginPages, ...otherPages].filter(isLoginPage)).toEqual(loginPages);
});
