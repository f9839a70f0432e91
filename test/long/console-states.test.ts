// Each state of a run as the console's page tells it, in Chromium, beside what the run's folder says at that moment: a
// run that forms in a folder with an older one, one that runs, that has ended, that lost who started it, and the page
// loaded anew. What the page says of another run than the folder's newest is a failure.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { storedReport } from '../../node/commands/parts/stored-run.ts';
import type { Summary } from '../../node/report/summary-types.ts';
import { launchChromium } from '../support/chromium.ts';
import { needs } from '../support/parts.ts';
import { createSwarmKit, PATIENCE_MS, type SwarmKit, seedFolder } from '../support/swarm-kit.ts';
import { until } from '../support/until.ts';

const need = needs('chromium');

/** What a run on one machine has no use for. */
const OF_MANY = ['Shards', 'term ', 'epoch', 'Cost'];

let kit: SwarmKit;
let browser: Browser;
let page: Page;
let older: Summary;

/** What the newest run's folder says. */
const summary = (): Summary | null => storedReport(kit.runFolder())?.summary ?? null;
const runId = (): string => (JSON.parse(readFileSync(join(kit.runFolder(), 'manifest.json'), 'utf8')) as { runId: string }).runId;

const stand = (): Promise<string | null> => page.getByRole('banner').getByRole('status').textContent();
const text = (): Promise<string> => page.evaluate('document.getElementById("app").innerText');

async function start(scenario: string): Promise<void> {
  const before = kit.runFolder();
  await page.getByRole('tab', { name: 'Catapult' }).click();
  await page.getByRole('button', { name: new RegExp(scenario) }).click();
  await page.getByLabel('Nodes').fill('2');
  await page.getByRole('button', { name: 'Start the run' }).click();
  await page.getByRole('status').filter({ hasText: 'forming' }).waitFor();
  await until('the run has a folder', () => kit.runFolder() !== before, PATIENCE_MS);
}

/** Verdict, figures and foot are those of the folder's report. */
async function tellsReport(): Promise<void> {
  const told = summary();
  if (told === null) throw new Error('the folder has no report');
  const { run, verdict, load } = told;
  const report = page.getByRole('article', { name: `Report of run ${run.runId}` });
  await report.waitFor();
  expect(await page.getByRole('article').count()).toBe(1);
  const end = await page.getByRole('region', { name: 'The end' }).textContent();
  expect(end).toContain(`The run is over: ${verdict.verdict}`);
  expect(await report.locator('.chip').first().textContent()).toBe(verdict.verdict);
  expect(await report.getByText(`exit code ${verdict.exitCode}`).count()).toBe(1);
  expect(await report.locator('.figure', { hasText: 'Started' }).first().textContent()).toContain(`Started${load.total.started} `);
  for (const { selector } of told.thresholds) expect(await report.textContent()).toContain(selector);
  expect(await stand()).toBe('run over');
  expect(await page.getByRole('contentinfo').textContent()).toMatch(/· (swarm|run) \w+ · run over ·/);
  const said = await text();
  for (const not of ['ended without a run', ...OF_MANY]) expect(said).not.toContain(not);
}

