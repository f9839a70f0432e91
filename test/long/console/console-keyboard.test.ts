// Tests the console page by keyboard: Tab reaches every control in document order with a visible focus and no trap,
// Escape closes panels and restores the focus, and a disabled start button explains the reason.

import type { Locator, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { goToView, openLogin, type PageHarness, type PageView, usePageHarness, views } from '../../support/console/page-harness.ts';
import { needs } from '../../support/prerequisites.ts';

const chromium = needs('chromium');
const STOPS_MAX = 250;

let harness: PageHarness;

const view = (viewName: string): PageView => {
  const found = views.find(({ name }) => name === viewName);
  if (found === undefined) throw new Error(`no view is named ${viewName}`);
  return found;
};

/** Numbers all expected tab stops in document order, and returns their markup. A tab list counts once. */
const numberTabStops = (page: Page): Promise<string[]> =>
  page.evaluate(`(() => {
    const found = [];
    const walk = (root) => {
      for (const element of root.querySelectorAll('*')) {
        if (element.shadowRoot) walk(element.shadowRoot);
        const isStop = element.matches('button, a[href], summary, input, select, [tabindex="0"]') && !element.disabled && element.tabIndex >= 0;
        if (!isStop || !element.checkVisibility()) continue;
        element.stopNumber = found.length;
        found.push(element.outerHTML.slice(0, 90));
      }
    };
    walk(document);
    return found;
  })()`);

/** Returns the number of the focused element, and any problem with its focus indicator. */
const focusState = (page: Page): Promise<{ at: number | null; fault: string }> =>
  page.evaluate(`(() => {
    let element = document.activeElement;
    while (element?.shadowRoot?.activeElement) element = element.shadowRoot.activeElement;
    if (!element || element === document.body) return { at: null, fault: '' };
    const ring = getComputedStyle(element.getRootNode().host ?? element);
    const box = element.getBoundingClientRect();
    const top = element.closest('.top, .skip') ? 0 : document.querySelector('.top').getBoundingClientRect().bottom;
    const fault = ring.outlineStyle === 'none' || parseFloat(ring.outlineWidth) < 2 ? 'no ring'
      : box.bottom <= top || box.top >= innerHeight ? 'out of sight' : '';
    return { at: element.stopNumber ?? -1, fault: fault && fault + ': ' + element.outerHTML.slice(0, 90) };
  })()`);

const hasFocus = (locator: Locator): Promise<boolean> => locator.evaluate((element) => element.matches(':focus'));

describe.skipIf(chromium.isMissing)(chromium.title('the console page by keyboard'), () => {
  usePageHarness((created) => (harness = created));

  it.each(['Scoreboard', 'Scoreboard, log of a node', 'Catapult, with problems', 'Runs', 'Report'])(
    'reaches every control in order, with a visible focus and no trap: %s',
    async (name) => {
      // Use few nodes and no lost one, because reordered rows would change the tab order.
      const { demo, page } = await harness.open({ nodes: 4, hours: 0.12 });
      await goToView(page, demo, view(name));
      const stops = await numberTabStops(page);
      await page.evaluate(
        'document.activeElement.blur(); getSelection().removeAllRanges(); document.body.tabIndex = -1; document.body.focus()',
      );
      expect(stops.length).toBeGreaterThan(3);
      const visited: number[] = [];
      const problems: string[] = [];
      for (let presses = 0; presses < STOPS_MAX; presses++) {
        await page.keyboard.press('Tab');
        const { at, fault } = await focusState(page);
        if (at === null || at === visited[0]) break;
        visited.push(at);
        if (fault !== '') problems.push(fault);
      }
      expect(problems).toEqual([]);
      expect(visited.map((at) => stops[at] ?? 'an unexpected tab stop')).toEqual(stops);
    },
  );

  it('skips to the content', async () => {
    const { demo, page } = await harness.open();
    await goToView(page, demo, view('Runs'));
    await page.keyboard.press('Tab');
    expect(await page.evaluate('document.activeElement.textContent')).toBe('Skip to content');
    await page.keyboard.press('Enter');
    await page.keyboard.press('Tab');
    expect(await page.evaluate('document.activeElement.closest("#page") !== null')).toBe(true);
  });

  it("focuses a node's log when it opens, and restores the focus on Escape", async () => {
    const { demo, page } = await harness.open();
    await goToView(page, demo, view('Scoreboard'));
    const opener = page.getByRole('button', { name: 'node-2', exact: true });
    await opener.focus();
    await page.keyboard.press('Enter');
    const log = page.getByRole('region', { name: 'Log of node-2' });
    await log.waitFor();
    await expect.poll(() => hasFocus(log)).toBe(true);
    await page.keyboard.press('Escape');
    await log.waitFor({ state: 'detached' });
    await expect.poll(() => hasFocus(opener)).toBe(true);
  });

  it('confirms a stop, and cancels on Escape', async () => {
    const { demo, page } = await harness.open();
    await goToView(page, demo, view('Scoreboard, log of a node'));
    const opener = page.getByRole('button', { name: 'Stop now…' });
    await opener.focus();
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor();
    expect(await page.evaluate('document.activeElement.closest("dialog") !== null')).toBe(true);
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
    expect(await hasFocus(opener)).toBe(true);
    expect(await page.getByRole('region', { name: 'Log of node-2' }).count(), 'only the dialog was closed').toBe(1);
    expect(demo.orders).toEqual([]);
  });

  it('leaves the editor with Tab, even while completions are shown', async () => {
    const { demo, page } = await harness.open();
    await goToView(page, demo, view('Catapult'));
    const text = page.getByRole('textbox', { name: 'Scenario, YAML' });
    await text.click();
    await page.keyboard.press('Control+Home');
    await page.keyboard.type('thre');
    await page.locator('.cm-tooltip-autocomplete').waitFor();
    await page.keyboard.press('Tab');
    await page.locator('.cm-tooltip-autocomplete').waitFor({ state: 'detached' });
    expect(
      await page.evaluate('document.activeElement.closest(".editor") === null && document.activeElement.closest("#page") !== null'),
    ).toBe(true);
    await page.keyboard.press('Shift+Tab');
    expect(await hasFocus(text)).toBe(true);
    await page.getByText('Tab leaves the editor').waitFor();
  });

  it('explains why a run cannot start, and jumps to the line', async () => {
    const { demo, page } = await harness.open();
    await goToView(page, demo, view('Catapult, with problems'));
    expect(await page.getByRole('button', { name: 'Start the run' }).isDisabled()).toBe(true);
    await page.getByText('Cannot start: the scenario has a problem, in line 1.').waitFor();
    await page.keyboard.press('Control+End');
    await page.getByRole('button', { name: 'line 1' }).focus();
    await page.keyboard.press('Enter');
    await page.keyboard.type('# ');
    await expect.poll(() => page.locator('.cm-line').first().textContent()).toBe('# broken: 1');
  });

  it('logs in', async () => {
    const { demo, page } = await harness.open();
    await openLogin(page, demo);
    expect(await page.evaluate('document.activeElement.id')).toBe('code');
    await page.route('**/api/v1/login', (route) => route.fulfill({ status: 401, json: { message: 'this link was used already' } }));
    await page.keyboard.type('wrong');
    await page.keyboard.press('Enter');
    await page.getByRole('status').filter({ hasText: 'this link was used already' }).waitFor();
    // The browser logs every error response.
    expect(harness.takeErrors()).toEqual([expect.stringContaining('401')]);
  });
});
