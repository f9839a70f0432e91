// Tests what a run leaves in its folder: the HTML report, whatever the verdict, and nothing secret for git to pick up.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { createRunFolder } from '../../../node/runtime/run-folder.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';
import { usePrograms } from '../../support/use-programs.ts';

vi.setConfig({ testTimeout: SWARM_TIMEOUT_MS });

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  harness.scenario('failing', { holdS: 1, threshold: 'rate>0.5' });
  harness.scenario('long', { holdS: 100 });
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

const read = (path: string): string => readFileSync(join(harness.folder, path), 'utf8');

/** Returns the page that the last line of the output names, which must be the one that `report` writes. */
async function expectReport(output: string, folder: string): Promise<string> {
  const path = `${folder}/report.html`;
  expect(output.trimEnd().split('\n').at(-1)).toBe(`Report: ${path}`);
  await harness.run('report', folder, '--out', 'html=again.html');
  expect(read(path)).toBe(read('again.html'));
  return read(path);
}

it('leaves the report of a failed run with --json, and a copy for --out html', async () => {
  const run = await harness.run('run', 'failing.yaml', '--json', '--quiet', '--out', 'html=copy.html');
  expect([run.code, JSON.parse(run.out()).verdict.exitCode], run.err()).toEqual([99, 99]);
  expect(await expectReport(run.err(), `runs/${basename(harness.runFolder())}`)).toBe(read('copy.html'));
});

it('leaves the report of a canceled run, after its summary', async () => {
  const run = harness.start('run', 'long.yaml', '--quiet');
  await until('the run has a folder', () => harness.runFolder().endsWith('long'), SWARM_TIMEOUT_MS);
  await harness.untilStatus(seedFolder(harness.runFolder()), 'the load runs', ({ sinceT0Ms }) => (sinceT0Ms ?? 0) > 1000);
  run.child.kill('SIGTERM');
  expect(await run.ended, run.err()).toBe(EXIT.stoppedByOperator);
  expect(run.out()).toContain('STOPPED');
  await expectReport(run.out(), `runs/${basename(harness.runFolder())}`);
});

it('leaves the report in the data folder of a seed', async () => {
  const seed = harness.start('seed', '--scenario', 'failing.yaml', '--data', 'seed', '--listen', '/ip4/127.0.0.1/tcp/0');
  await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
  await harness.run('join', seed.out().trim(), '--workers', '1', '--listen', '/ip4/127.0.0.1/tcp/0');
  expect(await seed.ended, seed.err()).toBe(99);
  await expectReport(seed.out(), 'seed/report');
  expect(read('seed/.gitignore')).toContain('\n*\n');
});

it.each([
  ['html=failing.yaml', 'would overwrite failing.yaml'],
  ['html=nowhere/copy.html', 'cannot be written: ENOENT'],
  ['html=', 'needs a file name'],
])('rejects --out %s before the run starts', async (output, message) => {
  const run = await harness.run('run', 'failing.yaml', '--out', output);
  expect([run.code, run.err()]).toEqual([EXIT.badConfiguration, expect.stringContaining(message)]);
  expect(read('failing.yaml')).toContain('name: failing');
});

const WITHOUT_SECRETS = ['.gitignore', 'summary.json', 'latest'];

it.for<[string, string[]]>([
  ['runs', []],
  ['.', WITHOUT_SECRETS],
  ['new/..', WITHOUT_SECRETS],
  ['mine', WITHOUT_SECRETS.map((name) => `mine/${name}`)],
])('keeps the keys of a run in %s out of git, but no file of the user', ([parent, visible], context) => {
  usePrograms(context, 'git');
  const cwd = mkdtempSync(join(harness.folder, 'project-'));
  const git = (...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  git('init');
  mkdirSync(join(cwd, 'mine'));
  writeFileSync(join(cwd, 'mine/ticket'), '');
  const folder = createRunFolder(`${cwd}/${parent}`, 'smoke', 0);
  for (const name of ['operator.key', 'ticket', 'members', 'nodes/node.key', 'summary.json']) writeFileSync(join(folder, name), '');
  const untracked = git('ls-files', '--others', '--exclude-standard').replaceAll(`${basename(folder)}/`, '');
  expect(untracked.trim().split('\n')).toEqual([...visible, 'mine/ticket']);
});
