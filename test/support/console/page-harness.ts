// Opens the console page in Chromium against the demo server (test/support/console-demo/server.ts) and records browser errors,
// including CSP violations. Pages and servers are closed after each test. Add every new view to `views`, so that the
// tests of all views cover it.

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import type { StartedProcessView } from '../../../node/console/protocol.ts';
import { type DemoServer, type DemoServerInit, startDemo } from '../console-demo/server.ts';
import { BUILD_MS_MAX, sharedBuild } from '../shared-build.ts';
import { lowerTestPriority } from '../test-priority.ts';
import { launchChromium } from '../web/chromium.ts';

export interface PageHarness {
  /** Folder of the built page. */
  readonly folder: string;
  open(init?: DemoServerInit, contextOptions?: BrowserContextOptions): Promise<{ demo: DemoServer; page: Page }>;
  /** Returns and clears the browser errors recorded so far. */
  takeErrors(): string[];
  /** Closes all pages and demo servers, but not the browser. */
  closePages(): Promise<void>;
  close(): Promise<void>;
}

export interface PageView {
  readonly name: string;
  readonly hash: string;
  /** Selector of the element that appears when the view is complete. */
  readonly readySelector: string;
  /** User actions that lead to the view. */
  readonly navigate?: (page: Page, demo: DemoServer) => Promise<void>;
}

export const DESKTOP = { width: 1280, height: 900 } as const;
export const PHONE = { width: 360, height: 740 } as const;

/** For tests that need no progress. Drawing a run that advances takes a tenth of a core for as long as its page is open. */
export const FROZEN_RUN: DemoServerInit = { isFrozen: true, tickMs: 2000 };

/** A run that another process started while the console's own run is in progress. */
const otherRun: StartedProcessView = {
  command: 'quilt-swarm run spike.yaml -n 2',
  verb: 'run',
  isRunning: true,
  exitCode: null,
  said: [],
  run: '2026-11-28T08-00-10-spike',
  hasFailed: false,
  isOfOthers: true,
  beside: { run: '2026-11-28T08-00-00-rush-hour', isOwn: true },
};

export const views: readonly PageView[] = [
  { name: 'Scoreboard', hash: '#/live', readySelector: '.events li' },
  {
    name: 'Scoreboard, chart data tables open',
    hash: '#/live',
    readySelector: '.chart table tbody tr',
    navigate: (page) => page.evaluate('for (const behind of document.querySelectorAll("details.table-behind")) behind.open = true'),
  },
  {
    name: 'Scoreboard, log of a node',
    hash: '#/live',
    readySelector: '.log-lines li',
    navigate: (page) => page.getByRole('button', { name: 'node-2', exact: true }).click(),
  },
  {
    name: 'Scoreboard, stop confirmation',
    hash: '#/live',
    readySelector: 'dialog[open]',
    navigate: (page) => page.getByRole('button', { name: 'Drain and stop…' }).click(),
  },
  {
    name: 'Scoreboard, connection lost',
    hash: '#/live',
    readySelector: '.banner',
    navigate: async (_page, demo) => demo.cut(),
  },
  { name: 'Catapult', hash: '#/catapult', readySelector: '.curve svg' },
  {
    name: 'Catapult, on clouds',
    hash: '#/catapult',
    readySelector: '.placement',
    navigate: (page) => page.getByRole('button', { name: 'Clouds' }).click(),
  },
  {
    name: 'Catapult, forms for a threshold and a spike',
    hash: '#/catapult',
    readySelector: '.edit-forms form',
    navigate: (page) => page.getByText('Add a threshold or a spike').click(),
  },
  {
    name: 'Catapult, with problems',
    hash: '#/catapult',
    readySelector: '.problems li',
    async navigate(page) {
      await page.locator('.cm-content').click();
      await page.keyboard.press('Control+Home');
      await page.keyboard.type('broken: 1\n');
    },
  },
  {
    name: 'Catapult, a new scenario with invalid fields',
    hash: '#/catapult/new',
    readySelector: '.new-scenario [aria-invalid=true]',
    async navigate(page) {
      await page.getByLabel('Minutes').fill('soon');
      await page.keyboard.press('Enter');
    },
  },
  {
    name: 'Catapult, from a file',
    hash: '#/catapult/new',
    readySelector: '.curve svg',
    async navigate(page) {
      await page.getByLabel('Or from a file').setInputFiles({ name: 'visit.har', mimeType: '', buffer: Buffer.from('{}') });
      await page.locator('.taken li').first().waitFor();
    },
  },
  { name: 'Runs', hash: '#/runs', readySelector: 'tbody tr' },
  // The examples are fetched apart from the report, and add controls to it.
  { name: 'Report', hash: '#/runs/2026-11-27T08-00-00-rush-hour', readySelector: '#page:has(#run-files) #examples' },
  {
    name: 'Report, examples of an error',
    hash: '#/runs/2026-11-27T08-00-00-rush-hour',
    readySelector: '.ex-ladder',
    navigate: (page) => page.locator('#run-errors .ex-link').click(),
  },
  { name: 'Comparison', hash: '#/runs/a/b', readySelector: '.framed.loaded' },
  {
    name: 'Scoreboard, a second run in progress',
    hash: '#/live',
    readySelector: '.other-run button',
    navigate: async (_page, demo) => demo.send({ type: 'started', started: otherRun }),
  },
  {
    name: 'Scoreboard, after the end',
    hash: '#/live',
    readySelector: '.last-seen[open] .nodes tbody tr',
    async navigate(page, demo) {
      demo.finish();
      await page.getByText('Last live view').click();
    },
  },
];

