// Compares each state of a run on the console page in Chromium with its run folder: forming next to an older run,
// running, ended, after its seed was killed, and after a reload. The page must never show data of an older run.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { storedReport } from '../../../node/app/report/stored-run.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { chooseScenario } from '../../support/console/page-harness.ts';
import { needs } from '../../support/prerequisites.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';
import { launchChromium } from '../../support/web/chromium.ts';

const chromium = needs('chromium');

/** Texts that must not appear for a run on one machine. */
const MULTI_MACHINE_TEXTS = ['Shards', 'term ', 'epoch', 'Cost'];

/** The page records each view of a forming run itself, because a slow test would miss them. */
const RECORD_FORMING_VIEWS = `{
  const app = document.getElementById('app');
  const textOf = (selector) => app.querySelector(selector)?.textContent;
  window.formingViews = [];
  new MutationObserver(() => {
    if (textOf('.top [role=status]') === 'forming' && textOf('[role=tab][aria-selected=true]') === 'Watch')
      formingViews.push({ pageText: app.innerText, charts: app.querySelectorAll('.chart').length });
  }).observe(app, { subtree: true, childList: true, characterData: true, attributes: true });
}`;

let harness: SwarmHarness;
let browser: Browser;
let page: Page;
let older: Summary;

/** Returns the summary in the newest run folder. */
const summary = (): Summary | null => storedReport(harness.runFolder())?.summary ?? null;
const runId = (): string => (JSON.parse(readFileSync(join(harness.runFolder(), 'manifest.json'), 'utf8')) as { runId: string }).runId;

const status = (): Promise<string | null> => page.getByRole('banner').getByRole('status').textContent();
const text = (): Promise<string> => page.evaluate('document.getElementById("app").innerText');

async function start(scenario: string): Promise<void> {
  const previousFolder = harness.runFolder();
  await page.getByRole('tab', { name: 'New test' }).click();
  await chooseScenario(page, `${scenario}.yaml`);
  await page.getByLabel('Nodes').fill('2');
  await page.getByRole('button', { name: 'Start the run' }).click();
  await page.getByRole('status').filter({ hasText: 'forming' }).waitFor();
  await until('the run has a folder', () => harness.runFolder() !== previousFolder, SWARM_TIMEOUT_MS);
}

/** Checks that verdict, metrics and footer match the stored report. */
async function expectReport(): Promise<void> {
  const stored = summary();
  if (stored === null) throw new Error('the folder has no report');
  const { run, verdict, load } = stored;
  const report = page.getByRole('article', { name: `Report of run ${run.runId}` });
  await report.waitFor();
  expect(await page.getByRole('article').count()).toBe(1);
  const end = await page.getByRole('region', { name: 'End of the run' }).textContent();
  expect(end).toContain(`The run is over: ${verdict.verdict}`);
  expect(await report.locator('.chip').first().textContent()).toBe(verdict.verdict);
  expect(await report.getByText(`exit code ${verdict.exitCode}`).count()).toBe(1);
  const [, started] = await report.locator('#run-load tbody tr:last-child td').allTextContents();
  expect(Number.parseInt(started ?? '', 10)).toBe(load.total.started);
  for (const { selector } of stored.thresholds) expect(await report.textContent()).toContain(selector);
  expect(await status()).toBe('run over');
  await expect.poll(() => page.getByRole('contentinfo').textContent()).toMatch(/· (swarm|run) \w+ · run over ·/);
  const pageText = await text();
  for (const forbidden of ['ended without a run', ...MULTI_MACHINE_TEXTS]) expect(pageText).not.toContain(forbidden);
}

