// Accessibility tests of the console page: axe-core on every view, and on the richest views in dark mode and on a
// phone; no horizontal overflow on phones or at 200 % and 400 % zoom; touch target sizes; forced colors; reduced
// motion. Views are listed in test/support/console/page-harness.ts.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { AxeResults } from 'axe-core';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import {
  ALL_VIEWS_MS_MAX,
  DESKTOP,
  FROZEN_RUN,
  goToView,
  horizontalOverflow,
  openLogin,
  type PageHarness,
  PHONE,
  usePageHarness,
  views,
  waitForLayout,
} from '../../support/console/page-harness.ts';
import { needs } from '../../support/prerequisites.ts';

const need = needs('chromium');
const RULES = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'];
/** Two phones, and a desktop at 200 % and 400 % zoom. */
const NARROW_VIEWPORTS = [PHONE, { width: 414, height: 896 }, { width: 640, height: 450 }, { width: 320, height: 256 }];
/** WCAG 2.2, 2.5.8 */
const TARGET_PX_MIN = 24;
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

let harness: PageHarness;

const SCANS_MAX = 5;

/** Returns only the violations, because transferring the whole result is slow. */
const SCAN = `axe.run(document, ${JSON.stringify({ runOnly: RULES, resultTypes: ['violations'] })}).then(({ violations }) => violations)`;

/**
 * Returns one line per axe violation. A scan is not atomic, and a response can change the page during it, so a violation must
 * persist. The script is injected through the debugging protocol, which the CSP does not restrict.
 */
async function violations(page: Page): Promise<string[]> {
  await page.evaluate(axe);
  for (let scans = 1; ; scans++) {
    await waitForLayout(page);
    const found = await page.evaluate<AxeResults['violations']>(SCAN);
    if (found.length === 0 || scans === SCANS_MAX)
      return found.flatMap(({ id, help, nodes }) => nodes.map(({ target }) => `${id}: ${help}: ${target.join(' ')}`));
  }
}

/** Returns the touch targets that are too small. */
const findSmallTargets = (page: Page): Promise<string[]> =>
  page.evaluate(`[...document.querySelectorAll('button, a, summary, input, select, [tabindex="0"]')]
    .map((element) => ({ element, box: element.getBoundingClientRect() }))
    .filter(({ element, box }) => box.width > 0 && !element.matches('.skip') && Math.min(box.width, box.height) < ${TARGET_PX_MIN})
    .map(({ element, box }) => element.outerHTML.slice(0, 80) + ' ' + box.width + 'x' + box.height)`);

