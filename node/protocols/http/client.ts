// The HTTP client of one endpoint. It sends a request over the endpoint's connections with its cookies, follows
// redirects, and returns the final response. It handles one request at a time; for concurrent requests, such as a
// playlist and a segment, create several clients with the same cookie jar. This is a class so that the thousands of
// clients in a worker share their methods.

import type { UserNetwork } from '../../api/endpoint.ts';
import { assert } from '../../base/assert.ts';
import type { SessionHistory } from '../../base/trace/session-history.ts';
import { type CookieJar, withCookies } from './cookies.ts';
import { type BodyReader, type ExchangeOwner, HttpExchange } from './exchange.ts';
import { RequestHistory } from './history/request-history.ts';
import { ReceivedCookies } from './received-cookies.ts';
import { redirectedRequest } from './redirect.ts';
import { traceRequest, traceResponse } from './trace.ts';
import { continueTrace, startTrace, traceparentIn, withTraceparent } from './trace-context.ts';
import { type CertificateOwner, type ConnectionSettings, settingsFor } from './transport/connection-settings.ts';
import { type EndpointConnections, emptyEndpointConnections } from './transport/connections.ts';
import type { ReadThrottle } from './transport/read-throttle.ts';
import type { HttpTransport } from './transport/transport.ts';
import type { HttpRequest, HttpResponse, HttpSendOptions, RequestObserver } from './types.ts';

export interface HttpClientInit {
  readonly transport: HttpTransport;
  /** Null if cookies are not stored. */
  readonly cookies: CookieJar | null;
  readonly observer: RequestObserver | null;
  /** The session whose examples show the requests. */
  readonly session?: SessionHistory | undefined;
  readonly throttle?: ReadThrottle | null;
  readonly network?: UserNetwork | undefined;
  /** Selects the client certificate, if each user has its own. */
  readonly user?: CertificateOwner;
  /** The settings with that certificate, if the caller has already selected it. */
  readonly userLink?: ConnectionSettings | undefined;
}

/**
 * A tight loop is a run of more independent requests than this, without cookies and without a pause. They are so cheap that
 * remembering each would add several percent of CPU time, and one rarely explains the failure of another.
 */
const TIGHT_LOOP_REQUESTS = 100;

export class HttpClient implements ExchangeOwner {
  readonly #init: HttpClientInit;
  readonly #connections: EndpointConnections;
  readonly history: RequestHistory | null;
  #exchange: HttpExchange;
  /** Options of the request in flight, or null if there is none. */
  #options: HttpSendOptions | null = null;
  /** The request as given, without the cookies from the jar. */
  #request: HttpRequest | null = null;
  #reader: BodyReader | null = null;
  #resolve: (response: HttpResponse) => void = () => {};
  #leaveByMs = Number.POSITIVE_INFINITY;
  /** How many consecutive requests may belong to a tight loop. */
  #loopLength = 0;
  #receivedCookies: ReceivedCookies | undefined;
  /** The slowest request of the latest chain of redirects. */
  #slowestHop: { readonly requestNumber: number; readonly durationMs: number } | null = null;

  /** With `sibling`, the client uses that client's connections, which needs a transport with `isParallel`. */
  constructor(init: HttpClientInit, sibling?: HttpClient) {
    this.#init = init;
    this.history = RequestHistory.of(init.session);
    this.history?.addClient(init.transport);
    const { transport, user } = init;
    const userLink = init.userLink ?? (user && transport.link.userContextOf && settingsFor(transport.link, user));
    this.#connections =
      sibling === undefined ? emptyEndpointConnections(init.throttle ?? null, init.network, userLink) : sibling.#connections;
    this.#exchange = new HttpExchange(transport.clock, this);
  }

