// One session of a `browser` endpoint that runs a Selenium script. It serves the script's WebDriver address, and has joined
// once a page has loaded. It ends when the script exits or when it is asked to leave, and then stops all its processes.

import type { Endpoint, EndpointContext, GroupContext } from '../../../api/endpoint.ts';
import type { TimerEntry } from '../../../base/clock.ts';
import { formatDuration } from '../../../base/duration.ts';
import { resolverOf } from '../../../protocols/dns/resolver.ts';
import type { PairQuality } from '../../../protocols/webrtc/types.ts';
import { startAllowlistProxy } from '../allowlist-proxy.ts';
import type { BrowserOptions } from '../options.ts';
import { firstLineOf, PageObserver } from '../page-observer.ts';
import { InvalidStepError, isWebUrl, PageLoadError } from '../steps.ts';
import { honorCapabilities } from './capabilities.ts';
import { ElementWait } from './element-wait.ts';
import { mentionsExpiredWait, type PageState, scriptFailure } from './script-failure.ts';
import { type ScriptEnd, type ScriptProcess, startScript } from './script-process.ts';
import { errorOf, errorResponse, startWebDriverServer, type WebDriverCommand, type WebDriverResponse } from './webdriver-server.ts';
import { WebDriverSession } from './webdriver-session.ts';

/** Each is a whole browser, so a script that opens them in a loop would exhaust the node's memory. */
const SESSIONS_MAX = 8;
/** Scripts send these commands after a failure, so they say nothing about its cause. */
const CLEANUP_COMMAND = /^DELETE |\/(screenshot|source|log)$/;
/** A script that is stopped sooner may still have been starting. */
const SCRIPT_START_MS = 3_000;
/** A shorter wait for an element can be an ordinary one that the end of the stay has interrupted. */
const ENDLESS_WAIT_MS_MIN = 5_000;
const UNUSED_HINT = 'create a remote driver with the address in SELENIUM_REMOTE_URL';

export interface SeleniumComponents {
  readonly group: GroupContext<BrowserOptions>;
  readonly onPair: (quality: PairQuality) => void;
  /** Whether any script of the group has requested a page in this worker. */
  hasOpenedPage: boolean;
  /** Aborts when the group is closed. */
  readonly closed: AbortSignal;
  /** The promise must not reject. */
  readonly awaitOnClose: (cleanup: Promise<unknown>) => void;
  /** Tells the user once, however many endpoints report the same text. */
  readonly note: (text: string) => void;
}

export class SeleniumEndpoint implements Endpoint {
  readonly #components: SeleniumComponents;
  readonly #group: GroupContext<BrowserOptions>;
  readonly #context: EndpointContext;
  readonly #observer: PageObserver;
  readonly #sessions = new Set<WebDriverSession>();
  readonly #finished = Promise.withResolvers<void>();
  readonly #wait = new ElementWait();
  #loadedAtMs = 0;
  #isFinished = false;
  #hasHadBrowser = false;
  #page: PageState = 'none';
  #lastErrorCode: string | undefined;
  #pendingCommands = 0;
  #idleTimer: TimerEntry | null = null;

  constructor(components: SeleniumComponents, context: EndpointContext) {
    this.#components = components;
    this.#group = components.group;
    this.#context = context;
    this.#observer = new PageObserver(components.group, context, components.onPair);
  }

  readonly leave = (): void => {
    this.#isFinished = true;
    this.#restartIdleTimer();
    this.#finished.resolve();
  };

