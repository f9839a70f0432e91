// Tests that the console keeps secrets out of its responses and off the command lines of its runs, while an operator can
// still edit a scenario, run an imported one and repeat a run.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createCatapult } from '../../../node/console/server/catapult.ts';
import { closeConsoles, createConsoleHarness } from '../../support/console/console-harness.ts';

const MARKER = `M${randomUUID().slice(0, 8)}`;
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'quilt-console-secrets-')));
// The console looks for its runs in the working folder.
process.chdir(folder);
const catapult = createCatapult(folder);
const operator = await createConsoleHarness('operator', catapult);
const reader = await createConsoleHarness('reader', catapult);

function commandLineOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

const firstRequest = Promise.withResolvers<{ url: string; commandLines: string }>();
const server = createServer(({ url = '' }, response) => {
  firstRequest.resolve({ url, commandLines: readdirSync('/proc').map(commandLineOf).join() });
  response.end();
});
await once(server.listen(0, '127.0.0.1'), 'listening');
afterAll(async () => {
  server.close();
  await closeConsoles();
  process.chdir(tmpdir());
  rmSync(folder, { recursive: true, force: true });
});

const SCENARIO = `name: a
variables: { token: ${MARKER}-default, apiKey: { secret: true }, room: blue }
groups:
  a:
    type: http
    load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }
    behavior:
      think: 500ms
      headers: { authorization: Bearer ${MARKER}-written }
      requests: [{ url: 'http://127.0.0.1:${(server.address() as AddressInfo).port}/\${vars.token}/\${vars.apiKey}/\${vars.room}' }]
`;
writeFileSync('a.yaml', SCENARIO);
writeFileSync('a.secrets.env', `apiKey=${MARKER}-file\ntoken=${MARKER}-replaced\n`);

const textFor = async ({ app, bearer }: typeof reader): Promise<string> =>
  (await app.inject({ url: '/api/v1/scenario?path=a.yaml', headers: { host: '127.0.0.1', ...bearer() } })).body;
const plan = async ({ ask }: typeof reader, text: string) => (await ask('POST', '/api/v1/plan', { body: { path: 'a.yaml', text } })).body;

it('gives an operator the text as it is, and a reader a masked text that can be planned', async () => {
  expect(await textFor(operator)).toBe(SCENARIO);
  const masked = await textFor(reader);
  const views = [await plan(reader, masked), await plan(operator, SCENARIO)];
  for (const view of views) expect(view).toMatchObject({ ok: true, variables: { token: '...', apiKey: '', room: 'blue' } });
  expect(masked + JSON.stringify(views)).not.toContain(MARKER);
});

it("plans a reader's own text without the files and the secrets of the folder", async () => {
  const view = await plan(reader, `${SCENARIO}data: { t: { file: a.secrets.env } }\n`);
  expect(view.problems).toMatchObject([{ message: 'has no value' }, { message: expect.stringContaining('does not exist') }]);
  expect(view.variables).toEqual({ token: '...', apiKey: '', room: 'blue' });
});

it('saves the secrets of an imported file beside its scenario, and uses them', async () => {
  const base64 = Buffer.from(`curl http://127.0.0.1:1/ -u "ann:${MARKER}'#1"`).toString('base64');
  const { body } = await operator.ask('POST', '/api/v1/files', { body: { name: 'b.txt', base64 } });
  expect(body).toMatchObject({ files: ['b.yaml', 'b.secrets.env'] });
  expect(statSync('b.secrets.env').mode & 0o777).toBe(0o600);
  const text = readFileSync('b.yaml', 'utf8');
  const view = (await operator.ask('POST', '/api/v1/plan', { body: { path: 'b.yaml', text } })).body;
  expect(view).toMatchObject({ ok: true, start: 'quilt-swarm run b.yaml -n 2 --env-file b.secrets.env' });
  expect(text + JSON.stringify([body, view])).not.toContain(MARKER);
});

it('masks the stored run of an earlier release, also if one of its values is very long', async () => {
  const run = join('runs', '2020-01-01T00-00-00-old');
  cpSync(new URL('../../golden/released/2615698b/run', import.meta.url), run, { recursive: true });
  const started = JSON.parse(readFileSync(join(run, 'started.json'), 'utf8'));
  const variables = { token: MARKER, assertion: 'a'.repeat(5000) };
  writeFileSync(join(run, 'started.json'), JSON.stringify({ ...started, variables, words: ['a.yaml', '-e', `token=${MARKER}`] }));
  const summary = JSON.parse(readFileSync(join(run, 'summary.json'), 'utf8'));
  summary.run.endMessage = `GET /${MARKER}?key=other`;
  writeFileSync(join(run, 'summary.json'), JSON.stringify(summary));
  const { body } = await reader.ask('GET', `/api/v1/${run}/summary`);
  expect(body).toMatchObject({ run: { endMessage: 'GET /...?key=...' }, verdict: summary.verdict });
  expect((await operator.ask('GET', `/api/v1/${run}/again`)).body.command).toContain('a.yaml -e token=...');
  rmSync(run, { recursive: true });
});

it('starts a run without a secret on a command line or in the run folder, and repeats it only with its secrets', async () => {
  const variables = { token: `${MARKER}-typed`, room: 'red' };
  const started = await operator.ask('POST', '/api/v1/runs', { body: { path: 'a.yaml', nodes: 1, variables } });
  expect(started.body.command).toBe('quilt-swarm run a.yaml -n 1 -e token=... -e room=red --env-file a.secrets.env');
  const { url, commandLines } = await firstRequest.promise;
  expect(url).toBe(`/${MARKER}-typed/${MARKER}-file/red`);
  expect(commandLines).toContain('room=red');
  expect(commandLines).not.toContain(MARKER);
  await expect.poll(() => catapult.startedHere()?.isRunning, { timeout: 60_000 }).toBe(false);

  const files = readdirSync('runs', { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name));
  expect(paths.filter((path) => /\/(blobs|bundles)\//.test(path) || readFileSync(path).includes(MARKER))).toEqual([]);

  writeFileSync('a.secrets.env', `apiKey=${MARKER}-file\n`);
  const again = (await operator.ask('GET', '/api/v1/runs/latest/again')).body;
  expect(again).toMatchObject({ problems: [], isChanged: false, request: { variables: { room: 'red' } } });
  expect(JSON.stringify(again)).not.toContain(MARKER);
  // Another console does not know the typed token, and must not use the default in its place.
  expect(await createCatapult(folder).rerun('latest', undefined)).toMatchObject({
    problems: [{ code: 'QUILT_NOT_KEPT', message: 'the run folder does not record the value of token' }],
  });
}, 120_000);
