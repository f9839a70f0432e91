// Runs the built program with plug-ins that fail, and checks who can make a plug-in run: not a console's reader, and on
// a scout only its own file. test/smoke/package.test.ts runs working plug-ins in a swarm.

import { execFile } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openHostFaultExecutor } from '../../node/app/faults/host-faults.ts';
import { createCatapult } from '../../node/console/server/catapult.ts';
import { run } from '../../node/library/index.ts';
import { faultOf, PEER_CONTEXT, scoutFileOf } from '../support/faults/fault-harness.ts';
import { expectPassed } from '../support/results/verdicts.ts';
import { BUILD_MS_MAX, builtProgram } from '../support/shared-build.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-plugins-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
cpSync(new URL('../../scenarios/plugins', import.meta.url), folder, { recursive: true });
let program: string;
beforeAll(async () => {
  program = await builtProgram();
}, BUILD_MS_MAX);

const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
const quilt = (...args: string[]) =>
  new Promise<{ code: unknown; text: string }>((resolve) =>
    execFile(process.execPath, [program, ...args], { cwd: folder }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, text: out + err }),
    ),
  );

/** Writes NAME.ts, a variant of the example whose `members` are on line 3, and a scenario for it. Returns the scenario's text. */
function writeEndpoint(name: string, members: string): string {
  write(`${name}.ts`, `import { endpointType as base } from './tcp-connect.ts';\nexport const endpointType = { ...base,\n${members} };`);
  const text = `name: a\ngroups: { g: { type: ./${name}.ts, load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }, behavior: { target: 127.0.0.1:1 } } }\n`;
  write(`${name}.yaml`, text);
  return text;
}

const IDLE = 'prepare: async () => ({ close() {}, create: (context) => ({ run: async () => context.expect("a").close() }) })';