/** The timeout of a test that visits every view. It only detects a hang, and grows with the list. */
export const ALL_VIEWS_MS_MAX = views.length * 60_000;

/** The only Catapult view without a plan. */
const NEW_SCENARIO_HASH = '#/catapult/new';

/** Navigates to a view with a full page load, so that no state of the previous view remains. */
export async function goToView(page: Page, demo: DemoServer, { hash, readySelector, navigate }: PageView): Promise<void> {
  demo.accept();
  // A new query forces the load. A detour through about:blank would start another renderer process.
  await page.goto(`${demo.url}/?${randomUUID()}${hash}`);
  // The footer, the tabs and the controls need the session, which can arrive after the run's state.
  await page.locator('footer.bottom', { hasText: 'access' }).waitFor({ state: 'attached' });
  if (hash === '#/live') await page.getByRole('timer').waitFor();
  if (hash.startsWith('#/catapult') && hash !== NEW_SCENARIO_HASH) await page.locator('.curve svg').waitFor();
  await navigate?.(page, demo);
  await page.locator(readySelector).first().waitFor();
}

/** Registers the hooks for a `describe` block whose tests share a browser. A test fails if it leaves a browser error unchecked. */
export function usePageHarness(onCreated: (harness: PageHarness) => void): void {
  let harness: PageHarness | undefined;
  lowerTestPriority();
  beforeAll(async () => {
    harness = await createPageHarness();
    onCreated(harness);
  }, BUILD_MS_MAX);
  afterEach(async () => {
    await harness?.closePages();
    expect(harness?.takeErrors()).toEqual([]);
  });
  afterAll(() => harness?.close());
}

/** The page notices a new size in one frame, redraws its charts in the next, and marks its scrollable regions in a third. */
export const waitForLayout = (page: Page): Promise<void> =>
  page.evaluate('(async () => { for (let frame = 0; frame <= 3; frame++) await new Promise(requestAnimationFrame); })()');

/** Returns the horizontal overflow of the page, in pixels. */
export const horizontalOverflow = (page: Page): Promise<number> =>
  page.evaluate('document.documentElement.scrollWidth - document.documentElement.clientWidth');

async function createPageHarness(): Promise<PageHarness> {
  const pageFolder = join((await sharedBuild()).distFolder, 'console');
  const browser = await launchChromium();
  const demos: DemoServer[] = [];
  let errors: string[] = [];
  return {
    folder: pageFolder,
    async open(init = {}, contextOptions = {}) {
      const demo = await startDemo({ nodes: 12, hours: 0.05, pageFolder, ...init });
      demos.push(demo);
      const page = await browser.newPage({ viewport: DESKTOP, reducedMotion: 'reduce', ...contextOptions });
      // Browser tests run at low priority, so they need a long timeout.
      page.setDefaultTimeout(90_000);
      page.on('console', (message) => {
        if (message.type() === 'error' && !message.text().includes('WebSocket')) errors.push(message.text());
      });
      page.on('pageerror', (error) => errors.push(error.message));
      return { demo, page };
    },
    takeErrors() {
      const recorded = errors;
      errors = [];
      return recorded;
    },
    async closePages() {
      for (const context of browser.contexts()) await context.close();
      for (const demo of demos.splice(0)) await demo.close();
    },
    close: () => browser.close(),
  };
}

/** Replaces the log of every node with these lines. */
export async function mockNodeLogs(page: Page, ...lines: readonly string[]): Promise<void> {
  await page.route('**/api/v1/nodes/**', (route) => route.fulfill({ json: { lines } }));
}

export async function openLogin(page: Page, demo: DemoServer): Promise<void> {
  await page.goto(`${demo.url}/login`);
  await page.getByLabel('Code').waitFor();
}

/** Searches only the scenario list, because the copy buttons of a loaded plan have the file's name in their labels too. */
export async function chooseScenario(page: Page, file: string): Promise<void> {
  const list = page.locator('#scenario-list');
  await list.getByRole('button', { name: file }).click();
  // The previous scenario's form remains until the `hashchange` event, and would receive the next input.
  await list.locator('[aria-current="true"]', { hasText: file }).waitFor({ state: 'attached' });
}
