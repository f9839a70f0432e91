// One WebDriver session of a script, with a dedicated ChromeDriver and Chromium. The browser is instrumented before
// ChromeDriver sees it, and its statistics are collected before each command that would discard them.

import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { BrowserContext, Dialog, Page } from 'playwright-core';
import { type GroupContext, PRIVATE_FILE_PREFIX } from '../../../api/endpoint.ts';
import { assert } from '../../../base/assert.ts';
import { findFreePort } from '../../../base/programs/free-port.ts';
import type { Program } from '../../../base/programs/program.ts';
import { START_MS_MAX, startChromium } from '../chromium.ts';
import { instrumentContext, leavePages, settleWithin, TEARDOWN_MS_MAX } from '../instrumentation.ts';
import type { BrowserOptions } from '../options.ts';
import { firstLineOf, isTopLevelNavigation, type PageObserver } from '../page-observer.ts';
import { flushPage, isWebUrl } from '../steps.ts';
import type { HonoredCapabilities } from './capabilities.ts';
import { ChromeDriver } from './chromedriver.ts';
import { driverProgram } from './versions.ts';
import type { WebDriverCommand, WebDriverResponse } from './webdriver-server.ts';

/** Scripts rely on these flags, which ChromeDriver gives to a browser that it starts itself. */
const AUTOMATION_FLAGS = [
  '--enable-automation',
  '--allow-pre-commit-input',
  '--disable-popup-blocking',
  '--disable-prompt-on-repost',
  '--disable-hang-monitor',
  '--disable-backgrounding-occluded-windows',
];
/** Another process can take the port before ChromeDriver opens it. */
const DRIVER_ATTEMPTS = 3;
const LEAVES_DOCUMENT = ['POST /url', 'POST /back', 'POST /forward', 'POST /refresh', 'DELETE /window'];

export interface WebDriverSessionInit {
  readonly group: GroupContext<BrowserOptions>;
  readonly observer: PageObserver;
  readonly proxyUrl: string;
  /** Called when a tab has received a web page, or has failed to. The observer reports the cause. */
  readonly onDocument: (isOk: boolean) => void;
  readonly onCrash: (example: string) => void;
  readonly note: (text: string) => void;
}

/** A window handle is the ID of a DevTools target. */
async function handleOf(page: Page): Promise<string> {
  const devTools = await page.context().newCDPSession(page);
  const { targetInfo } = await devTools.send('Target.getTargetInfo');
  return targetInfo.targetId;
}

export class WebDriverSession {
  readonly #init: WebDriverSessionInit;
  readonly #folder: string;
  readonly #programs: Program[] = [];
  readonly #killed = new AbortController();
  /** By window handle. The script can learn of a new tab before Playwright has instrumented it. */
  readonly #tabs = new Map<unknown, PromiseWithResolvers<Page>>();
  readonly #dialogs = new Map<Page | null, Dialog>();
  /** Resolves when the processes and files are gone. */
  readonly ended: Promise<void>;
  #driver: ChromeDriver | null = null;
  #browserContext: BrowserContext | null = null;
  #id: string | null = null;

