// One participant's HTTP client: a request goes out on the participant's connections with its cookies, redirects are
// followed, and what came of it is the answer. It carries one request at a time, as a connection does; who needs several
// at once (a player that loads a playlist beside a segment) makes several clients with the same cookies. A class, because
// a worker holds thousands of them and they share their functions.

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
  /** Null: none are kept. */
  readonly cookies: CookieJar | null;
  readonly observer: RequestObserver | null;
  readonly line?: SlowLine | null;
}

export class HttpClient implements ExchangeOwner {
  readonly #init: HttpClientInit;
  readonly #own: OwnClients;
  #exchange: Exchange;
  /** Of the request that is on its way; null when none is. */
  #terms: HttpTerms | null = null;
  /** As it was asked for, without the jar's cookies. */
  #request: HttpRequest | null = null;
  #resolve: (answer: HttpAnswer) => void = () => {};
  #leaveByMs = Number.POSITIVE_INFINITY;

  constructor(init: HttpClientInit) {
    this.#init = init;
    this.#own = noClients(init.line ?? null);
    this.#exchange = new Exchange(init.transport.clock, this);
  }

  /**
   * Resolves when the last answer is complete or nothing more will come; never rejects for what a target does. A request
   * that a redirect asks for is due when the redirect was complete.
   */
  send(request: HttpRequest, dueMs: number, terms: HttpTerms): Promise<HttpAnswer> {
    assert(this.#terms === null, 'an HTTP client carries one request at a time');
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
    // A connection that is still being made is given up, and another made next time.
    if (exchange.isSpent && !exchange.wasSent) transport.connections.discard(this.#own, request.origin);
    if (ended === 'answered') cookies?.take(request, exchange.headers, exchange.endMs);
    const next = ended === 'answered' && terms.redirectsMax > 0 ? redirected(request, exchange) : undefined;
    const redirection = next === undefined ? 'none' : redirects < terms.redirectsMax ? 'followed' : 'too-many';
    if (ended !== 'refused') observer?.requestOver(exchange, redirection);
    // Not at once: the connection may still be busy with the bytes that ended this answer.
    if (next !== undefined && redirection === 'followed')
      return queueMicrotask(() => this.#start(next, exchange.endMs, redirects + 1, terms));
    this.#terms = null;
    this.#resolve(exchange);
  }

  /**
   * The participant leaves: what is in flight, and what is still sent, may take until then, and is cut off as
   * interrupted. A moment that has passed cuts it now.
   */
  leaveBy(atMs: number): void {
    this.#leaveByMs = atMs;
    const exchange = this.#exchange;
    exchange.isLeaving = true;
    exchange.deadlineMs = Math.min(exchange.deadlineMs, atMs);
    if (atMs <= this.#init.transport.clock.nowMs()) exchange.cut('interrupted');
  }

  /** Of the request that is on its way, what has come of it. */
  get progress(): Pick<HttpAnswer, 'bodyBytes' | 'dispatchedMs' | 'firstByteMs'> {
    return this.#exchange;
  }

  /** Nobody wants the answer any more: the request ends as interrupted. */
  giveUp(): void {
    this.#exchange.cut('interrupted');
  }

  /** The last answer was looked at: its body need not be kept until the next one. */
  forgetBody(): void {
    this.#exchange.forgetBody();
  }

  /** What is on its way fails, and the next request needs a new connection unless those are shared. */
  cut(): void {
    this.#exchange.sever();
    this.release();
  }

  /** Gives up the participant's own connections. */
  release(): void {
    this.#init.transport.connections.release(this.#own);
  }
}
