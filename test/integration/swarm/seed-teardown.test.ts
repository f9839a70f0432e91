// Runs two real seeds whose only load node leaves, and counts the teardown requests at the target.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const LISTEN = ['--listen', '/ip4/127.0.0.1/tcp/0'];

const scenarioFor = (url: string): string => `name: seeds
targets: { api: '${url}' }
teardown: [{ method: DELETE, url: '${url}/tenant' }]
meetings: { count: 1, provision: { url: '${url}/room' }, teardown: { url: '${url}/room' } }
groups:
  users:
    type: http
    load: { endpoints: 1, shape: [{ step: 100%, for: 1h }] }
    behavior: { think: 100ms, requests: [{ url: '${url}/load' }] }
`;

it('tears down once if two seeds leave together with the last load node', { timeout: 2 * SWARM_TIMEOUT_MS }, async () => {
  const harness = await createSwarmHarness();
  const requests: string[] = [];
  const target = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    response.end('{}');
  });
  onTestFinished(() => harness.close().finally(() => target.close()));
  await once(target.listen(0, '127.0.0.1'), 'listening');
  writeFileSync(join(harness.folder, 's.yaml'), scenarioFor(`http://127.0.0.1:${(target.address() as AddressInfo).port}`));
  const first = harness.start('seed', '--scenario', 's.yaml', '--expect-nodes', '1', '--seeds', '2', '--data', 'first', ...LISTEN);
  await until('the ticket is printed', () => first.out().includes('\n'), SWARM_TIMEOUT_MS);
  const ticket = first.out().split('\n')[0]!;
  const second = harness.start('join', ticket, '--as-seed', '--data', 'second', ...LISTEN);
  const node = harness.start('join', ticket, '--workers', '1', '--data', 'node', ...LISTEN);
  await until('the load runs', () => requests.includes('GET /load'), SWARM_TIMEOUT_MS);

  for (const { child } of [node, first, second]) child.kill('SIGTERM');
  await Promise.all([node.ended, first.ended, second.ended]);

  expect(requests.filter((request) => request.startsWith('DELETE'))).toEqual(['DELETE /room', 'DELETE /tenant']);
  expect(first.out() + second.out()).not.toMatch(/teardown|may be left/);
});
