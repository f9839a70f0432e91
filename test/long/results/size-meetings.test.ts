// Tests `size --by meetings` with the built program, against a server that records its rooms and who visits them.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { createSwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const TIMEOUT_MS = 120_000;

const scenarioText = (url: string): string => `name: rooms
meetings:
  count: 2
  provision: { url: '${url}/\${meeting.index}' }
  teardown: { url: '${url}/\${meeting.index}' }
groups:
  members:
    type: http
    perMeeting: 3
    load: { shape: [{ step: 100%, for: 5s }] }
    behavior: { think: 200ms, requests: [{ name: visit, url: '${url}/\${meeting.index}?\${endpoint.index}' }] }
thresholds: { http_req_duration: p(95)<5000 }
`;

it('adds whole meetings, and tears all of them down after Ctrl-C', { timeout: 2 * TIMEOUT_MS }, async () => {
  const rooms = new Set<string>();
  const visitors = new Map<string, Set<string>>();
  const server = createServer(({ method, url = '' }, response) => {
    const [room = '', visitor = ''] = url.split('?');
    if (method === 'POST') rooms.add(room);
    else if (method === 'DELETE') rooms.delete(room);
    else visitors.set(room, (visitors.get(room) ?? new Set<string>()).add(visitor));
    response.end('{}');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const kit = await createSwarmHarness();
  onTestFinished(() => kit.close().finally(() => server.close()));
  const file = join(kit.folder, 'rooms.yaml');
  writeFileSync(file, scenarioText(`http://127.0.0.1:${(server.address() as AddressInfo).port}`));

  const size = kit.start('size', file, ...'--by meetings --from 1 --up-to 20 --hold 4s --nodes 1'.split(' '));
  await until('a second meeting is full', () => visitors.get('/1')?.size === 3, TIMEOUT_MS);
  expect(rooms.size).toBe(20);
  size.child.kill('SIGINT');

  expect(await size.ended, size.err()).toBe(EXIT.stoppedByOperator);
  expect(size.out()).toContain('1 meeting of 3');
  expect([...visitors.values()].map((members) => members.size)).toEqual([3, 3]);
  expect(rooms.size).toBe(0);
});
