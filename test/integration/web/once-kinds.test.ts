// Tests that `run --once` runs one iteration of every kind of scenario, and how it shows the steps on a terminal.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { groupOf, runOnce, runOnceInProcess, writeScenario } from '../../support/web/once-helpers.ts';

let harness: SwarmHarness;
let baseUrl: string;
let requests: string[];

const server = createServer(({ url = '' }, response) => {
  requests.push(url);
  if (url === '/hang') return;
  if (url === '/login') return response.writeHead(302, { location: '/home' }).end();
  response.writeHead(url.startsWith('/missing') ? 404 : 200).end(`{"id":7,"body":"of ${url}"}`);
});
const write = (name: string, text: string): void => writeFileSync(join(harness.folder, name), text);

beforeAll(async () => {
  harness = await createSwarmHarness();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  baseUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  write('people.csv', 'user\nann\nbob\ncyd\n');
}, SWARM_TIMEOUT_MS);
beforeEach(() => {
  requests = [];
});
afterAll(() => {
  server.close().closeAllConnections();
  return harness.close();
});

const HOUR = [{ step: '100%', for: '1h' }];
const journey = (behavior: object = {}, overrides: object = {}): object =>
  groupOf('http', { baseUrl, requests: [{ url: '/' }], ...behavior }, { load: { endpoints: 3, shape: HOUR }, ...overrides });
const withRow = (behavior: object = {}): object => journey({ requests: [{ url: '/${data.user}' }], ...behavior }, { data: 'people' });
const table = (options: object): object => ({ data: { people: { file: 'people.csv', ...options } } });

test.each<[string, () => object[], object, string[]]>([
  ['shared iterations', () => [journey({ iterations: 30 })], {}, ['/']],
  ['fewer shared iterations than users', () => [journey({ iterations: 1 })], {}, ['/']],
  ['iterations for each user', () => [journey({ repeat: 30 })], {}, ['/']],
  ['pacing', () => [journey({ every: '10m' })], {}, ['/']],
  ['an arrival rate', () => [journey({}, { load: { rate: 0.01, shape: HOUR }, stay: '1ms' })], {}, ['/']],
  ['a late start', () => [journey({ start: '10m' }, { load: { endpoints: 3, shape: [{ hold: '1h' }, ...HOUR] } })], {}, ['/']],
  ['churn', () => [journey({}, { stay: '1m', pause: '10m' })], {}, ['/']],
  ['weights', () => [journey({ requests: [{ choose: [1, 9].map((weight) => ({ weight, requests: [{ url: '/' }] })) }] })], {}, ['/']],
  [
    'a repeated request, whose rounds a later step may depend on',
    () => [journey({ requests: [{ url: '/', repeat: 5000, think: '5s' }] })],
    {},
    Array(5000).fill('/'),
  ],
  ['rows that are used once', () => [withRow({ iterations: 3 })], table({ unique: true, per: 'iteration' }), ['/ann']],
  [
    'rows in random order',
    () => [withRow({ iterations: 3 })],
    table({ per: 'iteration', order: 'random' }),
    [expect.stringMatching(/^\/\w{3}$/)],
  ],
  [
    'rows that groups divide',
    () => [withRow({ iterations: 2 }), withRow({ iterations: 1 })],
    table({ unique: true, per: 'iteration' }),
    ['/ann', '/cyd'],
  ],
  ['meetings', () => [journey({ iterations: 9 }, { meetings: 'round-robin' })], { meetings: { count: 3 } }, ['/']],
  ['a fault', () => [journey()], { faults: { cut: { at: '0s', cut: '100%' } } }, ['/']],
  ['an impairment', () => [journey({}, { impairment: { delay: '1ms' } })], {}, ['/']],
  [
    'some users that are offline',
    () => Array(6).fill(journey({ timeout: '5s' }, { impairment: [{ percentage: '49%', preset: 'offline' }] })),
    {},
    Array(6).fill('/'),
  ],
])('runs one iteration of a scenario with %s', async (_, groupsOf, rest, expected) => {
  const groups = Object.fromEntries(groupsOf().map((group, index) => [`users${index}`, group]));
  const run = await runOnceInProcess(harness, { ...rest, groups });
  expect([run.code, requests.sort()]).toEqual([0, expected]);
});

