// End-to-end tests of the console in a real browser with a real swarm: from an invalid scenario to the report by
// keyboard only, two viewers while a node dies, and a console restart under an open page. No CSP violation may occur.

import { readFileSync, writeFileSync } from 'node:fs';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../../../tools/lab/ports.ts';
import { chooseScenario } from '../../support/console/page-harness.ts';
import { needs } from '../../support/prerequisites.ts';
import {
  createSwarmHarness,
  nodeFolder,
  type StartedCommand,
  SWARM_TIMEOUT_MS,
  type SwarmHarness,
} from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';
import { launchChromium } from '../../support/web/chromium.ts';

const need = needs('chromium');

let harness: SwarmHarness;
let browser: Browser;
const pageErrors: string[] = [];

async function startConsole(port = '0'): Promise<{ ran: StartedCommand; links: readonly string[] }> {
  const ran = harness.start('console', '--listen', port, '--share');
  await until('the links are printed', () => ran.out().split('\n').length > 2, SWARM_TIMEOUT_MS);
  return { ran, links: ran.out().split('\n') };
}

/** Opens the link in a separate browser context with its own cookies. */
async function openVisitor(link = ''): Promise<{ page: Page; context: BrowserContext }> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 1600 }, reducedMotion: 'reduce' });
  const page = await context.newPage();
  page.on('console', (message) => {
    if (message.type() === 'error' && /policy|refused to/i.test(message.text())) pageErrors.push(message.text());
  });
  page.on('pageerror', (error) => pageErrors.push(error.message));
  await page.goto(link);
  page.setDefaultTimeout(SWARM_TIMEOUT_MS);
  return { page, context };
}

/** Presses Tab until the focused element has this name. */
async function tabTo(page: Page, name: string): Promise<void> {
  for (let presses = 0; presses < 80; presses++) {
    await page.keyboard.press('Tab');
    const found = await page.evaluate(
      '(document.activeElement?.getAttribute("aria-label") ?? document.activeElement?.textContent ?? "").trim()',
    );
    if (found === name) return;
  }
  throw new Error(`Tab does not reach ${name}`);
}

/** Waits until a chart has points and a heat map is shown. */
async function waitForCharts(page: Page): Promise<void> {
  const chart = page.locator('.stack .chart', { hasText: 'Users' }).first();
  await chart.locator('summary').click();
  await expect.poll(() => chart.locator('tbody tr').count(), { timeout: SWARM_TIMEOUT_MS }).toBeGreaterThan(2);
  await page.locator('canvas.heat').first().waitFor();
}

async function expectEndedRun(page: Page): Promise<void> {
  await page.locator('#run-load').waitFor();
  await waitForCharts(page);
  expect(await page.locator('.report').getByText('pass', { exact: true }).count()).toBeGreaterThan(0);
}