describe.skipIf(need.isMissing)(need.title('the page and the run folder say the same'), () => {
  beforeAll(async () => {
    kit = await createSwarmKit();
    const path = kit.scenario('older', { holdS: 1 });
    await kit.run('run', path, '-n', '1', '--quiet');
    const told = summary();
    if (told === null) throw new Error('the older run has no report');
    older = told;
    kit.scenario('mine', { holdS: 8 });
    kit.scenario('killed', { holdS: 60 });
    const console_ = kit.start('console', '--listen', '127.0.0.1:0');
    await until('there is a link', () => console_.out().includes('\n'), PATIENCE_MS);
    browser = await launchChromium();
    page = await browser.newPage({ viewport: { width: 1280, height: 1600 }, reducedMotion: 'reduce' });
    page.setDefaultTimeout(PATIENCE_MS);
    await page.goto(console_.out().split('\n')[0] ?? '');
  }, PATIENCE_MS * 2);
  afterAll(async () => {
    await browser?.close();
    await kit?.close();
  });

  it(
    'before anything was started: the run before, as such',
    async () => {
      await page.getByRole('tab', { name: 'Scoreboard' }).click();
      await tellsReport();
    },
    PATIENCE_MS,
  );

  it(
    'forming: nothing of the run before, from the first second',
    async () => {
      await start('mine');
      let looks = 0;
      for (; (await stand()) === 'forming'; looks++) {
        const said = await text();
        for (const old of ['The run is over', 'Load delivered', older.run.runId]) expect(said).not.toContain(old);
        const charts = await page.locator('.chart').count();
        if ((await stand()) === 'forming') expect(charts).toBe(0);
      }
      expect(looks).toBeGreaterThan(3);
      expect(summary()).toBe(null);
    },
    PATIENCE_MS,
  );

  it(
    'running: its id, its scenario and its nodes',
    async () => {
      await page.locator('.overview .chip', { hasText: 'running' }).waitFor();
      expect(await stand()).toBe('live');
      expect(await page.locator('.overview .scenario').textContent()).toBe(`mine · run ${runId()}`);
      const nodes = await page.getByRole('table', { name: 'Nodes', exact: true }).locator('tbody th').allTextContents();
      expect(nodes.sort()).toEqual(readdirSync(join(kit.runFolder(), 'nodes')).sort());
      const said = await text();
      for (const not of ['The run is over', ...OF_MANY]) expect(said).not.toContain(not);
      expect(existsSync(join(kit.runFolder(), 'summary.json'))).toBe(false);
    },
    PATIENCE_MS,
  );

  it(
    'ended: the report, with the board folded away',
    async () => {
      await page.getByText('The run is over:').waitFor();
      await until('the console has heard the end', async () => (await text()).includes('Its nodes are gone'), PATIENCE_MS);
      await tellsReport();
      expect(await page.getByRole('table', { name: 'Groups' }).count()).toBe(0);
      await page.getByText('as it was last seen').click();
      await page.getByRole('table', { name: 'Groups' }).waitFor();
    },
    PATIENCE_MS,
  );

  it(
    'reloaded: the same',
    async () => {
      await page.reload();
      await tellsReport();
    },
    PATIENCE_MS,
  );

  it(
    'lost: who started it was killed, and what its nodes saw says that it is theirs',
    async () => {
      await start('killed');
      await page.locator('.overview .chip', { hasText: 'running' }).waitFor();
      process.kill(kit.pidOf(seedFolder(kit.runFolder())), 'SIGKILL');
      await page.getByText('The run is over:').waitFor();
      const author = summary()?.run.madeAloneBy;
      expect(author, basename(kit.runFolder())).toMatch(/^node-\d$/);
      await until(
        'the last report is there',
        async () => (await text()).includes(`as ${summary()?.run.madeAloneBy} alone saw it`),
        PATIENCE_MS,
      );
      await tellsReport();
      await page.reload();
      await tellsReport();
    },
    PATIENCE_MS,
  );

  it(
    'killed, all of it: what was measured, and that it failed, as `report` has it; also of a console that begins then',
    async () => {
      await start('killed');
      await page.locator('.overview .chip', { hasText: 'running' }).waitFor();
      await until('there are figures', () => statSync(join(kit.runFolder(), 'windows.bin')).size > 5000, PATIENCE_MS);
      for (const name of readdirSync(join(kit.runFolder(), 'nodes')))
        process.kill(kit.pidOf(join(kit.runFolder(), 'nodes', name)), 'SIGKILL');
      const tellsLoss = async (): Promise<void> => {
        const report = page.getByRole('article', { name: `Report of run ${runId()}` });
        await report.getByText('the coordinator was lost').first().waitFor();
        await report.getByRole('table', { name: 'Requests' }).waitFor();
      };
      await tellsLoss();
      expect(await stand()).toBe('run over');
      const later = kit.start('console', '--listen', '127.0.0.1:0');
      await until('there is a link', () => later.out().includes('\n'), PATIENCE_MS);
      await page.goto(later.out().split('\n')[0] ?? '');
      await tellsLoss();
    },
    PATIENCE_MS,
  );
});
