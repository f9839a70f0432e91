// Tests a new user's path in a real browser, by keyboard only: from an empty folder and a URL to the report of a run.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../../support/prerequisites.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';
import { launchChromium } from '../../support/web/chromium.ts';

const need = needs('chromium');

let harness: SwarmHarness;
let browser: Browser;

describe.skipIf(need.isMissing)(need.title('the console in an empty folder'), () => {
  beforeAll(async () => {
    harness = await createSwarmHarness();
    browser = await launchChromium();
  }, SWARM_TIMEOUT_MS);
  afterAll(async () => {
    await browser?.close();
    await harness.close();
  });

  it('goes from a URL to the report of its run by keyboard', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const consoleCommand = harness.start('console', '--listen', '0');
    await until('the link is printed', () => consoleCommand.out().includes('\n'), SWARM_TIMEOUT_MS);
    const page = await browser.newPage({ reducedMotion: 'reduce' });
    page.setDefaultTimeout(SWARM_TIMEOUT_MS);
    await page.goto(consoleCommand.out().split('\n')[0] ?? '');
    await page.getByRole('heading', { name: 'Your first scenario' }).waitFor();
    const typeInto = async (name: string, text: string): Promise<void> => {
      await expect.poll(() => page.getByLabel(name, { exact: true }).evaluate((element) => element.matches(':focus'))).toBe(true);
      await page.keyboard.press('Control+a');
      await page.keyboard.type(text);
    };
    await typeInto('Address of your service', new URL(harness.target.url).host);
    await page.keyboard.press('Enter');
    await page.getByText('must begin with http://').waitFor();
    await typeInto('Address of your service', `${harness.target.url}/api/meetings`);
    await page.keyboard.press('Tab');
    await typeInto('Virtual users', '4');
    await page.keyboard.press('Tab');
    await typeInto('Minutes', '0.05');
    await page.keyboard.press('Tab');
    await typeInto('File', 'mine');
    await page.keyboard.press('Enter');

    const start = page.getByRole('button', { name: 'Start the run' });
    await expect.poll(() => start.evaluate((element) => element.matches(':focus')), { timeout: SWARM_TIMEOUT_MS }).toBe(true);
    expect(readFileSync(join(harness.folder, 'mine.yaml'), 'utf8')).toContain(harness.target.url);
    await page.keyboard.press('Enter');
    await page.getByText('The run is over').first().waitFor();
    await page.locator('#run-load').waitFor();
    expect(existsSync(join(harness.runFolder(), 'summary.json'))).toBe(true);
    consoleCommand.child.kill('SIGINT');
    expect(await consoleCommand.ended).toBe(0);
  });
});
