// Tests a launch from the page in a real browser on the local cloud: selection, confirmation, progress, the run to its
// end, and a repeat from the run list.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { needs } from '../../support/prerequisites.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';
import { launchChromium } from '../../support/web/chromium.ts';

const need = needs('chromium', 'curl');

/** Each instance unpacks the program, so a launch needs over a minute when other files share the cores. */
const LAUNCH_MS_MAX = 180_000;

let harness: SwarmHarness;
let browser: Browser;
const pageErrors: string[] = [];

async function visit(link: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 1200 }, reducedMotion: 'reduce' });
  page.on('console', (message) => {
    if (message.type() === 'error' && /policy|refused to/i.test(message.text())) pageErrors.push(message.text());
  });
  page.on('pageerror', (error) => pageErrors.push(error.message));
  page.setDefaultTimeout(LAUNCH_MS_MAX);
  await page.goto(link);
  return page;
}

describe.skipIf(need.isMissing)(need.title('a launch from the page'), () => {
  beforeAll(async () => {
    harness = await createSwarmHarness();
    Object.assign(harness.environment, thinRuntimeEnvironment(), { QUILT_LOCAL_MACHINES: join(harness.folder, 'machines') });
    browser = await launchChromium();
  }, SWARM_TIMEOUT_MS);
  afterAll(async () => {
    await browser?.close();
    await harness.close();
    expect(pageErrors).toEqual([]);
  });

  it('is confirmed, shows progress, runs to its end, and is repeated and stopped', { timeout: LAUNCH_MS_MAX * 2 }, async () => {
    harness.scenario('mine', { holdS: 2 });
    const consoleProcess = harness.start('console', '--listen', '0');
    await until('the link is printed', () => consoleProcess.out().includes('\n'), SWARM_TIMEOUT_MS);
    const page = await visit(consoleProcess.out().split('\n')[0] ?? '');
    await page.getByRole('button', { name: 'Clouds' }).click();
    const rows = page.locator('.placement');
    await rows.first().getByLabel('Region').fill('eu');
    await page.getByRole('button', { name: 'Add instances' }).click();
    await rows.nth(1).getByLabel('Region').fill('us');
    await page.locator('#plan').getByText('local us 1').waitFor();
    await page.getByRole('button', { name: 'Launch…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('These machines cost nothing.').waitFor();
    await dialog.getByRole('button', { name: 'Launch', exact: true }).click();

    const card = page.getByRole('region', { name: 'Launch' });
    const command = 'quilt-swarm launch mine.yaml --on local:eu:c1=1 --on local:us:c1=1 --yes';
    await card.getByText(command, { exact: true }).waitFor();
    await card.getByText('launching 2 instances: local eu 1, local us 1').waitFor();
    await page.getByRole('timer').waitFor();
    await page.getByText('The run is over').waitFor();
    await card.getByText('all 2 instances have terminated').waitFor();
    // The chip changes only when the process exits.
    await expect.poll(() => card.locator('.chip').textContent(), { timeout: SWARM_TIMEOUT_MS }).toBe('over');

    // The second launch must last until it is stopped.
    harness.scenario('mine', { holdS: 240 });
    await page.getByRole('tab', { name: 'Results' }).click();
    await page.getByRole('button', { name: /^Run .* again$/ }).click();
    await dialog.getByText(command, { exact: true }).waitFor();
    await dialog.getByRole('button', { name: 'Launch', exact: true }).click();
    await card.getByText('in progress').waitFor();
    await card.getByText('launching 2 instances: local eu 1, local us 1').waitFor();
    // The stop button belongs either to the card or to the forming run.
    await page
      .getByRole('button', { name: /^(Stop…|Drain and stop…)$/ })
      .first()
      .click();
    await dialog.getByRole('button', { name: /^(Stop|Drain and stop)$/ }).click();
    await card.getByText(/^(stopped|over)$/).waitFor();
    await until('no launch remains', () => readdirSync(join(harness.folder, '.quilt', 'launches')).length === 0);
    consoleProcess.child.kill('SIGINT');
    expect(await consoleProcess.ended).toBe(0);
  });
});
