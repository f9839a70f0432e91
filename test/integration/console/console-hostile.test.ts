// Tests that the console page renders untrusted text safely: markup, escape sequences, bidirectional and invisible
// characters, stacked accents, lone surrogates and very long strings. Names, events, thresholds, log lines, problems
// and hints must appear as text, with special characters escaped and the length limited.

import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import {
  ALL_VIEWS_MS_MAX,
  DESKTOP,
  FROZEN_RUN,
  goToView,
  mockNodeLogs,
  type PageHarness,
  PHONE,
  usePageHarness,
  views,
  waitForLayout,
} from '../../support/console/page-harness.ts';
import { needs } from '../../support/prerequisites.ts';

const need = needs('chromium');
const LONG = 200_000;
/** Limit for all text on the page, many times that of an ordinary report. */
const TEXT_MAX = 60_000;
const HEIGHT_PX_MAX = 30_000;

const evil = `<img src=x onerror=document.title=1>"'&lt;\u001b[31m\u0000\u0085\u202e\u2066\u200b\u{e0041}\u3164\ud800 e${'\u0301\u0302\u0303'.repeat(30)}`;
const huge = evil + 'W'.repeat(LONG);
/** Characters that must not appear in any text or accessible name. */
const FORBIDDEN_CHARACTERS =
  '[\\u0000-\\u0008\\u000b-\\u001f\\u007f-\\u009f\\u200b-\\u200f\\u2028-\\u202e\\u2060-\\u206f\\u3164\\u{e0000}-\\u{e0fff}]|[\\ud800-\\udbff](?![\\udc00-\\udfff])|\\p{M}{5}';

let harness: PageHarness;

interface Inspection {
  readonly bad: readonly string[];
  readonly made: number;
  readonly textLength: number;
  readonly overflow: number;
  readonly height: number;
}

/** Inspects the page's texts and accessible names, and counts injected elements. Form fields and the editor are exempt. */
const inspect = (page: Page): Promise<Inspection> =>
  page.evaluate(`(() => {
    const bad = new RegExp(${JSON.stringify(FORBIDDEN_CHARACTERS)}, 'u');
    const root = document.querySelector('#app');
    const attributes = [...root.querySelectorAll('*')].flatMap((element) =>
      ['aria-label', 'title', 'aria-description', 'alt'].flatMap((name) => element.getAttribute(name) ?? []));
    const texts = [];
    for (const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT); walker.nextNode(); ) texts.push(walker.currentNode.data);
    return {
      bad: [...attributes, ...texts, document.title].filter((text) => bad.test(text)).map((text) => text.slice(0, 80)),
      made: root.querySelectorAll('img, script, iframe:not(.framed), b').length,
      textLength: root.textContent.length + attributes.join('').length,
      overflow: document.documentElement.scrollWidth - document.documentElement.clientWidth,
      height: document.documentElement.scrollHeight,
    };
  })()`);

/** Mocks the scenario routes with untrusted text in every field. */
async function mockCatapult(page: Page, text: string): Promise<void> {
  const problem = { code: text.slice(0, 200), message: text, hint: text, line: 1, column: 1, key: text };
  await page.route('**/api/v1/scenarios', (route) =>
    route.fulfill({ json: [{ path: 'spike.yaml', name: text, description: text, isValid: false }] }),
  );
  await page.route('**/api/v1/plan', (route) =>
    route.fulfill({ json: { ok: false, command: `quilt-swarm plan ${text}`, problems: [problem] } }),
  );
}

describe.skipIf(need.isMissing)(need.title('untrusted text on the console page'), () => {
  usePageHarness((created) => (harness = created));

  const shownViews = views.filter(({ hash }) => hash !== '#/catapult');
  it.for([
    ['on a phone and a desktop', evil, [PHONE, DESKTOP]],
    ['far too long, on a phone', huge, [PHONE]],
  ] as const)(
    'is escaped, limited in length, and keeps the layout intact: %s',
    { timeout: ALL_VIEWS_MS_MAX },
    async ([, hostile, viewports]) => {
      const { demo, page } = await harness.open({ ...FROZEN_RUN, hostile });
      await mockNodeLogs(
        page,
        hostile,
        JSON.stringify({ level: 'error', msg: hostile, rest: hostile }),
        JSON.stringify({ level: hostile, msg: 7 }),
      );
      for (const view of shownViews) {
        await page.setViewportSize(PHONE);
        await goToView(page, demo, view);
        for (const viewport of viewports) {
          await page.setViewportSize(viewport);
          await waitForLayout(page);
          const found = await inspect(page);
          const label = `${view.name} ${viewport.width}`;
          expect.soft(found, label).toMatchObject({ bad: [], made: 0, overflow: 0 });
          expect.soft(found.textLength, label).toBeLessThan(TEXT_MAX);
          expect.soft(found.height, label).toBeLessThan(HEIGHT_PX_MAX);
        }
      }
      expect(await page.locator('#app').textContent()).toContain('<img src=x');
    },
  );

  it('is escaped in scenario problems', async () => {
    const { demo, page } = await harness.open({}, { viewport: PHONE });
    await mockCatapult(page, huge);
    await page.goto(`${demo.url}/#/catapult`);
    await page.locator('.problems li').waitFor();
    const found = await inspect(page);
    expect(found).toMatchObject({ bad: [], made: 0, overflow: 0 });
    expect(found.textLength).toBeLessThan(TEXT_MAX);
    await page.locator('.problems').getByRole('button', { name: 'more' }).first().click();
    expect((await inspect(page)).textLength, 'the expanded text is limited too').toBeLessThan(TEXT_MAX);
  });

  it('shows control characters as dots in the editor', async () => {
    const { demo, page } = await harness.open();
    await page.route('**/api/v1/scenario?*', (route) =>
      route.fulfill({ contentType: 'text/plain; charset=utf-8', body: '# a\u202eb\u0000c' }),
    );
    await page.goto(`${demo.url}/#/catapult/spike.yaml`);
    await page.locator('.cm-content').waitFor();
    expect(await page.locator('.cm-specialChar').count()).toBe(2);
    expect(await page.locator('.cm-line').first().textContent()).not.toMatch(/[\u202e\u0000]/);
  });
});