describe.skipIf(chromium.isMissing)(chromium.title('the page matches the run folder'), () => {
  beforeAll(async () => {
    harness = await createSwarmHarness();
    const path = harness.scenario('older', { holdS: 1 });
    await harness.run('run', path, '-n', '1', '--quiet');
    const stored = summary();
    if (stored === null) throw new Error('the older run has no report');
    older = stored;
    harness.scenario('mine', { holdS: 8 });
    harness.scenario('killed', { holdS: 60 });
    const consoleProcess = harness.start('console', '--listen', '127.0.0.1:0');
    await until('the link is printed', () => consoleProcess.out().includes('\n'), SWARM_TIMEOUT_MS);
    browser = await launchChromium();
    page = await browser.newPage({ viewport: { width: 1280, height: 1600 }, reducedMotion: 'reduce' });
    page.setDefaultTimeout(SWARM_TIMEOUT_MS);
    await page.goto(consoleProcess.out().split('\n')[0] ?? '');
  }, SWARM_TIMEOUT_MS * 2);
  afterAll(async () => {
    await browser?.close();
    await harness?.close();
  });

  it(
    'before a start: shows the previous run',
    async () => {
      await page.getByRole('tab', { name: 'Watch' }).click();
      await expectReport();
    },
    SWARM_TIMEOUT_MS,
  );

  it(
    'forming: shows nothing of the previous run',
    async () => {
      await page.evaluate(RECORD_FORMING_VIEWS);
      await start('mine');
      await until('the swarm has formed', async () => (await status()) !== 'forming', SWARM_TIMEOUT_MS);
      const views = await page.evaluate<{ pageText: string; charts: number }[]>('formingViews');
      expect(views).not.toEqual([]);
      for (const { pageText, charts } of views) {
        for (const staleText of ['The run is over', 'exit code', older.run.runId]) expect(pageText).not.toContain(staleText);
        expect(charts).toBe(0);
      }
      expect(summary()).toBe(null);
    },
    SWARM_TIMEOUT_MS,
  );

  it(
    'running: shows the run ID, scenario and nodes',
    async () => {
      await page.locator('.overview .chip', { hasText: 'running' }).waitFor();
      expect(await status()).toBe('live');
      expect(await page.locator('.overview .scenario').textContent()).toBe(`mine · run ${runId()}`);
      const nodes = await page.getByRole('table', { name: 'Nodes', exact: true }).locator('tbody th').allTextContents();
      expect(nodes.sort()).toEqual(readdirSync(join(harness.runFolder(), 'nodes')).sort());
      const pageText = await text();
      for (const forbidden of ['The run is over', ...MULTI_MACHINE_TEXTS]) expect(pageText).not.toContain(forbidden);
      expect(existsSync(join(harness.runFolder(), 'summary.json'))).toBe(false);
    },
    SWARM_TIMEOUT_MS,
  );

  it(
    'ended: shows the report, with the live view collapsed',
    async () => {
      await page.getByText('The run is over:').waitFor();
      await until('the console has detected the end', async () => (await text()).includes('Its nodes have exited'), SWARM_TIMEOUT_MS);
      await expectReport();
      expect(await page.getByRole('table', { name: 'Groups' }).count()).toBe(0);
      await page.getByText('Last live view').click();
      await page.getByRole('table', { name: 'Groups' }).waitFor();
    },
    SWARM_TIMEOUT_MS,
  );

  it(
    'reloaded: shows the same report',
    async () => {
      await page.reload();
      await expectReport();
    },
    SWARM_TIMEOUT_MS,
  );

  it(
    "seed killed: shows a node's local report and labels it as such",
    async () => {
      await start('killed');
      await page.locator('.overview .chip', { hasText: 'running' }).waitFor();
      process.kill(harness.pidOf(seedFolder(harness.runFolder())), 'SIGKILL');
      await page.getByText('The run is over:').waitFor();
      const author = summary()?.run.madeAloneBy;
      expect(author, basename(harness.runFolder())).toMatch(/^node-\d$/);
      await until(
        'the last report is shown',
        async () => (await text()).includes(`measured by ${summary()?.run.madeAloneBy} only`),
        SWARM_TIMEOUT_MS,
      );
      await expectReport();
      await page.reload();
      await expectReport();
    },
    SWARM_TIMEOUT_MS,
  );

  it(
    'all nodes killed: shows the measurements and the failure as `report` does, also in a new console',
    async () => {
      await start('killed');
      await page.locator('.overview .chip', { hasText: 'running' }).waitFor();
      await until('windows were recorded', () => statSync(join(harness.runFolder(), 'windows.bin')).size > 5000, SWARM_TIMEOUT_MS);
      for (const name of readdirSync(join(harness.runFolder(), 'nodes')))
        process.kill(harness.pidOf(join(harness.runFolder(), 'nodes', name)), 'SIGKILL');
      const expectLoss = async (): Promise<void> => {
        const report = page.getByRole('article', { name: `Report of run ${runId()}` });
        await report.getByText('the coordinator was lost').first().waitFor();
        await report.getByRole('table', { name: 'Requests' }).waitFor();
      };
      await expectLoss();
      expect(await status()).toBe('run over');
      const newConsole = harness.start('console', '--listen', '127.0.0.1:0');
      await until('the link is printed', () => newConsole.out().includes('\n'), SWARM_TIMEOUT_MS);
      await page.goto(newConsole.out().split('\n')[0] ?? '');
      await expectLoss();
    },
    SWARM_TIMEOUT_MS,
  );
});
