// Connects a browser context to the observer of its session, and collects the last statistics of its pages.

import type { BrowserContext } from 'playwright-core';
import type { GroupContext } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import type { Trace } from '../../base/trace/trace.ts';
import { pageScript } from './in-page.ts';
import type { BrowserOptions } from './options.ts';
import { firstLineOf, type PageObserver } from './page-observer.ts';
import { flushPage } from './steps.ts';

/** Time allowed for the last statistics and the page's own teardown. It is limited to half of the grace period. */
export const TEARDOWN_MS_MAX = 3_000;

/** Reports only the start lines, because one page makes many requests. */
function traceRequests(browserContext: BrowserContext, trace: Trace): void {
  browserContext.on('request', (request) =>
    trace({ kind: 'message', protocol: 'browser', direction: 'sent', summary: `${request.method()} ${request.url()}` }),
  );
  browserContext.on('response', (response) =>
    trace({ kind: 'message', protocol: 'browser', direction: 'received', summary: `HTTP ${response.status()}`, peer: response.url() }),
  );
}

export async function instrumentContext(
  browserContext: BrowserContext,
  { options, admitTarget, trace }: GroupContext<BrowserOptions>,
  observer: PageObserver,
  onCrash: (example: string) => void,
): Promise<void> {
  browserContext.on('response', (response) => observer.handleResponse(response));
  if (trace !== undefined) traceRequests(browserContext, trace);
  browserContext.on('requestfailed', (request) => observer.requestFailed(request));
  browserContext.on('weberror', (webError) => observer.reportError('target', 'page-error', firstLineOf(webError.error())));
  browserContext.on('close', () => onCrash('Chromium exited during a session'));
  browserContext.on('page', (page) => {
    page.on('crash', () => onCrash('the renderer process of a page crashed: is there enough memory?'));
    page.on('websocket', (socket) => socket.on('framereceived', ({ payload }) => observer.offers.handleSocketMessage(payload)));
    page.on('close', () => observer.endDocument(page));
  });
  await browserContext.exposeBinding('quiltReport', ({ page }, message: unknown) => observer.handleMessage(message, page));
  await browserContext.addInitScript(pageScript(admitTarget.patterns ?? [], options.timeout));
}

/** Waits until the tasks have settled, but no longer than `limitMs`, because a page can be unresponsive. */
export async function settleWithin(clock: Clock, limitMs: number, tasks: readonly Promise<unknown>[]): Promise<void> {
  const settled = new AbortController();
  void Promise.allSettled(tasks).then(() => settled.abort());
  await clock.until(clock.nowMs() + limitMs, settled.signal);
}

export function leavePages(browserContext: BrowserContext, clock: Clock, graceMs: number): Promise<void> {
  const teardowns = browserContext.pages().map((page) => flushPage(page).then(() => page.goto('about:blank')));
  return settleWithin(clock, Math.min(TEARDOWN_MS_MAX, graceMs / 2), teardowns);
}
