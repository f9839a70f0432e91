// Records visits to a small stateful site, imports them, and replays them with several users. The site's own log shows
// whether each user did what was recorded, and a replay that goes astray must fail.

import { describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { importScenario } from '../../../node/scenario/import/import-scenario.ts';
import { startWorkerHarness } from '../../support/swarm/worker-harness.ts';
import { type HarExchange, harOf } from '../../support/web/har.ts';
import { SITE_PASSWORD, startTicketSite } from '../../support/web/ticket-site.ts';

const USERS = 3;
const ALL_OWN = { log: Array(USERS).fill('own'), errors: {} };

async function startVisit() {
  const site = await startTicketSite();
  const exchanges: HarExchange[] = [];
  const jar = new Map<string, string>();
  const cookie = (): string => [...jar].map((pair) => pair.join('=')).join('; ');

  /** Keeps cookies and follows redirects as a browser does, and records each hop. */
  async function send(path: string, post?: string | object, ownHeaders = {}): Promise<string> {
    const url = site.origin + path;
    const headers = { cookie: cookie(), ...ownHeaders };
    const body = typeof post === 'object' ? JSON.stringify(post) : post;
    const reply = await fetch(url, { method: post === undefined ? 'GET' : 'POST', body, headers, redirect: 'manual' });
    const response = await reply.text();
    exchanges.push({ url, post, headers, status: reply.status, responseHeaders: [...reply.headers], response });
    for (const [name = '', value = ''] of reply.headers.getSetCookie().map((line) => line.split(/[=;]/))) jar.set(name, value);
    return reply.status === 302 ? send(reply.headers.get('location') ?? '') : response;
  }

  /** With `isUnique`, it edits the listed values as the import advises. */
  async function replay({ password = SITE_PASSWORD, isUnique = true, group = 'people' } = {}) {
    const imported = importScenario({ name: 'visit.har', text: harOf(exchanges) });
    if (!imported.ok) throw new Error(JSON.stringify(imported.problems));
    expect(imported.value.secrets).toEqual({ password: SITE_PASSWORD });
    const tree = parse(imported.value.text);
    if (isUnique) for (const name of Object.keys(tree.values ?? {})) tree.values[name] += ' ${uuid}';
    Object.assign(tree.groups.people.behavior, { repeat: 1, think: undefined });
    tree.groups[group].load = { endpoints: USERS, shape: [{ step: '100%', for: '1m' }] };
    site.log.length = 0;
    const worker = await startWorkerHarness({ scenario: stringify(tree), variables: { password }, targets: [new URL(site.origin).host] });
    onTestFinished(() => worker.close());
    await worker.runUntil(({ counts }) => site.log.length === USERS || counts().finished + counts().failed >= USERS, group);
    return { log: site.log, errors: Object.fromEntries(worker.errors().map(({ cause, count }) => [cause, count])) };
  }

  async function logIn(path = '/login'): Promise<string> {
    const csrf = /value="([^"]+)/.exec(await send('/home'))?.[1] ?? '';
    await send(path, String(new URLSearchParams({ csrf, user: 'ann', password: SITE_PASSWORD })));
    return decodeURIComponent(jar.get('XSRF-TOKEN') ?? '');
  }
  return { site, exchanges, jar, cookie, send, logIn, replay };
}

describe('a journey that goes astray fails', () => {
  it.each([
    ['/login', 'not-redirected'],
    ['/back/login', 'wrong-destination'],
    ['/inline/login', 'check-failed:form not returned'],
    ['/api/login', 'check-failed:accepted'],
  ])('with a wrong password at %s', async (path, cause) => {
    const { logIn, replay } = await startVisit();
    await logIn(path);
    expect((await replay()).errors).toEqual({});
    expect((await replay({ password: 'wrong-one-1' })).errors).toMatchObject({ [cause]: USERS });
  });

  it('if the session is lost', async () => {
    const { site, logIn, send, replay } = await startVisit();
    await logIn();
    await send('/inbox');
    site.losesSessions = true;
    expect((await replay()).errors).toEqual({ 'unexpected-redirect': USERS });
  });

  it.each([
    ['page', 'not-redirected'],
    ['silent', 'check-failed:form not returned'],
  ])('if a name is taken (%s)', async (style, cause) => {
    const { logIn, send, replay } = await startVisit();
    await logIn();
    await send('/tickets', `style=${style}&title=Slow`);
    expect((await replay({ isUnique: false })).errors).toMatchObject({ [cause]: USERS });
    expect((await replay()).errors).toEqual({});
  });
});