  constructor(init: WebDriverSessionInit) {
    this.#init = init;
    // The profile holds cookies, so it must not outlast a worker that is killed.
    this.#folder = mkdtempSync(resolve(init.group.scenarioFolder, `${PRIVATE_FILE_PREFIX}chromium-`));
    this.ended = once(this.#killed.signal, 'abort').then(async () => {
      await Promise.all(this.#programs.map(({ ended }) => ended));
      await Promise.allSettled([rm(this.#folder, { recursive: true, maxRetries: 3 })]);
    });
  }

  /** Null until the session has started, and after its end. */
  get id(): string | null {
    return this.#killed.signal.aborted ? null : this.#id;
  }

  /** Returns the response to New Session. Rejects with a user-facing message if a program does not start. */
  async start({ capabilities, chromeOptions, flags }: HonoredCapabilities): Promise<WebDriverResponse> {
    const { clock } = this.#init.group;
    const deadline = clock.at(clock.nowMs() + START_MS_MAX, () => this.kill());
    try {
      const driver = await this.#startDriver();
      const profile = join(this.#folder, 'profile');
      const args = ['--remote-debugging-pipe', `--user-data-dir=${profile}`];
      const alwaysMatch = { ...capabilities, 'goog:chromeOptions': { ...chromeOptions, binary: driver.relayPath, args } };
      const created = driver.send({ method: 'POST', path: '/session', parameters: { capabilities: { alwaysMatch } } });
      // ChromeDriver validates the capabilities and writes the preferences before it sends its first DevTools command.
      const refusal = await Promise.race([created, once(driver.program.stdout, 'readable').then(() => null)]);
      if (refusal !== null) return refusal;
      await this.#startBrowser(driver, profile, flags);
      const response = await created;
      this.#id = (response.value as { sessionId?: string }).sessionId ?? null;
      void driver.program.ended.then(({ description }) => this.#crashed(`ChromeDriver exited during a session (${description})`));
      return response;
    } finally {
      clock.cancel(deadline);
      if (this.#id === null) this.kill();
    }
  }

  /** The command's path is relative to the session. */
  async execute(command: WebDriverCommand): Promise<WebDriverResponse> {
    const route = `${command.method} ${command.path}`;
    if (route === 'DELETE ') return this.#quit(null);
    if (route === 'POST /window/new') return this.#openWindow(command);
    if (!LEAVES_DOCUMENT.includes(route)) return this.#send(command);
    const current = await this.#send({ method: 'GET', path: '/window' });
    if (current.status !== 200) return current;
    if (route === 'DELETE /window') {
      const { value: handles } = await this.#send({ method: 'GET', path: '/window/handles' });
      if (Array.isArray(handles) && handles.length === 1) return this.#quit([]);
    }
    await settleWithin(this.#init.group.clock, TEARDOWN_MS_MAX, [this.#tab(current.value).promise.then(flushPage)]);
    return this.#send(command);
  }

  /** Collects the last statistics, and lets the pages tell the target that they leave. */
  async leavePages(graceMs: number): Promise<void> {
    if (this.id === null || this.#browserContext === null) return;
    // An open dialog blocks its page. The call fails for one that the script has already closed.
    const close = (dialog: Dialog): void => void (dialog.type() === 'beforeunload' ? dialog.accept() : dialog.dismiss()).catch(() => {});
    this.#dialogs.forEach(close);
    this.#browserContext.on('dialog', close);
    await leavePages(this.#browserContext, this.#init.group.clock, graceMs);
  }

  kill(): void {
    if (this.#killed.signal.aborted) return;
    this.#killed.abort();
    for (const page of this.#browserContext?.pages() ?? []) this.#init.observer.endDocument(page);
    for (const program of this.#programs) program.kill();
  }

  async #startDriver(attempt = 1): Promise<ChromeDriver> {
    const { group, note } = this.#init;
    const port = await findFreePort('tcp', '127.0.0.1');
    this.#killed.signal.throwIfAborted();
    const driver = new ChromeDriver({
      executable: driverProgram(group.options),
      port,
      scenarioFolder: group.scenarioFolder,
      folder: this.#folder,
    });
    this.#driver = driver;
    this.#programs.push(driver.program);
    try {
      await driver.listening;
    } catch (error) {
      if (attempt === DRIVER_ATTEMPTS) throw error;
      return this.#startDriver(attempt + 1);
    }
    await driver.stopAccepting().catch((error) => {
      this.#killed.signal.throwIfAborted();
      note(`the port of ChromeDriver stays open to other users of this machine: ${firstLineOf(error)}`);
    });
    return driver;
  }

  async #startBrowser(driver: ChromeDriver, profile: string, scriptFlags: readonly string[]): Promise<void> {
    const { group, observer, proxyUrl } = this.#init;
    this.#killed.signal.throwIfAborted();
    const flags = [...scriptFlags, ...AUTOMATION_FLAGS, ...(group.options.insecureTls ? ['--ignore-certificate-errors'] : [])];
    const { program, pipe, browser } = startChromium(group, { profile, proxyUrl, flags });
    this.#programs.push(program);
    const [browserContext] = (await browser).contexts();
    assert(browserContext !== undefined, 'Chromium has a default context');
    this.#browserContext = browserContext;
    await instrumentContext(browserContext, group, observer, (example) => this.#crashed(example));
    this.#watch(browserContext);
    await browserContext.grantPermissions(['camera', 'microphone']);
    await browserContext.newPage();
    pipe.shareWith(driver.program);
  }

  #watch(browserContext: BrowserContext): void {
    const { observer, onDocument } = this.#init;
    // Without a listener, Playwright would dismiss every dialog before the script sees it.
    browserContext.on('dialog', (dialog) => this.#dialogs.set(dialog.page(), dialog));
    browserContext.on('page', async (page) => {
      page.on('websocket', (socket) => observer.countIfBlocked(socket.url()));
      const handle = await handleOf(page).catch(() => null);
      this.#tab(handle).resolve(page);
      page.once('close', () => {
        this.#tabs.delete(handle);
        this.#dialogs.delete(page);
      });
    });
    browserContext.on('response', (response) => {
      const isRedirect = response.status() >= 300 && 'location' in response.headers();
      if (isTopLevelNavigation(response.request()) && isWebUrl(response.url()) && !isRedirect) onDocument(response.status() < 400);
    });
    browserContext.on('requestfailed', (request) => {
      observer.countIfBlocked(request.url());
      if (isTopLevelNavigation(request) && !request.failure()?.errorText.includes('ABORTED')) onDocument(false);
    });
  }

  #tab(handle: unknown): PromiseWithResolvers<Page> {
    return this.#tabs.getOrInsertComputed(handle, () => Promise.withResolvers<Page>());
  }

  async #openWindow(command: WebDriverCommand): Promise<WebDriverResponse> {
    const response = await this.#send(command);
    const { handle } = response.value as { handle?: string };
    if (handle !== undefined)
      await settleWithin(this.#init.group.clock, START_MS_MAX, [Promise.race([this.#tab(handle).promise, this.ended])]);
    return response;
  }

  async #quit(value: unknown): Promise<WebDriverResponse> {
    await this.leavePages(Number.POSITIVE_INFINITY);
    this.kill();
    await this.ended;
    return { status: 200, value };
  }

  #send(command: WebDriverCommand): Promise<WebDriverResponse> {
    assert(this.#driver !== null, 'only a session that has started gets commands');
    return this.#driver.send({ ...command, path: `/session/${this.#id}${command.path}` }).catch((error) => {
      this.#crashed(`ChromeDriver did not respond: ${firstLineOf(error)}`);
      throw error;
    });
  }

  #crashed(example: string): void {
    if (!this.#killed.signal.aborted) this.#init.onCrash(example);
  }
}
