// One session of a `browser` endpoint. It opens a dedicated browser context behind a dedicated allowlist proxy,
// performs the steps, and stays on the page until it is asked to leave. An unresponsive Chromium cannot delay leaving.

import type { BrowserContext, Page } from 'playwright-core';
import type { Endpoint, EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { resolverOf } from '../../protocols/dns/resolver.ts';
import type { PairQuality } from '../../protocols/webrtc/types.ts';
import { type AllowlistProxy, startAllowlistProxy } from './allowlist-proxy.ts';
import { type Chromium, NO_BYPASS } from './chromium.ts';
import { instrumentContext, leavePages } from './instrumentation.ts';
import type { BrowserOptions } from './options.ts';
import { firstLineOf, PageObserver } from './page-observer.ts';
import type { BrowserStep } from './steps.ts';

export interface BrowserEndpointComponents {
  readonly group: GroupContext<BrowserOptions>;
  readonly chromium: Chromium;
  readonly steps: readonly BrowserStep[];
  readonly onPair: (quality: PairQuality) => void;
}

export class BrowserEndpoint implements Endpoint {
  readonly #components: BrowserEndpointComponents;
  readonly #context: EndpointContext;
  readonly #observer: PageObserver;
  readonly #finished = Promise.withResolvers<void>();
  #isFinished = false;
  #page: Page | null = null;

  constructor(components: BrowserEndpointComponents, context: EndpointContext) {
    this.#components = components;
    this.#context = context;
    this.#observer = new PageObserver(components.group, context, components.onPair);
  }

  leave(): void {
    this.#isFinished = true;
    this.#finished.resolve();
  }

  async run(): Promise<void> {
    const proxy = await startAllowlistProxy(this.#observer, resolverOf(this.#components.group.clock));
    if (this.#context.leaving !== null) return proxy.close();
    const browserContext = this.#openSession(proxy);
    browserContext
      .then((opened) => this.#browse(opened))
      .catch((error) => this.#failAsGeneratorError('browser-not-started', firstLineOf(error)));
    await this.#finished.promise;
    if (this.#page !== null && this.#context.leaving !== 'now')
      await leavePages(this.#page.context(), this.#components.group.clock, this.#context.graceMs);
    this.#observer.end();
    proxy.close();
    // This fails only if the browser has exited, in which case the context is already closed.
    browserContext.then((opened) => opened.close()).catch(() => {});
  }

  async #openSession(proxy: AllowlistProxy): Promise<BrowserContext> {
    const { chromium, group } = this.#components;
    const browser = await chromium.browser();
    return browser.newContext({
      proxy: { server: proxy.url, bypass: NO_BYPASS },
      ignoreHTTPSErrors: group.options.insecureTls,
      acceptDownloads: false,
      permissions: ['camera', 'microphone'],
    });
  }

  async #browse(browserContext: BrowserContext): Promise<void> {
    const { options, recorder, clock } = this.#components.group;
    const observer = this.#observer;
    browserContext.setDefaultTimeout(options.timeout);
    await instrumentContext(browserContext, this.#components.group, observer, (example) =>
      this.#failAsGeneratorError('browser-crashed', example),
    );
    const page = await browserContext.newPage();
    this.#page = page;
    recorder.trend('browser_start').record(clock.nowMs() - this.#context.dueMs);
    observer.expectResponses(options.timeout);
    for (const step of this.#components.steps) if (!this.#isFinished) await this.#perform(step, page);
    if (!this.#isFinished) this.#markJoined();
  }

  readonly #markJoined = (): void => {
    this.#context.joined();
    this.#context.session?.('up');
  };

  async #perform({ name, perform }: BrowserStep, page: Page): Promise<void> {
    const { clock, trace } = this.#components.group;
    if (name !== null) trace?.({ kind: 'state', protocol: 'browser', text: `step ${name}` });
    const { values, signal } = this.#context;
    const startMs = clock.nowMs();
    try {
      await perform({ page, values, signal, joined: this.#markJoined });
      if (name === null || this.#isFinished) return;
      const durationMs = this.#observer.recordStep(name, startMs, true);
      this.#context.reportDuration?.(name, durationMs);
      this.#observer.stepSucceeded();
    } catch (error) {
      if (name === null || this.#isFinished) return;
      this.#observer.recordStep(name, startMs, false);
      this.#observer.stepFailed(name, error);
      this.#context.session?.('lost');
      this.#context.disconnected();
      this.leave();
    }
  }

  #failAsGeneratorError(cause: string, example: string): void {
    if (this.#isFinished) return;
    this.#observer.reportError('generator', cause, example);
    this.#context.disconnected();
    this.leave();
  }
}
