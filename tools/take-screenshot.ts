// Regenerates scoreboard.png, the README's screenshot of the console shortly before the end of the demo scenario, which
// kills one node. Run it on an idle machine, in a checkout that was built (`npm run build`):
// node tools/take-screenshot.ts [FILE]
//
// Reduce the result to 256 colors, for example with ffmpeg's `palettegen` and `paletteuse`, because the npm archive contains it.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { out } from '../node/adapters/terminal.ts';
import { chromiumProgram } from '../node/app/doctor/checks.ts';
import { findExecutable } from '../node/base/programs/find-executable.ts';
import { startTarget } from '../node/target/target.ts';

const program = fileURLToPath(new URL('../node/quilt-swarm.mjs', import.meta.url));
const scenario = fileURLToPath(new URL('../scenarios/demo.yaml', import.meta.url));
const defaultPath = fileURLToPath(new URL('../docs/scoreboard.png', import.meta.url));
const VIEWPORT = { width: 1280, height: 2400 };
/** Margin below the run controls, which follow the stacked charts. */
const MARGIN_PX = 12;
/** By this time the charts show the loss of the node and the recovery. */
const CAPTURE_TIME = /^00:1[6-8]\s*\//;

/** Returns the console link that the run prints. */
async function readConsoleLink(run: ChildProcess): Promise<string> {
  if (run.stderr !== null)
    for await (const line of createInterface({ input: run.stderr })) {
      const [, link] = /^console: (\S+)/.exec(line) ?? [];
      if (link !== undefined) return link;
    }
  throw new Error('the run printed no link');
}

const folder = mkdtempSync(join(tmpdir(), 'quilt-picture-'));
const target = await startTarget({});
// Only two meetings, so that a busy machine can keep up with their media.
const flags = ['-e', 'meetings=2', '-e', `target=${target.url}`, '-e', `sip=127.0.0.1:${target.sipPort}`, '--run-folder', folder];
const run = spawn(process.execPath, [program, 'run', scenario, '-n', '3', '--console', ...flags], { stdio: ['ignore', 'ignore', 'pipe'] });
const ended = new Promise((resolve) => run.once('close', resolve));
const browser = await chromium.launch({
  executablePath: findExecutable(chromiumProgram()),
  args: ['--no-sandbox', '--disable-dev-shm-usage'],
});
try {
  const page = await browser.newPage({ viewport: VIEWPORT, colorScheme: 'light', reducedMotion: 'reduce' });
  await page.goto(await readConsoleLink(run));
  run.stderr?.resume();
  const waitForClock = (pattern: RegExp): Promise<void> =>
    page.getByRole('timer').filter({ hasText: pattern }).waitFor({ timeout: 120_000 });
  await waitForClock(CAPTURE_TIME);
  const controls = await page.getByRole('region', { name: 'Run controls' }).boundingBox();
  const height = controls === null ? VIEWPORT.height : Math.round(controls.y + controls.height + MARGIN_PX);
  await page.screenshot({ path: process.argv[2] ?? defaultPath, clip: { x: 0, y: 0, width: VIEWPORT.width, height } });
  out(`wrote ${process.argv[2] ?? defaultPath}`);
} finally {
  await browser.close();
  run.kill('SIGINT');
  await ended;
  await target.stop();
  rmSync(folder, { recursive: true, force: true });
}
