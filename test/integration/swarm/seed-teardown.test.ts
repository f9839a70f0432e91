// Runs two real seeds whose only load node leaves, and counts the teardown requests at the target.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, type TestContext } from 'vitest';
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

/** Longer than a seed stays after its `bye`, so that the load node is the last to leave. */
const RESPONSE_MS = 2000;
const OPTIONS = { timeout: 2 * SWARM_TIMEOUT_MS, concurrent: true };

async function startSwarm({ onTestFinished }: TestContext) {
  const harness = await createSwarmHarness();
  const requests: string[] = [];
  const target = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    setTimeout(() => response.end('{}'), url === '/load' ? RESPONSE_MS : 0);
  });
  onTestFinished(() => harness.close().finally(() => target.close()));
  await once(target.listen(0, '127.0.0.1'), 'listening');
  writeFileSync(join(harness.folder, 's.yaml'), scenarioFor(`http://127.0.0.1:${(target.address() as AddressInfo).port}`));
  const first = harness.start('seed', '--scenario', 's.yaml', '--expect-nodes', '1', '--seeds', '2', '--data', 'first', ...LISTEN);
  await until('the ticket is printed', () => first.out().includes('\n'), SWARM_TIMEOUT_MS);
  const ticket = first.out().split('\n')[0]!;
  const second = harness.start('join', ticket, '--as-seed', '--data', 'second', ...LISTEN);
  const node = harness.start('join', ticket, '--data', 'node', ...LISTEN);
  await until('the load runs', () => requests.includes('GET /load'), SWARM_TIMEOUT_MS);
  return { first, second, node, deletions: () => requests.filter((request) => request.startsWith('DELETE')) };
}

it('tears down once if two seeds leave together with the last load node', OPTIONS, async (context) => {
  const { first, second, node, deletions } = await startSwarm(context);

  for (const { child } of [node, first, second]) child.kill('SIGTERM');
  await Promise.all([node.ended, first.ended, second.ended]);

  expect(deletions()).toEqual(['DELETE /room', 'DELETE /tenant']);
  expect(first.out() + second.out()).not.toMatch(/teardown|may be left/);
});

it('tears down on the last load node if the seeds have left before it', OPTIONS, async (context) => {
  const { first, second, node, deletions } = await startSwarm(context);

  for (const { child } of [first, second]) child.kill('SIGTERM');
  await Promise.all([first.ended, second.ended]);
  node.child.kill('SIGTERM');
  await node.ended;

  expect(deletions()).toEqual(['DELETE /room', 'DELETE /tenant']);
});
