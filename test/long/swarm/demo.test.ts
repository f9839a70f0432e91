// Runs `quilt-swarm demo` as a user would: to completion, interrupted and killed. It is the first command that anyone
// tries, so a tainted run fails this test.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { entryPaths } from '../../../node/app/entry-paths.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { hasProcfs } from '../../../node/base/programs/process-status.ts';
import { haveAllExited } from '../../support/leftover-processes.ts';
import { giveToUser, type Installation, sharedInstallation, spawnOptions, TIMEOUT_MS } from '../../support/npm-package.ts';
import { PROGRESS_ROW } from '../../support/progress.ts';
import { until } from '../../support/until.ts';
import { usePrograms } from '../../support/use-programs.ts';

const WAIT_MS_MAX = 60_000;

function startDemo(flags: readonly string[] = [], installation?: Installation) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-demo-'));
  const entry = installation?.command ?? entryPaths().node;
  const options = installation === undefined ? { cwd: folder, env: process.env } : spawnOptions(giveToUser(folder));
  const child = spawn('node', [entry, 'demo', ...flags], { ...options, env: { ...options.env, TMPDIR: folder }, detached: true });
  const demo = { folder, pid: child.pid!, stdout: '', stderr: '', ended: once(child, 'close') };
  for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (chunk) => (demo[name] += chunk));
  onTestFinished(async () => {
    child.kill();
    await demo.ended;
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  return demo;
}

async function expectNoLeftovers(folder: string): Promise<void> {
  if (hasProcfs()) await until('its processes have exited', () => haveAllExited(folder), WAIT_MS_MAX);
}

describe('the demo', { timeout: TIMEOUT_MS }, () => {
  it.for(['a checkout with ffmpeg', 'the installed package'])(
    'passes from %s, with a calm output and an HTML report',
    async (variant, context) => {
      const isInstalled = variant === 'the installed package';
      if (!isInstalled) usePrograms(context, 'ffmpeg');
      const demo = isInstalled ? startDemo([], await sharedInstallation()) : startDemo(['--strict-taint']);
      const [exitCode] = await demo.ended;
      const output = demo.stderr + demo.stdout;
      expect(exitCode, output).toBe(EXIT.pass);
      expect(output).toContain('on 3 nodes (1 stopped on purpose)');
      expect(output).toContain('stopped as planned');
      expect(output).toMatch(/callers +(\d+) of \1 +[\d.]+ %.*list meetings.*all 12 thresholds are met/s);
      expect(output).not.toMatch(/warning|nodes lost|crash|are missing|not running on any node/);
      const longLines = demo.stderr.split('\n').filter((line) => line.length > 140 && !line.includes(demo.folder));
      expect(longLines).toEqual([]);
      const reportPath = resolve(demo.folder, /\nReport: (.+)\n$/.exec(demo.stdout)?.[1] ?? '');
      expect(readFileSync(reportPath, 'utf8')).toContain('node-dies');
      const { facts } = JSON.parse(readFileSync(join(dirname(reportPath), 'facts.json'), 'utf8'));
      expect(facts.isTaintStrict === true).toBe(!isInstalled);
      await expectNoLeftovers(demo.folder);
    },
  );

  it('keeps its target until the run has drained after Ctrl-C', async () => {
    const demo = startDemo(['--json', '--nodes', '2']);
    await until('the load runs on two nodes', () => /^\d\d:\d\d .* \d\/2\b/m.test(demo.stderr), WAIT_MS_MAX);
    process.kill(-demo.pid, 'SIGINT');
    expect(await demo.ended, demo.stderr).toEqual([EXIT.stoppedByOperator, null]);
    expect(JSON.parse(demo.stdout).errors.causes).toEqual([]);
    await expectNoLeftovers(demo.folder);
  });

  it('leaves no process behind when it is killed', async () => {
    const demo = startDemo();
    await until('the load runs', () => PROGRESS_ROW.test(demo.stderr), WAIT_MS_MAX);
    process.kill(demo.pid, 'SIGKILL');
    await demo.ended;
    await expectNoLeftovers(demo.folder);
  });
});