describe.skipIf(need.isMissing)(need.title('accessibility of the console page'), () => {
  usePageHarness((created) => (harness = created));

  it('has no axe-core violations', { timeout: ALL_VIEWS_MS_MAX }, async () => {
    const { demo, page } = await harness.open(FROZEN_RUN, { colorScheme: 'light', viewport: DESKTOP });
    for (const view of views) {
      await goToView(page, demo, view);
      expect.soft(await violations(page), view.name).toEqual([]);
    }
    await openLogin(page, demo);
    expect(await violations(page), 'login').toEqual([]);
  });

  const looks: ReadonlyArray<readonly [string, BrowserContextOptions]> = [
    ['dark, on a phone', { colorScheme: 'dark', viewport: PHONE, hasTouch: true }],
    ['dark, on a desktop', { colorScheme: 'dark', viewport: DESKTOP }],
    ['light, on a phone', { colorScheme: 'light', viewport: PHONE }],
  ];
  it.each(looks)('has no violations with other colors or widths: %s', { timeout: ALL_VIEWS_MS_MAX }, async (_name, look) => {
    const { demo, page } = await harness.open(FROZEN_RUN, look);
    for (const view of views.filter(({ name }) => ['Scoreboard', 'Catapult, with problems', 'Report'].includes(name))) {
      await goToView(page, demo, view);
      expect.soft(await violations(page), view.name).toEqual([]);
    }
  });

  it('fits and has large enough touch targets on phones and at 200 % and 400 % zoom', { timeout: ALL_VIEWS_MS_MAX }, async () => {
    const { demo, page } = await harness.open(FROZEN_RUN, { viewport: PHONE, hasTouch: true });
    const measure = async (name: string): Promise<void> => {
      for (const viewport of NARROW_VIEWPORTS) {
        await page.setViewportSize(viewport);
        const message = `${name} ${viewport.width}`;
        await expect.poll(() => horizontalOverflow(page), { message }).toBe(0);
        await expect.poll(() => findSmallTargets(page), { message }).toEqual([]);
      }
    };
    for (const view of views) {
      await goToView(page, demo, view);
      await measure(view.name);
    }
    await openLogin(page, demo);
    await measure('login');
  });

  it('has enough contrast on hover', async () => {
    const { demo, page } = await harness.open({ ...FROZEN_RUN, groups: 1 }, { colorScheme: 'light', viewport: DESKTOP });
    await page.goto(`${demo.url}/#/catapult`);
    const start = page.getByRole('button', { name: 'Start the run' });
    await expect.poll(() => start.isEnabled()).toBe(true);
    await start.hover();
    expect(await violations(page)).toEqual([]);
    await page.goto(`${demo.url}/#/live`);
    await page.getByRole('button', { name: 'Stop now…' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Stop now' }).hover();
    expect(await violations(page)).toEqual([]);
  });

  it('makes a table a tab stop only while it scrolls', async () => {
    const { demo, page } = await harness.open(FROZEN_RUN, { viewport: PHONE });
    await page.goto(`${demo.url}/#/live`);
    const groups = page.getByRole('group', { name: 'Groups, scrollable' });
    await groups.focus();
    await page.keyboard.press('ArrowRight');
    await expect.poll(() => groups.evaluate((element) => element.scrollLeft)).toBeGreaterThan(0);
    await page.locator('h1').click();
    await page.setViewportSize(DESKTOP);
    await expect.poll(() => groups.count()).toBe(0);
  });

  it('supports forced colors and reduced motion', async () => {
    const { demo, page } = await harness.open(FROZEN_RUN, { forcedColors: 'active' });
    await page.goto(`${demo.url}/#/live`);
    await page.locator('.bar-fill').first().waitFor();
    const style = (selector: string, name: string): Promise<string> =>
      page.evaluate(`getComputedStyle(document.querySelector('${selector}')).${name}`);
    expect(await style('.bar.bad .bar-fill', 'backgroundColor')).not.toBe(await style('.bar', 'backgroundColor'));
    expect(await style('.chip', 'borderTopWidth')).not.toBe('0px');
    expect(await style('[role=tab][aria-selected=true]', 'outlineStyle')).toBe('solid');
    expect(await style('.bar-fill', 'transitionDuration'), 'reduced motion').toBe('0s');
  });

  it('prints a report in black on white, with complete tables and no buttons', async () => {
    const { demo, page } = await harness.open({ ...FROZEN_RUN, nodes: 20 }, { colorScheme: 'dark' });
    await page.goto(`${demo.url}/#/runs/2026-11-27T08-00-00-rush-hour`);
    await page.locator('#run-files').waitFor();
    await page.emulateMedia({ media: 'print' });
    await page.setViewportSize({ width: 720, height: 1000 });
    expect(await page.evaluate('getComputedStyle(document.body).backgroundColor')).toBe('rgb(255, 255, 255)');
    expect(await page.locator('.top').isVisible()).toBe(false);
    expect(await page.getByRole('button').filter({ visible: true }).count()).toBe(0);
    // The charts take their new width in a later frame.
    await expect.poll(() => horizontalOverflow(page)).toBe(0);
    expect(
      await page.evaluate(
        '[...document.querySelectorAll(".scroll")].filter((one) => getComputedStyle(one).overflowX !== "visible").length',
      ),
    ).toBe(0);
  });
});