describe.skipIf(need.isMissing)(need.title('the console in Chromium, with a swarm'), () => {
  beforeAll(async () => {
    harness = await createSwarmHarness();
    browser = await launchChromium();
  }, SWARM_TIMEOUT_MS);
  afterAll(async () => {
    await browser?.close();
    await harness.close();
    expect(pageErrors).toEqual([]);
  });

  it('goes from an invalid scenario to the report by keyboard, and shows the run again after a reload', {
    timeout: SWARM_TIMEOUT_MS * 2,
  }, async () => {
    // Long enough to tab to a node and open its log on a slow machine.
    harness.scenario('mine', { holdS: 15 });
    const { ran, links } = await startConsole();
    const { page, context } = await openVisitor(links[0]);
    await page.getByRole('heading', { name: 'Plan' }).waitFor();
    await page.locator('.cm-content').focus();
    await page.keyboard.press('Control+Home');
    await page.keyboard.type('nane: mine\n');
    await page.getByRole('list', { name: 'Scenario problems' }).getByText('line 1').waitFor();
    const start = page.getByRole('button', { name: 'Start the run' });
    expect(await start.isDisabled()).toBe(true);
    // Undo more than was typed. The original text must remain.
    for (let presses = 0; presses < 10; presses++) await page.keyboard.press('Control+z');
    await expect.poll(() => start.isEnabled(), { timeout: SWARM_TIMEOUT_MS }).toBe(true);
    await page.locator('h1').click();
    await tabTo(page, 'Start the run');
    await page.keyboard.press('Enter');
    await page.getByRole('timer').waitFor();
    await page.getByText('of 12 planned').waitFor();
    await tabTo(page, 'node-1');
    await page.keyboard.press('Enter');
    await page.getByRole('list', { name: 'Log of node-1, newest first' }).getByRole('listitem').first().waitFor();
    await page.getByText('The run is over:').waitFor();
    await page.getByText('the log is no longer updated').waitFor();
    await page
      .getByRole('contentinfo')
      .getByText(/· swarm \w+ ·/)
      .waitFor();
    await page.locator('#run-load').waitFor();
    await page.getByRole('tab', { name: 'Results' }).click();
    await page.getByRole('link', { name: 'mine', exact: true }).click();
    await expectEndedRun(page);
    await page.getByRole('button', { name: 'Share, read only' }).click();
    await page.getByRole('dialog').getByText('works only on this computer').waitFor();
    const guest = await openVisitor(await page.getByLabel('Link', { exact: true }).inputValue());
    await page.keyboard.press('Escape');
    await expectEndedRun(guest.page);
    expect(guest.page.url()).toBe(page.url());
    expect(await guest.page.getByRole('tab').allTextContents()).toEqual(['Results']);
    expect(await guest.page.evaluate('fetch("/api/v1/runs").then(({ status }) => status)')).toBe(403);
    await guest.context.close();
    await page.getByRole('tab', { name: 'Watch' }).click();
    await page.reload();
    await page.getByText('The run is over:').waitFor();
    await waitForCharts(page);
    await context.close();
    ran.child.kill('SIGINT');
    await ran.ended;
    // A new user of a new console sees the last report first.
    const later = await startConsole();
    const { page: fresh, context: freshContext } = await openVisitor(`${later.links[0]}`);
    await expectEndedRun(fresh);
    await freshContext.close();
    later.ran.child.kill('SIGINT');
    await later.ran.ended;
  });

  it('shows the loss of a node to two viewers, and reconnects to a restarted console', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    harness.scenario('mine', { holdS: 90 });
    const evil = harness.scenario('evil', { holdS: 1 });
    writeFileSync(evil, readFileSync(evil, 'utf8').replace('name: evil', 'name: "<img src=x onerror=document.title=1>"'));
    const port = String(await freePort());
    const first = await startConsole(port);
    const { page } = await openVisitor(first.links[0]);
    const { page: other } = await openVisitor(first.links[1]);
    await page.getByRole('tab', { name: 'New test' }).click();
    await page.getByText('<img src=x').first().waitFor();
    expect(await page.locator('#app img').count(), 'names are rendered as text').toBe(0);
    await chooseScenario(page, 'mine.yaml');
    await page.getByLabel('Nodes').fill('2');
    await page.getByRole('button', { name: 'Start the run' }).click();
    await expect
      .poll(() => other.title(), { message: 'this viewer has not selected a tab', timeout: SWARM_TIMEOUT_MS })
      .toBe('forming · quilt-swarm');
    expect(await other.getByRole('tab', { name: 'Watch' }).getAttribute('aria-selected')).toBe('true');
    for (const watcher of [page, other]) await watcher.getByText('of 12 planned').waitFor();
    expect(await other.getByRole('button', { name: 'Pause' }).count(), 'a read-only session has no controls').toBe(0);
    // Without a second node, the loss of the first would end the run.
    await page.locator('.nodes tr', { hasText: 'node-2' }).waitFor();
    process.kill(harness.pidOf(nodeFolder(harness.runFolder(), 1)), 'SIGKILL');
    for (const watcher of [page, other]) await watcher.locator('.nodes tr', { hasText: 'node-1' }).getByText('lost').waitFor();

    await page.evaluate('window.isSame = true');
    first.ran.child.kill('SIGINT');
    await first.ran.ended;
    await page.getByRole('alert').filter({ hasText: 'lost' }).waitFor();
    expect(await page.getByRole('timer').count(), 'the last known data stays visible').toBe(1);
    const run = harness.runFolder();
    const second = harness.start('console', run, '--listen', port);
    await until('it listens again', () => second.out().includes('\n'), SWARM_TIMEOUT_MS);
    await page.getByRole('status').filter({ hasText: 'live' }).waitFor();
    expect(await page.evaluate('window.isSame'), 'without a reload').toBe(true);
    await page.getByRole('button', { name: 'Drain and stop…' }).click();
    await page.getByRole('button', { name: 'Drain and stop', exact: true }).click();
    for (const watcher of [page, other]) await watcher.getByText('The run is over').waitFor();
    second.child.kill('SIGINT');
    await second.ended;
  });
});
