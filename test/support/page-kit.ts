// The console's page in Chromium for tests: as it is built for all of them, served with the made-up swarm of
// test/support/console-demo/server.ts, and everything that the browser complains about, its policy above all, is kept.
// What a test opens is closed after it. The list of views stands here, so that a test of all views is one of new ones
// too.

import { join } from 'node:path';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import type { StartedView } from '../../tools/console/protocol.ts';
import { launchChromium } from './chromium.ts';
import { type DemoServer, type DemoServerInit, startDemo } from './console-demo/server.ts';
import { letOthersGoFirst } from './courtesy.ts';
import { BUILD_MS_MAX, sharedBuild } from './shared-build.ts';

export interface PageKit {
  /** Where the page was built. */
  readonly folder: string;
  open(init?: DemoServerInit, look?: BrowserContextOptions): Promise<{ demo: DemoServer; page: Page }>;
  /** What the browser complained about since it was last asked. */
  complaints(): string[];
  /** Closes what was opened, not the browser. */
  tidy(): Promise<void>;
  close(): Promise<void>;
}

export interface View {
  readonly name: string;
  readonly hash: string;
  /** Shown when the view is complete. */
  readonly last: string;
  /** What a person does to get there. */
  readonly reach?: (page: Page, demo: DemoServer) => Promise<void>;
}

export const DESKTOP = { width: 1280, height: 900 } as const;
export const PHONE = { width: 360, height: 740 } as const;

/** Started by somebody else, while the console's own run goes on. */
const besideOwn: StartedView = {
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

export const views: readonly View[] = [
  { name: 'Scoreboard', hash: '#/live', last: '.events li' },
  {
    name: 'Scoreboard, tables behind the charts open',
    hash: '#/live',
    last: '.chart table tbody tr',
    reach: (page) => page.evaluate('for (const behind of document.querySelectorAll("details.table-behind")) behind.open = true'),
  },
  {
    name: 'Scoreboard, log of a node',
    hash: '#/live',
    last: '.log-lines li',
    reach: (page) => page.getByRole('button', { name: 'node-2', exact: true }).click(),
  },
  {
    name: 'Scoreboard, question before a stop',
    hash: '#/live',
    last: 'dialog[open]',
    reach: (page) => page.getByRole('button', { name: 'Drain and stop…' }).click(),
  },
  {
    name: 'Scoreboard, line lost',
    hash: '#/live',
    last: '.banner',
    reach: async (_page, demo) => demo.cut(),
  },
  { name: 'Catapult', hash: '#/catapult', last: '.curve svg' },
  {
    name: 'Catapult, on clouds',
    hash: '#/catapult',
    last: '.placement',
    reach: (page) => page.getByRole('button', { name: 'Clouds' }).click(),
  },
  {
    name: 'Catapult, with problems',
    hash: '#/catapult',
    last: '.problems li',
    async reach(page) {
      await page.locator('.cm-content').click();
      await page.keyboard.press('Control+Home');
      await page.keyboard.type('broken: 1\n');
    },
  },
  {
    name: 'Catapult, a new scenario with mistakes',
    hash: '#/catapult/new',
    last: '.new-scenario [aria-invalid=true]',
    async reach(page) {
      await page.getByLabel('Minutes').fill('soon');
      await page.keyboard.press('Enter');
    },
  },
  {
    name: 'Catapult, from a file',
    hash: '#/catapult/new',
    last: '.curve svg',
    async reach(page) {
      await page.getByLabel('Or from a file').setInputFiles({ name: 'visit.har', mimeType: '', buffer: Buffer.from('{}') });
      await page.locator('.taken li').first().waitFor();
    },
  },
  { name: 'Runs', hash: '#/runs', last: 'tbody tr' },
  { name: 'Report', hash: '#/runs/2026-11-27T08-00-00-rush-hour', last: '#run-files' },
  { name: 'Comparison', hash: '#/runs/a/b', last: '.compared' },
  {
    name: 'Scoreboard, another run beside it',
    hash: '#/live',
    last: '.other-run button',
    reach: async (_page, demo) => demo.tell({ type: 'started', started: besideOwn }),
  },
  {
    name: 'Scoreboard, after the end',
    hash: '#/live',
    last: '.last-seen[open] .nodes tbody tr',
    async reach(page, demo) {
      demo.finish();
      await page.getByText('as it was last seen').click();
    },
  },
];

/** There is no plan yet. */
const NEW = '#/catapult/new';

/** To a view, loaded anew, so that nothing is left of the view before. */
export async function goToView(page: Page, demo: DemoServer, { hash, last, reach }: View): Promise<void> {
  demo.accept();
  await page.goto('about:blank');
  await page.goto(`${demo.url}/${hash}`);
  if (hash === '#/live') await page.getByRole('timer').waitFor();
  if (hash.startsWith('#/catapult') && hash !== NEW) await page.locator('.curve svg').waitFor();
  await reach?.(page, demo);
  await page.locator(last).first().waitFor();
}

/**
 * The hooks of a `describe` whose tests share a kit: it is there before the first of them, and no test leaves a
 * complaint of the browser behind.
 */
export function usePageKit(take: (kit: PageKit) => void): void {
  let kit: PageKit | undefined;
  letOthersGoFirst();
  beforeAll(async () => {
    kit = await createPageKit();
    take(kit);
  }, BUILD_MS_MAX);
  afterEach(async () => {
    await kit?.tidy();
    expect(kit?.complaints()).toEqual([]);
  });
  afterAll(() => kit?.close());
}

/** How much wider the page is than its window. */
export const overflow = (page: Page): Promise<number> =>
  page.evaluate('document.documentElement.scrollWidth - document.documentElement.clientWidth');

async function createPageKit(): Promise<PageKit> {
  const pageFolder = join((await sharedBuild()).distFolder, 'console');
  const browser = await launchChromium();
  const demos: DemoServer[] = [];
  let complained: string[] = [];
  return {
    folder: pageFolder,
    async open(init = {}, look = {}) {
      const demo = await startDemo({ nodes: 12, hours: 0.05, pageFolder, ...init });
      demos.push(demo);
      const page = await browser.newPage({ viewport: DESKTOP, reducedMotion: 'reduce', ...look });
      // Browsers let all other tests go first.
      page.setDefaultTimeout(90_000);
      page.on('console', (message) => {
        if (message.type() === 'error' && !message.text().includes('WebSocket')) complained.push(message.text());
      });
      page.on('pageerror', (error) => complained.push(error.message));
      return { demo, page };
    },
    complaints() {
      const told = complained;
      complained = [];
      return told;
    },
    async tidy() {
      for (const context of browser.contexts()) await context.close();
      for (const demo of demos.splice(0)) await demo.close();
    },
    close: () => browser.close(),
  };
}

/** Replaces the log of every node with these lines. */
export async function answerLogs(page: Page, ...lines: readonly string[]): Promise<void> {
  await page.route('**/api/v1/nodes/**', (route) => route.fulfill({ json: { lines } }));
}

export async function openLogin(page: Page, demo: DemoServer): Promise<void> {
  await page.goto(`${demo.url}/login`);
  await page.getByLabel('Code').waitFor();
}
