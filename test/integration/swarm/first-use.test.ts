// Tests the first minutes of a user who has not read the documentation. A URL is enough to get a result, common
// mistakes get a suggestion, and Ctrl-C before the run starts leaves nothing behind.

import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  harness.scenario('mine', { holdS: 1 });
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

it('a URL without a scheme produces a result and an equivalent scenario file', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const command = await harness.run('--users', '5', '--for', '2s', new URL(harness.target.url).host, '--json');
  expectPassed(command.code, command.out(), command.err());
  const { requests, thresholds, nodes } = JSON.parse(command.out()) as Summary;
  expect(requests?.rows[0]).toMatchObject({ name: 'GET /', failed: 0 });
  expect(thresholds).toHaveLength(2);
  // Such a small load needs only one node, which starts three times faster than four.
  expect(nodes.filter(({ role }) => role === 'load')).toHaveLength(1);
  const file = /the scenario of this run is saved in (.*)/.exec(command.err())?.[1] ?? '';
  expect((await harness.run('validate', file)).code).toBe(0);
});

it('the embedded target accepts clients that know only its addresses', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const socket = new WebSocket(harness.target.wsUrl);
  const echo = new Promise((resolve) => socket.addEventListener('message', ({ data }) => resolve(data)));
  socket.addEventListener('open', () => socket.send('hello'));
  expect(await echo).toBe('hello');
  socket.close();
  const sip = `sip:echo@127.0.0.1:${harness.target.sipPort}`;
  const command = await harness.run(sip, '--users', '1', '--for', '2s', '--json');
  expectPassed(command.code, command.out(), command.err());
  expect((JSON.parse(command.out()) as Summary).requests?.rows.find(({ name }) => name === 'INVITE')).toMatchObject({ failed: 0 });
});

it.each(['http', 'whep'])('reports an unreachable %s service before the load starts', { timeout: SWARM_TIMEOUT_MS }, async (scheme) => {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as { port: number };
  await new Promise((resolve) => server.close(resolve));
  const { code, err } = await harness.run(`${scheme}://127.0.0.1:${port}/`, '--for', '30s');
  expect(err()).toContain(`nothing is listening at 127.0.0.1:${port}: connection refused`);
  expect(code).toBe(104);
});

it.concurrent.each<[string[], string]>([
  [['mine.yaml'], 'quilt-swarm run mine.yaml'],
  [['run', 'mne.yaml'], 'did you mean mine.yaml?'],
  [['run', '\u201cmine.yaml\u201d'], 'the quotes became part of the file name: use mine.yaml'],
  [['run', 'htp://127.0.0.1/'], 'an address begins with http'],
  [['http://127.0.0.1/ --users 5'], 'Put only the URL in quotes'],
  [['run', 'mine.yaml', '--concurrency', '5'], 'Did you mean --users?'],
  [['http://127.0.0.1/', '--rps', '5'], 'use --rate'],
  [['run', 'mine.yaml', '-for', '5s'], 'Did you mean --for?'],
  [['run', 'mine.yaml', '--for', '5'], 'Expected a duration such as'],
])('%j', { timeout: SWARM_TIMEOUT_MS }, async (args, expectedText) => {
  const { code, err } = await harness.run(...args);
  expect(err()).toContain(expectedText);
  expect(code).toBe(104);
});

it('a node that exits before it joins ends the run with its output', { timeout: SWARM_TIMEOUT_MS }, async () => {
  // The seed serves its metrics on the given port, and the first node on the next one, which is taken here.
  const { taken, freePort } = await takenPortAfterFreeOne();
  const { code, out, err } = await harness.run('run', 'mine.yaml', '--json', '--nodes', '1', '--metrics-listen', String(freePort));
  taken.close();
  expect(err()).toMatch(/node-1: .*EADDRINUSE/);
  // The seed has a summary only if it had read the scenario by then.
  expect(out()).toContain('node-1 exited before the run started (exit code 104)');
  expect(out()).not.toContain('stopped by a signal');
  expect(code).toBe(113);
});

async function takenPortAfterFreeOne(): Promise<{ taken: Server; freePort: number }> {
  const free = createServer().listen(0, '127.0.0.1');
  await once(free, 'listening');
  const { port: freePort } = free.address() as AddressInfo;
  const taken = createServer().listen(freePort + 1, '127.0.0.1');
  const isListening = await once(taken, 'listening').then(Boolean, () => false);
  await once(free.close(), 'close');
  return isListening ? { taken, freePort } : takenPortAfterFreeOne();
}

const listFolder = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder) : []);

it.each<[string, string[], string]>([
  ['a seed', ['seed'], '.quilt'],
  ['a launch', ['launch', 'mine.yaml', '--on', 'local:eu:c1=1', '--yes', '--run-folder', 'launched'], 'launched'],
])('%s is interrupted before its swarm has formed', { timeout: SWARM_TIMEOUT_MS }, async (_what, args, folder) => {
  const directory = join(harness.folder, folder);
  harness.environment.QUILT_LOCAL_MACHINES = join(harness.folder, 'machines');
  const command = harness.start(...args);
  // The seed is up about 200 ms after its folder appears, and `until` polls too slowly for that.
  while (listFolder(directory).length === 0) await new Promise((resolve) => setTimeout(resolve, 2));
  command.child.kill('SIGINT');
  expect(await command.ended, command.err()).toBe(105);
  expect(command.err()).toContain('stopped by a signal before it started');
  expect(listFolder(directory).filter((name) => name !== 'launches')).toEqual([]);
  expect(harness.processes()).toEqual([]);
});