describe.concurrent('a plug-in that fails', { timeout: 120_000 }, () => {
  it('in targets() is reported by validate with its position', async () => {
    writeEndpoint('targets', "targets() { throw new Error('no targets'); }");
    expect(await quilt('validate', 'targets.yaml')).toEqual({ code: 104, text: expect.stringMatching(/targets\.ts:3:\d+ .*no targets/) });
  });

  it('in run() is an error of the generator with its position', async () => {
    writeEndpoint('throws', "prepare: async () => ({ close() {}, create: () => ({ run() { throw new Error('oops'); } }) })");
    const { code, text } = await quilt('run', 'throws.yaml', '--once');
    expect(code).not.toBe(0);
    expect(text).toMatch(/plugin-error.*throws\.ts:3:\d+: oops/);
  });

  // Two runs at once would compete for runs/latest.
  it('in a callback or in what it records fails the run, and the target is not blamed', { concurrent: false }, async () => {
    const misuse = `context.expect('response').set(true); context.joined(); recorder.trend('tcp_connect_duration').record(NaN);
recorder.counter('other'); await clock.until(undefined);
await new Promise((resolve) => setImmediate(() => { setImmediate(resolve); throw new Error('late'); }));`;
    writeEndpoint(
      'misuses',
      `prepare: async ({ recorder, clock }) => ({ close() {}, create: (context) => ({ async run() { ${misuse} } }) })`,
    );
    const { text } = await quilt('run', 'misuses.yaml', '--once');
    for (const pattern of [
      /misuses\.ts:3:\d+: tcp_connect_duration needs a number that is not negative, not NaN/,
      /misuses\.ts:4:\d+: other is not declared/,
      /misuses\.ts:4:\d+: clock\.until\(\) needs a time, not undefined/,
      /plugin-error.*misuses\.ts:5:\d+: late/,
    ])
      expect(text).toMatch(pattern);
    const loaded = await quilt('run', 'misuses.yaml');
    expect(loaded).toEqual({ code: 107, text: expect.stringContaining('4 errors in the plug-in, not in the target: misuses.ts:') });
  });

  it('in close() is reported with its position, and the run still passes', { concurrent: false }, async () => {
    const session = `context.expect('a').set(true); context.joined(); await clock.until(context.dueMs + 60_000, context.signal);`;
    const close = "close() { throw new Error('still open'); }";
    writeEndpoint('closes', `prepare: async ({ clock }) => ({ ${close}, create: (context) => ({ async run() { ${session} } }) })`);
    const warning = /group g \(\.\/closes\.ts\) failed to close: closes\.ts:3:\d+: still open/;
    expect(await quilt('run', 'closes.yaml', '--once')).toEqual({ code: 0, text: expect.stringMatching(warning) });
    const { exitCode, summary, stderr } = await run('closes.yaml', { cwd: folder });
    expectPassed(exitCode, JSON.stringify(summary), stderr);
    const logs = globSync('runs/*-a*/nodes/*/node.log', { cwd: folder }).map((path) => readFileSync(join(folder, path), 'utf8'));
    expect(logs.join('')).toMatch(warning);
  });

  it('to finish prepare() is named when the setup times out', { concurrent: false }, async () => {
    write('waits.yaml', `${writeEndpoint('waits', 'prepare: () => new Promise(() => {})')}setupTimeout: 20s`);
    const { code, text } = await quilt('run', 'waits.yaml', '--json');
    expect(code).toBe(100);
    expect(text).toMatch(/starting workers; \S+ was still preparing group g \(\.\/waits\.ts\) after 10s/);
  });

  it('as a CommonJS output does not show the password in its argument', async () => {
    writeEndpoint('common', IDLE);
    const start = "start(url) { throw new Error(networkCause({ code: 'ECONNREFUSED' }).cause + ' ' + new URL(url).password); }";
    write(
      'common.cjs',
      `const { networkCause } = require('quilt-swarm/plugin');\nexports.output = { apiVersion: 1, name: 'a', ${start} };`,
    );
    const result = await quilt('run', 'common.yaml', '--out', './common.cjs=redis://user:s3cret-word@127.0.0.1:1');
    expect(result).toEqual({ code: 104, text: expect.stringContaining('./common.cjs failed: connect-refused ...') });
  });

  it('to start as an output stops the command', async () => {
    writeEndpoint('idle', IDLE);
    write('refuses.ts', "export const output = { apiVersion: 1, name: 'a',\nasync start() { throw new Error('no key'); } };");
    const result = await quilt('run', 'idle.yaml', '--out', './refuses.ts=secret');
    expect(result).toEqual({ code: 104, text: expect.stringMatching(/--out \.\/refuses\.ts failed: no key \(refuses\.ts:2:\d+\)/) });
  });

  it('later as an output or a source leaves the run its summary', async () => {
    writeEndpoint('quiet', IDLE);
    write(
      'exits.ts',
      "export const output = { apiVersion: 1, name: 'a', start: async () => ({ write: () => process.exit(3), finish() {} }) };",
    );
    write(
      'hangs.ts',
      "export const metricSource = { apiVersion: 1, name: 'a', example: '', secrets: [], check: () => new Promise(() => {}), pull() {} };",
    );
    write('sources.yaml', 'sources: [{ source: ./hangs.ts, from: here, timeout: 100ms }]');
    const { text } = await quilt('run', 'quiet.yaml', '--out', './exits.ts', '--json');
    for (const part of ['./exits.ts ended early with exit code 3; its data is incomplete', '"summaryVersion"', '"code":"output-failed"'])
      expect(text).toContain(part);
    expect(text).toContain('"message":"--out ./exits.ts failed, so its data is incomplete"');
    expect((await quilt('report', '--sources', 'sources.yaml', '--out', 'html=a.html')).text).toContain('a here: too slow');
  });

  it('to load on a scout is reported with the scout file', async () => {
    write('scout.yaml', 'plugins: [./maintenance.ts, ./graphite.ts]');
    const result = await quilt('doctor', '--scout', 'scout.yaml');
    expect(result).toEqual({ code: 104, text: expect.stringMatching(/scout\.yaml.*graphite\.ts: the plug-in does not export faultType/) });
  });
});

it('run() returns the problem with a misspelled variable', async () => {
  write('variable.yaml', 'name: a\nvariables: { token: a }');
  const result = await run('variable.yaml', { cwd: folder, variables: { tokn: 'b' } });
  expect(result).toEqual({ exitCode: 104, summary: null, stderr: expect.stringContaining('did you mean token?') });
});

it('a scout refuses a plug-in that its file does not name, even if it allows all faults', async () => {
  const executor = openHostFaultExecutor(scoutFileOf({ allow: { faults: 'all', paths: [folder] } }), join(folder, 'journal'));
  for (const type of ['maintenance', join(folder, 'maintenance.ts')])
    expect(await executor.preflight(faultOf(type, { folder }), PEER_CONTEXT)).toContain('add its plug-in to plugins in scout.yaml');
  await executor.close();
});

it("the console runs a saved scenario's plug-in for the operator only", async () => {
  const marker = join(folder, 'loaded');
  const text = writeEndpoint('marks', `marker: process.getBuiltinModule('fs').writeFileSync(${JSON.stringify(marker)}, '')`);
  const plan = (isOperator: boolean, edited = text) =>
    createCatapult(folder).plan({ path: 'marks.yaml', text: edited, variables: {}, nodes: 1, machines: undefined }, isOperator);
  for (const edited of [text, text.replace('./', `${folder}/`)])
    expect(await plan(false, edited)).toMatchObject({ ok: false, problems: [{ code: 'QUILT_CODE_REFUSED' }] });
  expect(existsSync(marker)).toBe(false);
  expect(await plan(true)).toMatchObject({ ok: true });
  expect(existsSync(marker)).toBe(true);
});
