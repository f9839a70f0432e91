// Tests which values of a recording are followed, which are equal only by chance, and which are listed for the user.

import { expect, it } from 'vitest';
import { type HarExchange, harOf } from '../../../support/web/har.ts';
import { imported } from '../../../support/web/imported-scenario.ts';

const UUID = '3f2b8c1e-7a4d-4e6f-9b0a-5c1d2e3f4a5b';
const importVisit = (...exchanges: HarExchange[]) =>
  imported(harOf(exchanges.map((exchange) => ({ ...exchange, url: `https://shop.example.com${exchange.url}` }))));
const created = (url: string, response: object | string): HarExchange => ({ url, post: {}, response });

it.each<[string, HarExchange, HarExchange]>([
  ['zero', { url: '/project/new', response: '<input name="milestone_id" value="0">' }, { url: '/issues', post: 'project_id=0' }],
  ['the ID of another subject', created('/project/issues', { milestone_id: 12 }), { url: '/issues', post: 'project_id=12' }],
  ['a sort order', { url: '/settings', response: { key: 'name' } }, { url: '/layout', post: { sort: { key: 'name' } } }],
  ['a page number', created('/tasks', { id: 12 }), { url: '/tasks/page/12?limit=12' }],
  ['the ID of the parent', created('/projects/12/tasks', { id: 12 }), { url: '/projects/12' }],
  ['a route', created('/groups', { redirect: '/groups/change' }), { url: '/groups/change' }],
  ['a role', created('/session', { role: { name: 'admin' } }), { url: '/admin/users' }],
  ['an existing object', { url: '/', response: '<a href="/issues/7">Old</a>' }, { url: '/issues/7' }],
  ['the number of a call', created('/rpc', { result: { id: 2 } }), { url: '/rpc', post: { jsonrpc: '2.0', id: 2, method: 'a' } }],
])('%s stays as recorded', (_, first, second) => {
  expect(importVisit(first, second).text).not.toMatch(/\$\{(captured|vars|values)\./);
});

it.each<[HarExchange, HarExchange, string]>([
  [created('/projects/1/tasks', { id: 1 }), { url: '/projects/1/tasks/1.json' }, '/projects/1/tasks/${captured.id}.json'],
  [
    created('/graphql', { data: { createTask: { id: 3 } } }),
    { url: '/graphql', post: { query: '{ a(taskId: 3) }' } },
    'taskId: ${captured.id})',
  ],
  [created('/pads', { url: '/pads/brave-otter' }), { url: '/pads/brave-otter/text' }, '/pads/${captured.pads_id}/text'],
  [created('/pads', { id: 'qwhzkd' }), { url: '/p/qwhzkd' }, '/p/${captured.id}'],
  [created('/files', { path: 'Untitled.txt' }), { url: '/layout', post: { 'editor:Untitled.txt': 1 } }, 'editor:${captured.path}'],
  [created('/tasks', '<li data-task-id="3">'), { url: '/tasks/3' }, '/tasks/${captured.data_task_id}'],
  [created('/tasks', '3'), { url: '/done', post: { task: 3 } }, 'task: ${captured.id | json}'],
  [created('/tasks', { id: 3 }), { url: '/done', post: 'data={"task_id":3}' }, '"task_id":${captured.id}'],
  [{ url: '/', response: '<form action="/in?a=b&amp;tab_id=xKqPzwab">' }, { url: '/in?tab_id=xKqPzwab' }, 'tab_id=${captured.tab_id}'],
  [{ url: '/', response: '<input name="csrf" value="abcdef">' }, { url: '/in', post: 'csrf=abcdef' }, 'csrf: ${captured.csrf}'],
])('a value of %j is followed', (first, second, written) => {
  expect(importVisit(first, second).text).toContain(written);
});

it('uses the latest of two created objects with the same number', () => {
  const { options } = importVisit(created('/a/tasks', { id: 1 }), { url: '/a/tasks/1' }, created('/b/tasks', { id: 1 }), {
    url: '/b/tasks/1',
  });
  expect(options.requests[3]?.url).toBe('/b/tasks/${captured.id2}');
});

it('writes a typed name and a generated ID once each, and lists the IDs that stay', () => {
  const { text, notes } = importVisit(
    { url: '/login', post: 'username=ann&password=hunter' },
    { url: '/available?name=garden' },
    { url: '/teams/4/boards', post: { name: 'garden', id: UUID, owner_id: 9 } },
    { url: `/boards/garden/${UUID}` },
  );
  expect([text.split('garden').length, text.split(UUID).length]).toEqual([2, 2]);
  expect(notes).toEqual([
    expect.stringContaining(`same name (garden), id (${UUID}):`),
    expect.stringContaining('recorded teams/4, owner_id=9:'),
  ]);
});

it('lists a name that occurs only in paths, and does not take it from a shared list', () => {
  const url = '/files/night-report.json';
  const { options } = importVisit({ url, post: {} }, { url: '/files/', response: [{ name: 'night-report.json' }] }, { url });
  const written = '/files/${values.storedName | url}.json';
  expect(options.requests.map((request) => request.url)).toEqual([written, '/files/', written]);
});

it.each([`{"sort":{"key":"name"},"path":"${UUID}","token":"a${UUID}"}`, `{ "key": "name", "path": "${UUID}", "token": "a${UUID}" }`])(
  'tells settings, IDs and secrets apart in the plain text %s',
  (post) => {
    const { secrets, text } = importVisit({ url: '/sessions', post, headers: { 'content-type': 'text/plain' } });
    expect(secrets).toEqual({ token: `a${UUID}` });
    expect(text).toContain('${values.path}');
  },
);

it.each([
  ['title', 'by its name'],
  ['text', 'by its position'],
])('warns that an item with a %s is found in a shared list %s', (field, warning) => {
  const item = { [field]: 'Buy milk' };
  const { notes } = importVisit({ url: '/tasks', post: item }, { url: '/tasks', response: [{ id: 3, ...item }] }, { url: '/tasks/3' });
  expect(notes.join()).toContain(`the capture of id finds an item ${warning}`);
});

it.each([302, '302'])("expects the target of a redirect with status %j without a servlet's session ID", (status) => {
  const url = '/home;jsessionid=1';
  const { options } = importVisit({ url: '/', status: status as number, responseHeaders: [['location', url]] }, { url });
  expect(options.requests).toMatchObject([{ endsAt: '/home' }]);
});

it('sets a threshold that a long journey exceeds if only its last request fails', () => {
  expect(importVisit(...Array.from({ length: 125 }, () => ({ url: '/a' }))).text).toContain('http_req_failed: rate<0.2%');
});