  /**
   * Resolves when the final response is complete or the request has failed. Never rejects because of the target. A
   * redirected request is due when the redirect response has ended. With `reader`, the body of an expected response is
   * not kept but streamed to it. `TimingOptions` describes the times.
   */
  send(
    request: HttpRequest,
    dueMs: number,
    options: HttpSendOptions,
    reader: BodyReader | null = null,
    backlogMs = 0,
    uncertainBacklogMs = 0,
  ): Promise<HttpResponse> {
    assert(this.#options === null, 'an HTTP client handles one request at a time');
    this.#options = options;
    this.#reader = reader;
    if (this.history !== null) {
      const continuesLoop = options.isIndependent === true && this.#init.cookies === null && dueMs === this.#exchange.endMs;
      // What ends a loop may be the retry of its last request.
      if (!continuesLoop && this.#loopLength >= TIGHT_LOOP_REQUESTS) this.history.storeLatest();
      this.#loopLength = continuesLoop ? this.#loopLength + 1 : 0;
    }
    return new Promise((resolve) => {
      this.#resolve = resolve;
      this.#start(request, dueMs, 0, options, backlogMs, uncertainBacklogMs);
    });
  }

  #start(
    request: HttpRequest,
    dueMs: number,
    redirects: number,
    { timeoutMs, firstByteMsMax, body, expect, memory, redirectsMax }: HttpSendOptions,
    backlogMs = 0,
    uncertainBacklogMs = 0,
  ): void {
    const { transport, cookies } = this.#init;
    const { origin } = request;
    this.#request = request;
    const redirectedTrace = redirects > 0 ? this.#exchange.generatedTraceparent : undefined;
    if (this.#exchange.isAbandoned) this.#exchange = new HttpExchange(transport.clock, this);
    const exchange = this.#exchange;
    const deadlineMs = dueMs + timeoutMs;
    exchange.leaveByMs = this.#leaveByMs;
    exchange.firstByteDeadlineMs = dueMs + (firstByteMsMax ?? Number.POSITIVE_INFINITY);
    const nowMs = transport.clock.nowMs();
    const options = { nowMs, dueMs, backlogMs, uncertainBacklogMs, deadlineMs, redirects, body, expect, memory: memory ?? null };
    if (this.#reader !== null) Object.assign(options, { reader: this.#reader, followsRedirects: redirectsMax > 0 });
    if (!transport.isAdmitted(origin)) return exchange.refuse(request, options);
    transport.sweeper.add(exchange);
    const headers = cookies === null ? request.headers : withCookies(request.headers, request, cookies, options.nowMs);
    const { traceContext } = transport.link;
    if (traceContext !== undefined) {
      const own = traceparentIn(headers);
      exchange.traceparent = own ?? (redirectedTrace === undefined ? startTrace(traceContext) : continueTrace(redirectedTrace));
      exchange.generatedTraceparent = own === undefined ? exchange.traceparent : undefined;
    }
    const dispatcher = transport.connections.dispatcherOf(this.#connections, origin);
    if (body === 'count' && this.history?.keepsBodies) options.body = 'beginning';
    if (transport.trace !== undefined) {
      traceRequest(transport.trace, request, withTraceparent(headers, exchange.traceparent));
      // The trace shows every body. One that would only be counted is not subject to the limits of shared memory.
      if (body !== 'text') Object.assign(options, { body: 'text', memory: null });
    }
    exchange.start(dispatcher, request, headers, options);
  }

  onExchangeEnd(exchange: HttpExchange): void {
    const { transport, observer } = this.#init;
    const { ended, redirects } = exchange;
    const request = this.#request as HttpRequest;
    const options = this.#options as HttpSendOptions;
    transport.sweeper.remove(exchange);
    if (transport.trace !== undefined) traceResponse(transport.trace, exchange);
    // Abandon a connection that is still being established. The next request opens a new one.
    if (exchange.isAbandoned && !exchange.wasSent) transport.connections.discard(this.#connections, request.origin);
    if (ended === 'answered') transport.connections.noteResponse?.(this.#connections, request.origin, exchange.route);
    if (exchange.setsCookie) this.#storeCookies(exchange);
    const next = ended === 'answered' && options.redirectsMax > 0 ? redirectedRequest(request, exchange) : undefined;
    const redirection = next === undefined ? 'none' : redirects < options.redirectsMax ? 'followed' : 'too-many';
    const isHop = next !== undefined || redirects > 0;
    if (this.#loopLength >= TIGHT_LOOP_REQUESTS && ended === 'answered' && !isHop) this.history?.addBriefly(exchange, options.isBodySecret);
    else this.history?.add(exchange, options.isBodySecret);
    if (isHop) this.#noteHop(exchange);
    const isRefused = next !== undefined && redirection === 'followed' && !transport.isAdmitted(next.origin);
    if (ended !== 'refused') observer?.onRequestEnd(exchange, isRefused ? 'refused' : redirection);
    // Deferred, because the connection may still be processing the bytes that ended this response.
    if (next !== undefined && redirection === 'followed')
      return queueMicrotask(() => this.#start(next, exchange.endMs, redirects + 1, options));
    this.#options = null;
    this.#reader = null;
    this.#resolve(exchange);
  }

  #storeCookies(exchange: HttpExchange): void {
    const { cookies, session } = this.#init;
    if (exchange.ended === 'answered') cookies?.store(exchange.request, exchange.headers, exchange.endMs);
    this.#receivedCookies ??= session && ReceivedCookies.of(session);
    this.#receivedCookies?.add(exchange.head);
  }

  receivedSecrets(): string[] {
    return ReceivedCookies.secretsOf(this.#init.session);
  }

  #noteHop({ redirects, requestNumber, dispatchedMs, endMs }: HttpExchange): void {
    const durationMs = endMs - dispatchedMs;
    if (redirects === 0 || durationMs > (this.#slowestHop?.durationMs ?? 0)) this.#slowestHop = { requestNumber, durationMs };
  }

  /** Offers the last request as one of the slowest. After redirects, its example identifies the hop that took longest. */
  reportDuration(session: SessionHistory | undefined, name: string, durationMs: number): void {
    const wasRedirected = this.#exchange.redirects > 0;
    if (wasRedirected) this.history?.select(this.#slowestHop?.requestNumber);
    session?.reportDuration?.(name, durationMs);
    if (wasRedirected) this.selectInHistory();
  }

  /**
   * Sets a deadline for leaving. The request in flight and any later ones end as interrupted at that time, or
   * immediately if it has passed. A request that reaches its timeout before then still fails.
   */
  leaveBy(atMs: number): void {
    this.#leaveByMs = atMs;
    this.#exchange.leaveByMs = atMs;
    if (atMs <= this.#init.transport.clock.nowMs()) this.#exchange.abandon();
  }

  pendingLookupError(origin: string): Error | null {
    return this.#init.transport.pendingLookupError(origin);
  }

  isStreaming(nowMs: number): boolean {
    return this.#init.observer?.isStreaming?.(nowMs) === true;
  }

  /** Makes the last request the subject of the error or duration that the session reports next. */
  selectInHistory(): void {
    this.history?.select(this.#exchange.requestNumber);
  }

  /** Progress of the request in flight. */
  get progress(): HttpResponse {
    return this.#exchange;
  }

  /** Aborts the request in flight, which ends as interrupted unless it has reached its timeout. */
  abort(): void {
    this.#exchange.abandon();
  }

  /** Releases the body of the last response. */
  releaseBody(): void {
    this.#exchange.releaseBody();
  }

  /** Injects the fault `cut`: the request in flight fails, and the next one needs a new connection unless connections are shared. */
  cut(): void {
    this.#exchange.injectCut();
    this.release();
  }

  /** Closes the endpoint's own connections. */
  release(): void {
    this.#init.transport.connections.release(this.#connections);
  }
}
