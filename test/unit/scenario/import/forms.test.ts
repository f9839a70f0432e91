// Imports visits to sites that render their forms on the server, modeled on DokuWiki, MediaWiki, Redmine, Shaarli and WordPress.

import { expect, it } from 'vitest';
import { type HarExchange, harOf, multipartPost } from '../../../support/web/har.ts';
import { imported, requestsOf } from '../../../support/web/imported-scenario.ts';

const SITE = 'http://127.0.0.1:8080';
const importOf = (...exchanges: HarExchange[]) => imported(harOf(exchanges), { name: 'visit.har' });

it('recognizes a password by the type of its field', () => {
  const visit = importOf(
    { url: `${SITE}/`, response: '<input name="p" type="password">' },
    { url: `${SITE}/`, post: 'u=ann&p=sesame', response: '<input name="p" type="number">' },
    { url: `${SITE}/list`, post: 'p=2' },
  );
  expect(visit.secrets).toEqual({ password: 'sesame' });
  expect(visit.text).not.toContain('sesame');
  expect(requestsOf(visit)[1]?.body).toBe('u=ann&p=sesame');
});

it('lists an ID that the user chose, but not one that the site offered', () => {
  const visit = importOf(
    { url: `${SITE}/`, response: '<p>start</p>' },
    { url: `${SITE}/?q=rota`, response: '<a href="/?id=rota">Create</a>' },
    { url: `${SITE}/?id=rota`, post: 'id=rota&parent_id=start' },
  );
  expect(visit.notes).toContainEqual(expect.stringContaining('all users send the same id (rota):'));
  expect(visit.text.match(/rota/g)).toHaveLength(1);
});

it('sends back what the server filled in for a new object', () => {
  const visit = importOf(
    { url: `${SITE}/notes`, post: 'text=one' },
    { url: `${SITE}/edit`, response: '<input name="link" value="/n/KBywMg"><input type="submit" name="go" value="Save-all">' },
    { url: `${SITE}/edit`, post: 'link=%2Fn%2FKBywMg&go=Save-all' },
  );
  expect(requestsOf(visit, { link: 'own' })[2]?.body).toBe('link=own&go=Save-all');
});

it('sends the referer where the server leads back to it', () => {
  const referer = `${SITE}/list`;
  const headers = { 'user-agent': 'Mozilla/5.0', referer };
  const visit = importOf(
    { url: `${SITE}/about`, headers },
    { url: `${SITE}/edit`, headers, response: `<input type="hidden" name="back" value="${referer}">` },
    { url: `${SITE}/pin`, headers, status: 302, responseHeaders: [['location', referer]] },
    { url: referer, headers },
  );
  expect(requestsOf(visit).map((request) => request.headers.referer)).toEqual([undefined, referer, referer]);
});

it('sends a file field that was left empty as the browser did, and asks for no file', () => {
  const emptyField = { name: 'attachment', text: '', file: '', type: 'application/octet-stream' };
  const visit = importOf({ url: `${SITE}/notes`, ...multipartPost([emptyField]) });
  expect(requestsOf(visit)[0]?.body).toContain('name="attachment"; filename=""\r\ncontent-type: application/octet-stream\r\n\r\n\r\n--');
  expect(visit.notes).toEqual([]);
});

it.each([
  ['a link', { response: '<h3>Broken printer</h3><a href="/watchers/new?back=%2Ftickets%2F70001">Watch</a>' }],
  ['a cookie', { responseHeaders: [['set-cookie', 'back=%2Ftickets%2F70001']] }],
] as const)('does not take a whole address from %s that has it encoded', (_, page) => {
  const visit = importOf(
    { url: `${SITE}/tickets`, post: 'subject=Broken+printer', status: 302, responseHeaders: [['location', '/tickets/70001']] },
    { url: `${SITE}/tickets/70001`, ...page },
    { url: `${SITE}/tickets/70001`, post: 'note=Hello' },
  );
  expect(visit.options.requests[1]?.url).toBe('/tickets/${captured.tickets_id}');
});

it('captures a credential that a script receives as an argument, but no other quoted word', () => {
  const pageOf = (nonce: string): string => `<script>load("editor2024"); client.use( guard( "${nonce}" ) );</script>`;
  const visit = importOf(
    { url: `${SITE}/editor`, response: pageOf('3fa81c07be') },
    { url: `${SITE}/posts?theme=editor2024`, headers: { 'x-nonce': '3fa81c07be' } },
  );
  const capture = visit.options.requests[0]?.captures.token as { regex: string };
  expect(new RegExp(capture.regex).exec(pageOf('77c0de12aa'))?.[1]).toBe('77c0de12aa');
  expect(requestsOf(visit, { token: 'own' })[1]).toMatchObject({ path: '/posts?theme=editor2024', headers: { 'x-nonce': 'own' } });
});

it('does not take a time from a cookie that was set in the same second', () => {
  const visit = importOf(
    { url: `${SITE}/`, responseHeaders: [['set-cookie', 'seen-by-2=1767225600']] },
    { url: `${SITE}/unlock`, post: 'lock=1767225600' },
  );
  expect(visit.options.requests[1]?.form).toEqual({ lock: '1767225600' });
});

it('does not take a flag for a secret, unless it is a password', () => {
  expect(importOf({ url: `${SITE}/login`, post: 'password=0&testcookie=1' }).secrets).toEqual({ password: '0' });
});

it('lists a recorded ID whose field is written as one word', () => {
  expect(importOf({ url: `${SITE}/draft`, post: 'versionid=12' }).notes).toEqual([expect.stringContaining('the recorded versionid=12:')]);
});

it('points to the manual if a form is saved and no name is listed', () => {
  const notesFor = (post: string): readonly string[] =>
    importOf({ url: `${SITE}/?at=Duty_rota`, post, status: 302, responseHeaders: [['location', '/saved']] }, { url: `${SITE}/saved` })
      .notes;
  expect(notesFor('text=one')).toEqual([expect.stringContaining('move that name to values')]);
  expect(notesFor('title=Rota')).toEqual([expect.stringContaining('all users send the same title')]);
});
