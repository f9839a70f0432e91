// Imports visits to sites that render their forms on the server, modeled on DokuWiki and Shaarli.

import { expect, it } from 'vitest';
import { type HarExchange, harOf } from '../../../support/web/har.ts';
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