  async run(): Promise<void> {
    const { clock, redactor, trace } = this.#group;
    const { closed } = this.#components;
    closed.addEventListener('abort', this.leave);
    const observer = this.#observer;
    // Chromium's own background requests use this proxy too, so the session counts the blocked requests of pages instead.
    const isAllowed = (hostPort: string): boolean => observer.isTarget(hostPort) && observer.isAllowed(hostPort);
    const proxy = await startAllowlistProxy({ isAllowed, onFailed: observer.onFailed }, resolverOf(clock));
    const server = await startWebDriverServer((command) => this.#handle(command, proxy.url), trace);
    redactor?.hold(server.secret);
    const startMs = clock.nowMs();
    const script = this.#isFinished ? null : this.#startScript(server.url, startMs);
    await this.#finished.promise;
    if (this.#context.leaving !== null && this.#context.leaving !== 'now') {
      this.#reportUnusedStay(startMs);
      this.#reportEndlessWait();
    }
    script?.kill();
    server.close();
    if (this.#context.leaving !== 'now') await Promise.all([...this.#sessions].map((session) => session.leavePages(this.#context.graceMs)));
    for (const session of this.#sessions) session.kill();
    this.#observer.end();
    proxy.close();
    redactor?.release(server.secret);
    closed.removeEventListener('abort', this.leave);
  }

  #startScript(remoteUrl: string, startMs: number): ScriptProcess | null {
    try {
      const script = startScript(this.#group, this.#context, remoteUrl);
      this.#components.awaitOnClose(script.ended.then((end) => this.#handleExit(end, startMs)));
      this.#restartIdleTimer();
      return script;
    } catch (error) {
      this.#failAsGeneratorError(error instanceof InvalidStepError ? error.cause : 'script-error', firstLineOf(error));
      return null;
    }
  }

  /** A run that is shorter than `timeout` must not pass without a single page either. */
  #reportUnusedStay(startMs: number): void {
    const nowMs = this.#group.clock.nowMs();
    const isStarting = nowMs - startMs < SCRIPT_START_MS || this.#pendingCommands > 0;
    const isCutShort = this.#context.stopAtMs - nowMs > SCRIPT_START_MS;
    if (this.#components.hasOpenedPage || (isStarting && isCutShort)) return;
    const hint = this.#sessions.size > 0 ? 'lengthen the stay' : `${UNUSED_HINT}, or lengthen the stay`;
    this.#context.reportGeneratorError('webdriver-unused', `the script had opened no page at the end of its stay: ${hint}`);
  }

  /** The script's own time limit can be longer than its stay. A script that is in a call may be waiting for the call's end. */
  #reportEndlessWait(): void {
    const nowMs = this.#group.clock.nowMs();
    const limitMs = Math.max((nowMs - this.#loadedAtMs) / 2, ENDLESS_WAIT_MS_MIN);
    if (this.#page !== 'loaded' || this.#observer.hasHadPeerConnection || this.#wait.durationMs(nowMs) < limitMs) return;
    this.#observer.recordStep('script', nowMs, false);
    this.#context.fail('step-failed:script', `script: no element matched ${this.#wait.selector} before the end of the stay`);
    this.#context.disconnected();
  }

  #handleExit(end: ScriptEnd, startMs: number): void {
    if (this.#isFinished) return;
    if (end.code === 0 && this.#page === 'none')
      return this.#failAsGeneratorError('webdriver-unused', `the script exited without opening a page: ${UNUSED_HINT}`);
    // A handler such as `.catch(console.error)`, or a wrapper's pipe, hides the failure from the exit code.
    const { selector } = this.#wait;
    const hasGivenUp = selector !== null && mentionsExpiredWait(end);
    if (end.code === 0 && !hasGivenUp) {
      this.#observer.recordStep('script', startMs, true);
      return this.#endAsIntended();
    }
    const error = scriptFailure(end, this.#page, this.#lastErrorCode);
    if (error instanceof InvalidStepError) return this.#failAsGeneratorError(error.cause, error.message);
    this.#observer.recordStep('script', startMs, false);
    // Python's TimeoutException does not say what the script was waiting for.
    if (hasGivenUp) error.message = `no element matched ${selector}: ${error.message}`;
    this.#failStep('script', error);
    this.leave();
  }

  async #handle(command: WebDriverCommand, proxyUrl: string): Promise<WebDriverResponse> {
    this.#pendingCommands++;
    this.#restartIdleTimer();
    try {
      if (CLEANUP_COMMAND.test(`${command.method} ${command.path}`)) return await this.#route(command, proxyUrl);
      this.#wait.handleCommand(command, this.#group.clock.nowMs());
      const response = await this.#route(command, proxyUrl);
      this.#wait.handleResponse(response, this.#group.clock.nowMs());
      this.#lastErrorCode = errorOf(response)?.error;
      return response;
    } finally {
      this.#pendingCommands--;
      this.#restartIdleTimer();
    }
  }

  async #route(command: WebDriverCommand, proxyUrl: string): Promise<WebDriverResponse> {
    const { method, parameters } = command;
    if (this.#isFinished) return errorResponse(500, 'unknown error', 'the endpoint is leaving');
    if (command.path === '/status') return { status: 200, value: { ready: this.#sessions.size < SESSIONS_MAX, message: 'quilt-swarm' } };
    if (method === 'POST' && command.path === '/session') return this.#createSession(parameters, proxyUrl);
    const [, id, path = ''] = /^\/session\/([^/]+)(.*)$/.exec(command.path) ?? [];
    if (id === undefined) return errorResponse(404, 'unknown command', `unknown command: ${method} ${command.path}`);
    const session = [...this.#sessions].find((each) => each.id === id);
    // Like ChromeDriver, accept quit() after the last window has been closed.
    if (session === undefined && method === 'DELETE' && path === '') return { status: 200, value: null };
    if (session === undefined) return errorResponse(404, 'invalid session id', 'the session does not exist or has ended');
    const opensPage = method === 'POST' && path === '/url' && isWebUrl(String(parameters?.url));
    return opensPage ? this.#open(session, { ...command, path }) : session.execute({ ...command, path });
  }

  async #createSession(parameters: unknown, proxyUrl: string): Promise<WebDriverResponse> {
    const { group, note, awaitOnClose } = this.#components;
    const honored = honorCapabilities(parameters, group.options.timeout);
    if (honored === null)
      return errorResponse(400, 'invalid argument', 'expected the capabilities of W3C WebDriver, as Selenium 4 sends them');
    if (this.#sessions.size >= SESSIONS_MAX)
      return errorResponse(
        500,
        'session not created',
        `a script can have ${SESSIONS_MAX} browsers at a time: call quit(), or add endpoints`,
      );
    if (honored.ignored.length > 0) note(`these options of the Selenium script are ignored: ${honored.ignored.join(', ')}`);
    try {
      const onCrash = (example: string): void => this.#failAsGeneratorError('browser-crashed', example);
      const session = new WebDriverSession({ group, observer: this.#observer, proxyUrl, note, onDocument: this.#handleDocument, onCrash });
      this.#sessions.add(session);
      awaitOnClose(session.ended.then(() => this.#sessions.delete(session)));
      const response = await session.start(honored);
      if (session.id === null || this.#hasHadBrowser) return response;
      this.#hasHadBrowser = true;
      group.recorder.trend('browser_start').record(group.clock.nowMs() - this.#context.dueMs);
      return response;
    } catch (error) {
      this.#failAsGeneratorError('browser-not-started', firstLineOf(error));
      return errorResponse(500, 'session not created', firstLineOf(error));
    }
  }

  async #open(session: WebDriverSession, command: WebDriverCommand): Promise<WebDriverResponse> {
    const startMs = this.#group.clock.nowMs();
    this.#expectPage();
    const response = await session.execute(command);
    if (this.#isFinished) return response;
    const error = errorOf(response);
    if (error?.error === 'timeout') this.#failStep('open', new Error(error.message));
    if (error === null || this.#page === 'failed') this.#observer.recordStep('open', startMs, this.#page !== 'failed');
    return response;
  }

  #expectPage(): void {
    if (this.#page === 'none') this.#page = 'requested';
    this.#components.hasOpenedPage = true;
    this.#observer.expectResponses(this.#group.options.timeout);
  }

  readonly #handleDocument = (isOk: boolean): void => {
    if (this.#isFinished) return;
    this.#expectPage();
    if (isOk) {
      if (this.#page !== 'loaded') this.#loadedAtMs = this.#group.clock.nowMs();
      this.#page = 'loaded';
      this.#observer.stepSucceeded();
      this.#context.joined();
      this.#context.session?.('up');
    } else this.#failStep('open', new PageLoadError());
    this.#restartIdleTimer();
  };

  /** A script that is silent on a page is taken to be sleeping through its meeting. */
  #restartIdleTimer(): void {
    const { clock, options, trace } = this.#group;
    if (this.#idleTimer !== null) clock.cancel(this.#idleTimer);
    const idleMs = this.#page === 'none' ? options.timeout : options.idleMsMax;
    if (this.#isFinished || this.#pendingCommands > 0 || idleMs === undefined) return;
    this.#idleTimer = clock.at(clock.nowMs() + idleMs, () => {
      const silence = `the script sent no command for ${formatDuration(idleMs)}`;
      if (this.#page === 'none')
        return this.#failAsGeneratorError('webdriver-unused', `${silence} and has opened no page: ${UNUSED_HINT}, or raise timeout`);
      trace?.({ kind: 'state', protocol: 'webdriver', text: `${silence}, so it is stopped` });
      this.#endAsIntended();
    });
  }

  #failStep(name: string, error: Error): void {
    this.#observer.stepFailed(name, error);
    if (this.#page === 'failed') return;
    this.#page = 'failed';
    this.#context.session?.('lost');
    this.#context.disconnected();
  }

  /** A script that ignores the failure of its page still leaves the rest of its stay undelivered. */
  #endAsIntended(): void {
    if (this.#page === 'loaded') {
      this.#observer.closeResponses();
      this.#context.session?.('over');
    }
    this.leave();
  }

  #failAsGeneratorError(cause: string, example: string): void {
    if (this.#isFinished) return;
    this.#observer.reportError('generator', cause, example);
    this.#context.session?.('over');
    this.#context.disconnected();
    this.leave();
  }
}
