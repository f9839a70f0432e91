import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { builtProgram } from '../../support/shared-build.ts';

const released = resolve(import.meta.dirname, '../../golden/released');
const entry = await builtProgram();

let cwd = '';
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'quilt-report-verb-'));
  cpSync(join(released, '2615698b'), cwd, { recursive: true });
});
afterEach(() => rmSync(cwd, { recursive: true, force: true }));

const report = (...args: string[]) => spawnSync(process.execPath, [entry, 'report', ...args], { cwd, encoding: 'utf8' });
const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');

it.each(readdirSync(released))('opens the run of release %s', (release) => {
  cpSync(join(released, release, 'run'), join(cwd, release), { recursive: true });
  expect(report(release)).toMatchObject({ status: 0, stdout: expect.stringMatching(/^ {2}PASS/m) });
});

it('treats an empty variable as one that is not set', () => {
  const env = { ...process.env, QUILT_SUMMARY_MODE: '' };
  const result = spawnSync(process.execPath, [entry, 'report', 'run'], { cwd, env, encoding: 'utf8' });
  expect(result).toMatchObject({ status: 0, stdout: expect.stringMatching(/^\n {2}sample: .* for \d+ s/) });
});

it('writes the page into the run folder, with its annotations', () => {
  expect(report('run', '--annotate', '3s=build <412>')).toMatchObject({
    status: 0,
    stderr: '',
    stdout: expect.stringMatching(/\nReport: run\/report.html\n$/),
  });
  expect(read('run/report.html')).toMatch(/build &[#\w]+;412/);
});

it('writes the page to the working directory when the run folder is not writable', () => {
  mkdirSync(join(cwd, 'run/report.html'));
  expect(report('run')).toMatchObject({ status: 0, stderr: '', stdout: expect.stringMatching(/\nReport: report.html\n$/) });
});

it('writes only the requested outputs with --json', () => {
  const { stdout } = report('dir:evidence', '--json', '--out', 'json=analysis.json');
  expect(JSON.parse(read('analysis.json'))).toMatchObject({ analysisVersion: 1, summary: JSON.parse(stdout) });
  expect(existsSync(join(cwd, 'report.html'))).toBe(false);
});

it.each(['--out=pdf=x', '--out=csv=nowhere/x', '--annotate=14:05=v2'])('rejects %s before reading the run', (flag) => {
  expect(report('run', flag)).toMatchObject({ status: EXIT.badConfiguration, stdout: '' });
});
