// Tests the HTML report that a run leaves: it equals that of `report`, a large one can be skipped, and a failure is named.

import { appendFileSync, cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, type MockInstance, vi } from 'vitest';
import { runCommand } from '../../../../node/app/finish.ts';
import { IN_PROCESS_BYTES_MAX, leaveReport } from '../../../../node/app/run/leave-report.ts';
import { showReportPath } from '../../../../node/app/run-report.ts';
import { command as reportCommand } from '../../../../node/cli/commands/report.ts';

vi.setConfig({ testTimeout: 60_000 });

let root: string;
let folder: string;
let on: MockInstance<typeof process.on>;
let printed: { stdout: string; stderr: string };
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quilt-leave-'));
  folder = join(root, 'run');
  cpSync(new URL('../../../golden/released/2615698b/run', import.meta.url), folder, { recursive: true });
  on = vi.spyOn(process, 'on').mockReturnThis();
  printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    vi.spyOn(process[name], 'write').mockImplementation((text) => {
      printed[name] += text;
      return true;
    });
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(root, { recursive: true });
});

const readPage = (): string => readFileSync(join(folder, 'report.html'), 'utf8');
const retryHint = (): string => `to try again, run quilt-swarm report ${folder}`;

/** A window that is stored again counts only once. */
function enlargeRun(): void {
  const windows = readFileSync(join(folder, 'windows.bin'));
  for (let bytes = 0; bytes <= IN_PROCESS_BYTES_MAX; bytes += windows.length) appendFileSync(join(folder, 'windows.bin'), windows);
}

it.each([
  ['small', () => {}, ''],
  ['large', enlargeRun, 'writing the HTML report; press Ctrl-C to skip it\n'],
])('writes the page of the report command for a %s run, and a copy for --out html', async (_size, prepare, stderr) => {
  prepare();
  await leaveReport(folder, { out: [`html=${join(root, 'copy.html')}`] });
  expect(printed).toEqual({ stdout: `Report: ${folder}/report.html\n`, stderr });
  const page = readPage();
  expect(readFileSync(join(root, 'copy.html'), 'utf8')).toBe(page);
  rmSync(join(folder, 'report.html'));
  await runCommand(reportCommand(), [folder]);
  expect(readPage()).toBe(page);
});

it('skips the report of a large run on a signal', async () => {
  enlargeRun();
  const left = leaveReport(folder, { out: [] });
  on.mock.calls.find(([name]) => name === 'SIGINT')?.[1]();
  await left;
  expect(printed.stderr.split('\n')[1]).toBe(`report.html was not written: it was skipped; ${retryHint()}`);
  expect([printed.stdout, existsSync(join(folder, 'report.html'))]).toEqual(['', false]);
});

it('names a report that cannot be written in one line, and still writes the copy', async () => {
  mkdirSync(join(folder, 'report.html'));
  await leaveReport(folder, { out: [`html=${join(root, 'copy.html')}`] });
  expect(printed).toEqual({ stdout: '', stderr: expect.stringMatching(`^report.html was not written: EISDIR.*; ${retryHint()}\n$`) });
  expect([existsSync(join(root, 'copy.html')), process.exitCode]).toEqual([true, undefined]);
});

it('names a copy that cannot be written, and still writes the report', async () => {
  await leaveReport(folder, { out: [`html=${root}/removed/copy.html`] });
  expect(printed.stderr).toContain(`--out html=${root}/removed/copy.html was not written: ENOENT`);
  expect(readPage()).toContain('</html>');
});

it('prints a path below the working folder as relative, and keeps it out of JSON', () => {
  showReportPath(join(process.cwd(), 'runs/a/report.html'), { json: true });
  expect(printed).toEqual({ stdout: '', stderr: 'Report: runs/a/report.html\n' });
});
