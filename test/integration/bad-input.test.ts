// Tests the commands with common input mistakes. Each must produce a readable message and the right exit code,
// without a stack trace and without creating or starting anything.

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { linux } from '../support/prerequisites.ts';
import { runInProcess } from '../support/run-command.ts';
import { builtProgram } from '../support/shared-build.ts';

const entry = await builtProgram();
/** A timeout only; no assertion depends on it. */
const TIMEOUT_MS = 60_000;

const plain = `name: plain
targets: { api: 'http://127.0.0.1:9' }
groups:
  callers:
    type: http
    load: { endpoints: 2, shape: [{ step: 100%, for: 2s }] }
    behavior: { baseUrl: '\${targets.api}', requests: [{ name: list, url: / }] }
`;
const withData = `${plain}data: { users: { file: pipe.csv } }\n`;

const files: Readonly<Record<string, string | Uint8Array>> = {
  'plain.yaml': plain,
  'data.yaml': withData,
  'table.yaml': `${plain}    description:\ndescription:\nvariables: { a: { default: 1, description: } }\ndata: { users: { file: people.csv } }\n`,
  'people.csv': 'user\nann\n',
  'curl.txt': 'curl http://127.0.0.1:9/\n',
  'empty.yaml': '',
  'circle.yaml': 'name: x\ngroups: &g\n  a: *g\n',
  'deep.yaml': `name: x\ngroups: ${'['.repeat(20_000)}${']'.repeat(20_000)}`,
  'program.yaml': Buffer.from([0x7f, 0x45, 0x4c, 0x46, 0, 0, 1, 2, 0xff, 0xfe]),
  'huge.yaml': 'a'.repeat(2 * 1024 * 1024),
};

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-bad-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  writeFileSync(join(folder, 'scout.yaml'), `watch: { logs: { errors: { file: '${join(folder, 'people.csv')}', match: ERROR } } }\n`);
  mkdirSync(join(folder, 'folder.yaml'));
  spawnSync('mkfifo', [join(folder, 'pipe.csv')]);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const quilt = (...args: string[]) => spawnSync(process.execPath, [entry, ...args], { cwd: folder, encoding: 'utf8', timeout: TIMEOUT_MS });

async function expectRefused(run: () => Promise<{ status: number | null; stderr: string }>, expected: RegExp): Promise<void> {
  const before = readdirSync(folder).sort();
  const { status, stderr } = await run();
  expect(stderr).toMatch(expected);
  expect(stderr).not.toMatch(/^\s+at /m);
  expect(status).toBe(104);
  expect(readdirSync(folder).sort()).toEqual(before);
}

it.each<[string, string[], RegExp]>([
  ['an empty scenario', ['run', 'empty.yaml'], /a scenario must be a map of keys/],
  ['a folder as the scenario', ['run', 'folder.yaml'], /is a folder/],
  ['an executable as the scenario', ['run', 'program.yaml'], /is not UTF-8 text/],
  ['a huge scenario', ['run', 'huge.yaml'], /larger than 1 MiB/],
  ['an alias inside its own anchor', ['run', 'circle.yaml'], /aliases/],
  ['a deeply nested scenario', ['run', 'deep.yaml'], /nested too deeply/],
  ['an output to a data table', ['run', 'table.yaml', '--out', 'md=a.md', '--out', 'csv=./people.csv'], /would overwrite people\.csv/],
  [
    'outputs to a scout file and to a log that it watches',
    ['run', 'plain.yaml', '--scout', 'scout.yaml', '--out', 'md=scout.yaml', '--out', 'csv=people.csv'],
    /would overwrite scout\.yaml.*\n.*would overwrite .*people\.csv/,
  ],
  ['an import over its source', ['new', '--from', 'curl.txt', '--force', 'curl.txt'], /would overwrite curl\.txt/],
  ['a duration of a month', ['run', 'plain.yaml', '--for', '30d'], /at most 7 days/],
  ['zero nodes', ['run', 'plain.yaml', '--nodes', '0'], /from 1 to 200/],
  ['a mistyped flag', ['run', 'plain.yaml', '--nodez', '3'], /Did you mean --nodes\?/],
  ['an undeclared variable', ['run', 'plain.yaml', '-e', 'rate=5'], /-e rate/],
])('%s', (_title, args, expected) => expectRefused(() => runInProcess(args, { cwd: folder }), expected));

// These need the entry point, or would block or take over the test's process if they were accepted.
it.each<[string, string[], RegExp]>([
  ['a pipe as a data file', ['run', 'data.yaml'], /pipe\.csv is a pipe or a device/],
  ['an output to the scenario', ['seed', '--scenario', 'plain.yaml', '--out', 'junit=plain.yaml'], /would overwrite plain\.yaml/],
  ['an archive over a packed file', ['bundle', '--with', 'all=.', '--out', 'people.csv'], /would overwrite a file in/],
  ['a mistyped command', ['runn', 'plain.yaml'], /Did you mean run\?/],
  ['an invalid data folder and listen address', ['seed', '--data', 'plain.yaml/x', '--listen', 'garbage'], /data folder/],
  ['an invalid ticket', ['join', 'quilt9-abc'], /version 9/],
])('%s', (_title, args, expected) => expectRefused(async () => quilt(...args), expected));

it.each([
  ['that is invalid', 'junk', 'junk is not a valid multiaddr'],
  ['without a port', '/ip4/127.0.0.1/tcp/0', 'has no port'],
])('an announced address %s', { timeout: TIMEOUT_MS }, (_title, address, expected) => {
  const { status, stderr, stdout } = quilt('seed', '--data', `seed-${expected.length}`, '--announce', address);
  expect(stderr).toContain(expected);
  expect([status, stdout]).toEqual([104, '']);
});

it.skipIf(linux.isMissing)(linux.title('folders that cannot be created'), { timeout: TIMEOUT_MS }, () => {
  for (const args of [
    ['run', 'plain.yaml', '--run-folder', '/proc/x'],
    ['seed', '--data', '/proc/x/y'],
  ]) {
    const { status, stderr } = quilt(...args);
    expect(stderr).toMatch(/cannot create/);
    expect(status).toBe(104);
  }
});

it('a refused run leaves the earlier content of its outputs', { timeout: TIMEOUT_MS }, () => {
  const path = join(folder, 'earlier.csv');
  writeFileSync(path, 'rows');
  expect(quilt('run', 'plain.yaml', '--out', 'csv=earlier.csv', '--out', 'json=missing/rows.json').status).toBe(104);
  expect(readFileSync(path, 'utf8')).toBe('rows');
});
