// Remembers the latest responses that a browser's pages received, in case their session becomes an example. Queries and
// headers are left out, because a page's secrets are unknown to the worker.

import type { Response } from 'playwright-core';
import type { ExampleWriter, HistorySource } from '../../base/trace/session-history.ts';
import { identifyExchange } from '../../protocols/http/history/request-record.ts';
import { sessionAddressOf } from '../../protocols/http/transport/connection-route.ts';

const RESPONSES_MAX = 20;

/** Removes the credentials and the query, which may contain secrets. */
export const redactUrl = (url: string): string => url.replace(/[?#].*/, '').replace(/\/\/[^/]*@/, '//');

export class PageHistory implements HistorySource {
  /** The response whose error is being reported. */
  subject: Response | null = null;
  readonly #recent: { readonly response: Response; readonly atMs: number }[] = [];
  #omittedCount = 0;

  add(response: Response, atMs: number): void {
    if (!response.url().startsWith('http') || this.#recent.push({ response, atMs }) <= RESPONSES_MAX) return;
    this.#recent.shift();
    this.#omittedCount += 2;
  }

  writeHistory(writer: ExampleWriter): void {
    const { subject } = this;
    if (subject !== null) {
      identifyExchange(writer, [...Object.entries(subject.request().headers()), ...Object.entries(subject.headers())]);
      writer.address(sessionAddressOf(subject.url(), undefined));
    }
    writer.omit(this.#omittedCount);
    for (const { response, atMs } of this.#recent) {
      const request = response.request();
      const url = redactUrl(response.url());
      // The time until the first byte, which is -1 if Chromium does not know it.
      const total = Math.max(0, request.timing().responseStart);
      const message = { kind: 'message', protocol: 'http' } as const;
      writer.traceAt(atMs - total)({ ...message, direction: 'sent', summary: `${request.method()} ${url}` });
      writer.traceAt(atMs)({ ...message, direction: 'received', summary: `HTTP ${response.status()}`, peer: url, timingsMs: { total } });
    }
  }
}
