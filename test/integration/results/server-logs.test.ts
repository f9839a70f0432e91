// Follows a server's log through a scout to the run folder, an S3 bucket, the summary, an example and `logs`.

import { once } from 'node:events';
import { appendFileSync, readFileSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { examplesOf } from '../../../node/app/report/stored-run.ts';
import { openFauxqsHarness, type S3Harness } from '../../support/results/store-harnesses.ts';
import { BUILD_MS_MAX } from '../../support/shared-build.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const SECRETS = { variable: 'zebra-Quux-7781', data: 'Walrus-pw-5512', setup: 'Otter-4417-from-setup' };
const MARKUP = '<img src=x onerror=alert(1)>';
let requestCount = 0;
let logPath: string;
const server = createServer((request, response) => {
  if (request.url === '/login') return void response.end(JSON.stringify({ token: SECRETS.setup }));
  const id = `logged-${++requestCount}`;
  if (requestCount === 3) renameSync(logPath, `${logPath}.1`);
  appendFileSync(logPath, `${id} failed ${MARKUP} for ${request.headers['x-note']} ${btoa(`x${SECRETS.variable}`)}\n`);
  response.writeHead(503, { 'x-request-id': id }).end();
});
let harness: SwarmHarness;
let s3: S3Harness;
let store: string;
let printed: string;

beforeAll(async () => {
  [harness, s3] = await Promise.all([createSwarmHarness(), openFauxqsHarness()]);
  Object.assign(harness.environment, { AWS_ENDPOINT_URL_S3: s3.url, AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  logPath = join(realpathSync(harness.folder), 'app.log');
  const headers = { 'x-note': '${vars.apiToken} ${data.password} ${setup.token}' };
  const files = {
    'app.log': 'from before the run\n',
    'users.csv': `name,password\nann,${SECRETS.data}\n`,
    'scout.yaml': JSON.stringify({
      labels: { host: 'web1' },
      watch: { logs: { app: { file: logPath, upload: true }, gone: { file: `${logPath}.gone`, upload: true } } },
    }),
    'logged.yaml': JSON.stringify({
      name: 'logged',
      variables: { apiToken: { default: SECRETS.variable } },
      data: { users: { file: 'users.csv' } },
      setup: [{ url: `${url}/login`, captures: { token: { json: '$.token' } } }],
      groups: {
        users: {
          type: 'http',
          data: 'users',
          load: { endpoints: 4, shape: [{ step: '100%', for: '2s' }] },
          behavior: { think: '200ms', requests: [{ url, headers }] },
        },
      },
    }),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(harness.folder, name), text);
  store = `s3://${s3.bucket}/logs`;
  const run = await harness.run('run', 'logged.yaml', '--scout', 'scout.yaml', '--artifacts', store);
  expect(run.code, run.err()).toBe(99);
  printed = run.out();
}, BUILD_MS_MAX + SWARM_TIMEOUT_MS);
afterAll(async () => {
  server.close();
  await Promise.all([harness.close(), s3.close()]);
});

describe('the server logs of a run', { timeout: SWARM_TIMEOUT_MS }, () => {
  it('are the same in the folder and the store, complete and without secrets', async () => {
    const [fromFolder, fromStore] = [
      await harness.runInProcess('logs', '--log', 'app'),
      await harness.run('logs', 'web1', store, '--log', 'app'),
    ];
    expect(fromStore.out()).toBe(fromFolder.out());
    const ids = [...fromFolder.out().matchAll(/^\S+Z \S+ web1\/app (logged-\d+) failed .* for \*\*\* \*\*\* \*\*\* \w{0,2}\*\*\*/gm)];
    expect(new Set(ids.map(([, id]) => id)).size, fromFolder.out() + fromFolder.err()).toBe(requestCount);
    expect(fromFolder.out().trimEnd().split('\n')).toHaveLength(requestCount);
  });

  it('name what is missing, in the summary, in a later report and in a search', async () => {
    const search = await harness.runInProcess('logs', store, '--grep', 'no such text');
    for (const text of [printed, (await harness.runInProcess('report', store)).out(), search.err()])
      expect(text).toContain('log gone of web1: it cannot be read');
    expect([search.code, search.out()]).toEqual([0, '']);
  });

  it('give an example its own line, which stays text', async () => {
    const example = examplesOf(harness.runFolder()).examples.find(({ reason }) => reason.kind === 'error')!;
    const line = `${example.identifiers[0]?.value} failed ${MARKUP}`;
    expect(example.serverLog?.lines).toContainEqual(expect.objectContaining({ source: 'web1/app', text: expect.stringContaining(line) }));
    expect((await harness.runInProcess('examples', store, example.id)).out()).toContain(`web1/app ${line}`);
    await harness.runInProcess('report', '--out', 'html=report.html');
    const html = readFileSync(join(harness.folder, 'report.html'), 'utf8');
    expect([html.includes('failed &lt;img'), html.includes(MARKUP)]).toEqual([true, false]);
  });

  it("include a node's log, by its name, after the run", async () => {
    for (const where of [harness.runFolder(), store])
      expect((await harness.runInProcess('logs', 'node-1', where)).out()).toMatch(/node-1\/node .*"leaving"/);
  });
});
