// Tests the first minutes of a user who has not read the documentation. A URL is enough to get a result, common
// mistakes get a suggestion, and Ctrl-C before the run starts leaves nothing behind.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readdirSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  harness.scenario('mine', { holdS: 1 });
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

it('a URL without a scheme produces a result and an equivalent scenario file', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const command = await harness.run('--users', '5', '--for', '2s', new URL(harness.target.url).host, '--json');
  expectPassed(command.code, command.out(), command.err());
  const { run, requests, thresholds, nodes } = JSON.parse(command.out()) as Summary;
  expect(requests?.rows[0]).toMatchObject({ name: 'GET /', failed: 0 });
  expect(thresholds).toHaveLength(2);
  // Such a small load needs only one node, which starts three times faster than four.
  expect(nodes.filter(({ role }) => role === 'load')).toHaveLength(1);
  expect(run.source).toBe('url');
  expect(command.err()).toContain(': 5 users for 2 s, 1 s between requests\n');
  expect(JSON.parse((await harness.run('report', 'runs/latest', '--json')).out()).run.source).toBe('url');
  expect((await harness.run('validate', 'runs/latest/scenario.yaml')).code).toBe(0);
});

it('a URL run explains that -n is not the number of requests', async () => {
  const command = await harness.run(harness.target.url, '-n', '200');
  expect([command.code, command.err()]).toEqual([104, expect.stringContaining('it is not the number of requests')]);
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
  const port = await freePort();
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
  const { taken, seedPort } = await takenPortAfterFreeOne();
  const { code, out, err } = await harness.run('run', 'mine.yaml', '--json', '--nodes', '1', '--metrics-listen', String(seedPort));
  taken.close();
  expect(err()).toMatch(/node-1: .*EADDRINUSE/);
  // The seed has a summary only if it had read the scenario by then.
  expect(out()).toContain('node-1 exited before the run started (exit code 104)');
  expect(out()).not.toContain('stopped by a signal');
  expect(code).toBe(113);
});

async function takenPortAfterFreeOne(): Promise<{ taken: Server; seedPort: number }> {
  const seedPort = await freePort();
  const taken = createServer().listen(seedPort + 1, '127.0.0.1');
  const isListening = await once(taken, 'listening').then(Boolean, () => false);
  return isListening ? { taken, seedPort } : takenPortAfterFreeOne();
}

const listFolder = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder).filter((name) => name !== '.gitignore') : []);

it.each<[string, string[], string]>([
  ['a seed', ['seed', '--out', 'json=rows.fifo'], '.quilt'],
  ['a launch', ['launch', 'mine.yaml', '--on', 'local:eu:c1=1', '--yes', '--run-folder', 'launched'], 'launched'],
])('%s is interrupted before its swarm has formed', { timeout: SWARM_TIMEOUT_MS }, async (_what, args, folder) => {
  const directory = join(harness.folder, folder);
  harness.environment.QUILT_LOCAL_MACHINES = join(harness.folder, 'machines');
  // After it has created its folder, the seed blocks until its output has a reader, and the launch packs the program.
  const fifo = join(harness.folder, 'rows.fifo');
  execFileSync('mkfifo', [fifo]);
  onTestFinished(() => rmSync(fifo));
  const command = harness.start(...args);
  await until('the folder exists', () => listFolder(directory).length > 0, SWARM_TIMEOUT_MS);
  command.child.kill('SIGINT');
  const reader = openSync(fifo, 'r+');
  onTestFinished(() => closeSync(reader));
  expect(await command.ended, command.err()).toBe(105);
  expect(command.err()).toContain('stopped by a signal before it started');
  expect(listFolder(directory).filter((name) => name !== 'launches')).toEqual([]);
  expect(harness.processes()).toEqual([]);
});