test('runs one iteration of scripts with shared and own iterations', async () => {
  write('visit.mjs', "export default async (user) => void (await user.fetch('/'));");
  const script = (options: object): object => groupOf('script', { file: './visit.mjs', baseUrl, ...options });
  const run = await runOnce(harness, { groups: { shared: script({ iterations: 300 }), own: script({ repeat: 30 }) } });
  expect([run.results, requests]).toEqual([{ shared: 'passed', own: 'passed' }, ['/', '/']]);
});

test('tries the other groups if one cannot be prepared', async () => {
  write('broken.mjs', "throw new Error('no license');");
  const browser = groupOf('browser', { url: baseUrl, script: './broken.mjs', chromium: process.execPath });
  const run = await runOnce(harness, { groups: { browser, users: journey() } });
  expect(run.results).toEqual({ browser: expect.stringMatching(/^it cannot be tried on this machine: .*no license/), users: 'passed' });
  expect(run.code).toBe(100);
});

describe('on a terminal of 80 columns', () => {
  async function linesOf(...args: string[]): Promise<string[]> {
    const { isTTY, columns } = process.stdout;
    Object.assign(process.stdout, { isTTY: true, columns: 80 });
    onTestFinished(() => void Object.assign(process.stdout, { isTTY, columns }));
    const result = await harness.runInProcess('run', ...args, '--once', '--no-color');
    return result
      .out()
      .replaceAll(baseUrl, 'URL')
      .replace(/ +/g, ' ')
      .replace(/[\d.]+ ms/g, 'N ms')
      .split('\n');
  }
  const scenarioOf = (steps: object[], rest: object = {}): string =>
    writeScenario(harness, { ...rest, groups: { users: journey({ onFailure: 'continue', requests: steps }) } });
  const stepLines = (lines: string[]): string[] => lines.filter((line) => /^[✓✗] users (?!http:)/.test(line));
  const bodies = (lines: string[]): string[] => lines.flatMap((line) => /< .*"of (.*)"/.exec(line)?.[1] ?? []);

  test('shows a line for each step, and the exchange of only the first failure', async () => {
    const lines = await linesOf(
      scenarioOf([
        { name: 'log in', url: '/login', captures: { id: '$.id' }, checks: [{ json: '$.id', equals: 7 }] },
        { name: 'issue 1', url: '/missing/${captured.id}' },
        { url: '/wrong', checks: [{ json: '$.id', equals: 8 }] },
        { url: '/hang', timeout: '100ms' },
      ]),
    );
    expect(stepLines(lines)).toEqual([
      '✓ users log in 302→200 N ms 1 check, id=7',
      '✗ users issue 1 404 N ms',
      '✗ users GET /wrong 200 N ms 0 of 1 check',
      '✗ users GET /hang --- N ms',
    ]);
    expect(bodies(lines)).toEqual(['/missing/7']);
    const resultAt = lines.findIndex((line) => line.includes('http: failed'));
    expect(lines[resultAt + 1]).toBe(' > GET URL/missing/7');
  });

  test('keeps the findings of parallel requests apart', async () => {
    const parallel = [{ url: '/a', captures: { a: '$.id' } }, { url: '/missing' }, { url: '/b', checks: [{ json: '$.id', equals: 7 }] }];
    expect(stepLines(await linesOf(scenarioOf([{ parallel }]))).sort()).toEqual([
      '✓ users GET /a 200 N ms a=7',
      '✓ users GET /b 200 N ms 1 check',
      '✗ users GET /missing 404 N ms',
    ]);
  });

  test('does not blame a request for the next one, which cannot be rendered', async () => {
    const lines = await linesOf(scenarioOf([{ url: '/a', captures: { a: { json: '$.a', optional: true } } }, { url: '/${captured.a}' }]));
    expect(stepLines(lines)).toEqual(['✓ users GET /a 200 N ms no a', expect.stringMatching(/^✗ users generator error cannot-render/)]);
    expect(bodies(lines)).toEqual(['/a']);
  });

  test('shows the exchange with which the setup failed', async () => {
    const setup = [{ url: `${baseUrl}/a` }, { url: `${baseUrl}/missing` }];
    expect(bodies(await linesOf(scenarioOf([{ url: '/' }], { setup, teardown: [{ url: `${baseUrl}/b` }] })))).toEqual(['/missing']);
  });

  test('shows every response with --verbose, and that of a URL', async () => {
    expect(bodies(await linesOf(scenarioOf([{ url: '/a' }, { url: '/b' }]), '--verbose'))).toEqual(['/a', '/b']);
    expect(bodies(await linesOf(`${baseUrl}/c`))).toEqual(['/c']);
  });
});