it.each<[style: string, path: string, post?: string | object]>([
  ['redirect', '/tickets/1/comments', 'text=Hello'],
  ['redirect', '/comments', { ticketId: 1 }],
  ['redirect', '/go?next=%2Ftickets%2F1'],
  ['link', '/tickets/1/comments'],
  ['id', '/comments', 'ticket_id=1'],
  ['header', '/tickets/1/comments'],
  ['hop', '/tickets/1/comments'],
  ['page', '/tickets/1/comments'],
  ['table', '/tickets/1/comments'],
  ['silent', '/tickets/1/comments'],
  ['name', '/tickets/Untitled.txt/comments'],
  ['slug', '/tickets/slow-page/comments'],
])('each user works on an own object, which is announced by %s and used in %s', async (style, path, post) => {
  const { logIn, send, replay } = await startVisit();
  await logIn();
  await send('/inbox?page=1');
  await send('/tickets', `style=${style}&title=Slow+page`);
  if (style === 'silent') await send('/api/tickets');
  await send(path, post);
  expect(await replay()).toEqual(ALL_OWN);
});

it.each(['link', 'header'])('each user works on an own object, although the browser lost the response with its %s', async (style) => {
  const { exchanges, logIn, send, replay } = await startVisit();
  await logIn();
  await send('/tickets', `style=${style}`);
  exchanges.push({ ...exchanges.pop()!, response: '', type: 'application/json' });
  await send('/go?next=/tickets/1');
  expect(await replay()).toEqual(ALL_OWN);
});

describe('each user sends an own token', () => {
  it("from an encoded cookie that the login's redirect has set", async () => {
    const { logIn, send, replay } = await startVisit();
    await send('/like', 'a=b', { 'x-xsrf-token': await logIn() });
    expect(await replay()).toEqual(ALL_OWN);
  });
  it('from the middle of a chain of redirects', async () => {
    const { logIn, send, replay } = await startVisit();
    const token = await logIn();
    await send('/authorize');
    await send('/like', `code=code-${encodeURIComponent(token)}`);
    expect(await replay()).toEqual(ALL_OWN);
  });
  it('in a cookie that the page has set', async () => {
    const { jar, logIn, send, replay } = await startVisit();
    await logIn();
    jar.set('page', encodeURIComponent(JSON.parse(await send('/token')).token));
    await send('/like', 'a=b');
    expect(await replay()).toEqual(ALL_OWN);
  });
});

it('a socket logs in, creates its object, waits for each reply and uses its values', async () => {
  const { site, exchanges, cookie, logIn, send, replay } = await startVisit();
  const auth = await logIn();
  await send('/tickets', 'title=Slow');
  exchanges.push({
    url: `${site.origin.replace('http', 'ws')}/tickets/1/live`,
    status: 101,
    headers: { cookie: cookie() },
    conversation: [
      ['send', { auth }],
      ['receive', { auth: 'ok' }],
      ['send', { id: 1, type: 'open' }],
      ['receive', { type: 'news of another user' }],
      ['receive', { id: 1, result: { channel: 'channel-4711' } }],
      ['send', { channel: 'channel-4711' }],
    ],
  });
  expect(await replay({ group: 'sockets' })).toEqual(ALL_OWN);
  expect(await replay({ group: 'sockets', password: 'wrong-one-1' })).toMatchObject({ log: [], errors: { 'not-redirected': USERS } });
});
