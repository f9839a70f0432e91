// The HTTP client of one endpoint. It sends a request over the endpoint's connections with its cookies, follows
// redirects, and returns the final response. It handles one request at a time; for concurrent requests, such as a
// playlist and a segment, create several clients with the same cookie jar. This is a class so that the thousands of
// clients in a worker share their methods.

import { assert } from '../base/assert.ts';
import { noClients, type OwnClients } from './connections.ts';
import { type CookieJar, withCookies } from './cookies.ts';
import { Exchange, type ExchangeOwner } from './exchange.ts';
import { redirected } from './redirect.ts';
import type { SlowLine } from './slow-line.ts';
import { traceRequest, traceResponse } from './trace.ts';
import type { Transport } from './transport.ts';
import type { HttpAnswer, HttpRequest, HttpTerms, RequestObserver } from './types.ts';

export interface HttpClientInit {
  readonly transport: Transport;
  /** Null if cookies are not stored. */
  readonly cookies: CookieJar | null;
  readonly observer: RequestObserver | null;
  readonly line?: SlowLine | null;
}

export class HttpClient implements ExchangeOwner {
  readonly #init: HttpClientInit;
  readonly #own: OwnClients;
  #exchange: Exchange;
  /** Options of the request in flight, or null if there is none. */
  #terms: HttpTerms | null = null;
  /** The request as given, without the cookies from the jar. */
  #request: HttpRequest | null = null;
  #resolve: (answer: HttpAnswer) => void = () => {};
  #leaveByMs = Number.POSITIVE_INFINITY;

  constructor(init: HttpClientInit) {
    this.#init = init;
    this.#own = noClients(init.line ?? null);
    this.#exchange = new Exchange(init.transport.clock, this);
  }

  /**
   * Resolves when the final response is complete or the request has failed. Never rejects because of the target. A
   * redirected request is due when the redirect response has ended.
   */
  send(request: HttpRequest, dueMs: number, terms: HttpTerms): Promise<HttpAnswer> {
    assert(this.#terms === null, 'an HTTP client handles one request at a time');
    this.#terms = terms;
    return new Promise((resolve) => {
      this.#resolve = resolve;
      this.#start(request, dueMs, 0, terms);
    });
  }

  #start(request: HttpRequest, dueMs: number, redirects: number, { timeoutMs, firstByteMsMax, body, expect, memory }: HttpTerms): void {
    const { transport, cookies } = this.#init;
    const { origin } = request;
    this.#request = request;
    if (this.#exchange.isSpent) this.#exchange = new Exchange(transport.clock, this);
    const exchange = this.#exchange;
    const timeoutAtMs = dueMs + timeoutMs;
    const deadlineMs = Math.min(timeoutAtMs, this.#leaveByMs);
    exchange.isLeaving = deadlineMs < timeoutAtMs;
    exchange.beginByMs = dueMs + (firstByteMsMax ?? Number.POSITIVE_INFINITY);
    const terms = { nowMs: transport.clock.nowMs(), dueMs, deadlineMs, redirects, body, expect, memory: memory ?? null };
    if (!transport.isAdmitted(origin)) return exchange.refuse(request, terms);
    transport.sweeper.add(exchange);
    const headers = cookies === null ? request.headers : withCookies(request.headers, request, cookies, terms.nowMs);
    const wire = transport.connections.dispatcherOf(this.#own, origin);
    if (transport.trace !== undefined) {
      traceRequest(transport.trace, request, headers);
      // The trace shows every body. One that would only be counted is not subject to the limits of shared memory.
      if (body !== 'text') Object.assign(terms, { body: 'text', memory: null });
    }
    exchange.start(wire, request, headers, terms);
  }

  exchangeOver(exchange: Exchange): void {
    const { transport, cookies, observer } = this.#init;
    const { ended, redirects } = exchange;
    const request = this.#request as HttpRequest;
    const terms = this.#terms as HttpTerms;
    transport.sweeper.remove(exchange);
    if (transport.trace !== undefined) traceResponse(transport.trace, exchange);
    // Abandon a connection that is still being established. The next request opens a new one.
    if (exchange.isSpent && !exchange.wasSent) transport.connections.discard(this.#own, request.origin);
    if (ended === 'answered') cookies?.take(request, exchange.headers, exchange.endMs);
    const next = ended === 'answered' && terms.redirectsMax > 0 ? redirected(request, exchange) : undefined;
    const redirection = next === undefined ? 'none' : redirects < terms.redirectsMax ? 'followed' : 'too-many';
    if (ended !== 'refused') observer?.requestOver(exchange, redirection);
    // Deferred, because the connection may still be processing the bytes that ended this response.
    if (next !== undefined && redirection === 'followed')
      return queueMicrotask(() => this.#start(next, exchange.endMs, redirects + 1, terms));
    this.#terms = null;
    this.#resolve(exchange);
  }

  /**
   * Sets a deadline for leaving. The request in flight and any later ones end as interrupted at that time, or
   * immediately if it has passed.
   */
  leaveBy(atMs: number): void {
    this.#leaveByMs = atMs;
    const exchange = this.#exchange;
    exchange.isLeaving = true;
    exchange.deadlineMs = Math.min(exchange.deadlineMs, atMs);
    if (atMs <= this.#init.transport.clock.nowMs()) exchange.cut('interrupted');
  }

  /** Progress of the request in flight. */
  get progress(): Pick<HttpAnswer, 'bodyBytes' | 'dispatchedMs' | 'firstByteMs'> {
    return this.#exchange;
  }

  /** Aborts the request in flight, which ends as interrupted. */
  giveUp(): void {
    this.#exchange.cut('interrupted');
  }

  /** Releases the body of the last response. */
  forgetBody(): void {
    this.#exchange.forgetBody();
  }

  /** Injects the fault `cut`: the request in flight fails, and the next one needs a new connection unless connections are shared. */
  cut(): void {
    this.#exchange.sever();
    this.release();
  }

  /** Closes the endpoint's own connections. */
  release(): void {
    this.#init.transport.connections.release(this.#own);
  }
}
