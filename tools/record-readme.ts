// Runs the README's ramp, writes what it printed into the README, and saves two charts of its report as docs/ramp.png.
// Run it on an idle machine that has Chromium: node tools/record-readme.ts

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { chromium } from 'playwright-core';
import { out } from '../node/adapters/terminal.ts';
import { chromiumProgram } from '../node/app/doctor/checks.ts';
import { findExecutable } from '../node/base/programs/find-executable.ts';
import { blockOf, runReadmeRamp } from './docs/readme-ramp.ts';
import { rootPath, withSwarmHarness } from './lab/swarm-harness.ts';

const readmePath = join(rootPath, 'README.md');
const picturePath = join(rootPath, 'docs/ramp.png');
const VIEWPORT = { width: 1200, height: 2000 };
/** The report has no space around its charts. */
const MARGIN_STYLE = '.charts { padding: 12px; }';

async function saveCharts(reportPath: string): Promise<void> {
  const browser = await chromium.launch({ executablePath: findExecutable(chromiumProgram()), args: ['--no-sandbox'] });
  try {
    const page = await browser.newPage({ viewport: VIEWPORT, colorScheme: 'light' });
    await page.goto(pathToFileURL(reportPath).href);
    await page.locator('.charts', { hasText: 'Throughput against load' }).screenshot({ path: picturePath, style: MARGIN_STYLE });
  } finally {
    await browser.close();
  }
}

await withSwarmHarness(async (harness) => {
  const { summary, runFolder } = await runReadmeRamp(harness, readmePath);
  await saveCharts(join(runFolder, 'report.html'));
  const readme = readFileSync(readmePath, 'utf8');
  const recordedReadme = readme.replace(blockOf(readme, 'text'), () => summary);
  writeFileSync(readmePath, recordedReadme);
  out(summary);
});
