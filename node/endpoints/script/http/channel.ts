// Sends one request of a user at a time, over its own connections, and records its outcome as the `http` type does. A user
// gets another channel whenever it starts a request while all of its channels are busy.

import { withOwnText } from '../../../base/error-fields.ts';
import { isStatusIn } from '../../../plan/option-schemas.ts';
import type { PathPoint } from '../../../protocols/clients/critical-path.ts';
import { HttpClient } from '../../../protocols/http/client.ts';
import { cookieSecrets } from '../../../protocols/http/excerpt.ts';
import { IN_FLIGHT_MS, OVERDUE_MS_MIN } from '../../../protocols/http/recent-max-latency.ts';
import { describeResponse, requestErrorOf } from '../../../protocols/http/request-error.ts';
import type { StreamReader } from '../../../protocols/http/stream/reader.ts';
import type { HttpRequest, HttpResponse, HttpSendOptions, Redirection, RequestObserver } from '../../../protocols/http/types.ts';
import { type Resource, type ScriptSession, userLeft } from '../session.ts';
import type { HttpRoute, HttpService } from './service.ts';

export interface PreparedRequest extends HttpSendOptions {
  readonly request: HttpRequest;
  readonly route: HttpRoute;
  readonly expect: NonNullable<HttpSendOptions['expect']>;
  /** A wait that the script declares to be normal, or 0. */
  readonly allowedMs: number;
  readonly start: PathPoint;
  readonly isFeed?: boolean;
}

/** A script that starts requests without awaiting them would otherwise use up the worker's sockets. */
const CHANNELS_MAX = 500;

export class HttpChannel implements RequestObserver, Resource {
  /** Whether the last request had an expected status. */
  isExpected = false;
  /** Why the last request failed, or null if it did not. */
  failure: { readonly cause: string; readonly example: string } | Error | null = null;
  readonly #session: ScriptSession;
  readonly #client: HttpClient;
  /** Null while the channel is free. */
  #current: PreparedRequest | null = null;
  #reader: StreamReader | null = null;
  #startedMs = 0;
  #hasFlowed = false;
  #onFree: (() => void) | null = null;

  private constructor(session: ScriptSession, { transport }: HttpService) {
    this.#session = session;
    this.#client = new HttpClient({
      transport,
      cookies: session.cookies,
      observer: this,
      network: session.context,
      user: session.context,
      session: session.context,
    });
  }

  static free(session: ScriptSession, service: HttpService): HttpChannel {
    for (const resource of session.resources) if (#current in resource && resource.#current === null) return resource;
    if (session.resources.length >= CHANNELS_MAX) throw new RangeError(`one user has ${CHANNELS_MAX} requests in flight; await them`);
    const channel = new HttpChannel(session, service);
    session.hold(channel);
    return channel;
  }

  /** The response is valid until `finish` is called. */
  send(prepared: PreparedRequest, reader: StreamReader | null): Promise<HttpResponse> {
    const session = this.#session;
    this.#current = prepared;
    this.#reader = reader;
    this.#startedMs = Number.NaN;
    this.#hasFlowed = false;
    this.failure = null;
    session.expectResponse(this.firstWait?.timeoutMs ?? this.#overdueAfterMs(prepared));
    session.firstRequest ??= prepared.route;
    if (session.leaveByMs !== Number.POSITIVE_INFINITY) this.#client.leaveBy(session.leaveByMs);
    const { request, start } = prepared;
    return this.#client.send(request, start.dueMs, prepared, reader, start.backlogMs, this.#session.uncertainBacklogMsOf(start));
  }

  /** Frees the channel. Returns the error with which the script's call must reject, or null if there is a response. */
  finish({ ended, redirects, request }: HttpResponse): Error | null {
    const { name } = (this.#current as PreparedRequest).route;
    this.#current = null;
    this.#reader = null;
    this.#client.releaseBody();
    this.#onFree?.();
    if (ended === 'answered') return null;
    if (ended === 'interrupted') return userLeft();
    if (ended !== 'refused') return this.error();
    this.#session.resume();
    this.#session.account(false, name);
    const example = `${name}: ${request.origin} is not among the run's targets`;
    return redirects > 0 ? this.#session.fail('redirect-refused', example, { request: name }) : new Error(example);
  }

  /** Returns the failure of the last request as an error. A status alone creates none, because a stack trace is expensive. */
  error(): Error {
    const failure = this.failure ?? userLeft();
    return failure instanceof Error ? failure : this.#session.failed(failure.cause, failure.example);
  }

  onRequestEnd(response: HttpResponse, redirection: Redirection): void {
    const prepared = this.#current as PreparedRequest;
    const { metrics, recentMaxLatency } = prepared.route;
    const { ended, status, endMs } = response;
    if (Number.isNaN(this.#startedMs)) this.#startedMs = response.dispatchedMs;
    if (redirection === 'followed') return metrics.addRedirect?.(response);
    this.#session.resume(prepared.start, response);
    const waitedMs = endMs - this.#startedMs;
    const { leaving } = this.#session.context;
    this.isExpected =
      ended === 'interrupted'
        ? this.#reader?.isFlowing(endMs) === true ||
          recentMaxLatency.recordInterruption(waitedMs, leaving, prepared.allowedMs) === 'pending'
        : ended === 'answered' && redirection === 'none' && isStatusIn(status, prepared.expect);
    metrics.add(response, this.isExpected, waitedMs > (recentMaxLatency.ms || IN_FLIGHT_MS));
    if (ended === 'answered') recentMaxLatency.record(waitedMs, endMs);
    if (!this.isExpected && redirection !== 'refused') this.#reportFailure(prepared.route, response, redirection);
    else if (ended === 'answered' && this.isExpected) {
      this.#session.account(true, prepared.route);
      this.#session.context.countAttempt?.('request', false, response.route, response, prepared.route.name);
      // Streams and long polls are slow by design.
      if (this.#reader === null && prepared.allowedMs === 0)
        this.#client.reportDuration(this.#session.context, prepared.route.name, response.latencyMs);
    }
  }

  #reportFailure(route: HttpRoute, response: HttpResponse, redirection: Redirection): void {
    const session = this.#session;
    const { name, descriptions } = route;
    const describe = (): string => describeResponse(response, () => cookieSecrets(session.cookies, response), session.context.redactor);
    const error = requestErrorOf(name, response, () => descriptions.of(response, describe));
    if (error.side !== 'target') {
      this.failure = session.generatorFailed(error.cause, error.example);
      return;
    }
    session.context.countAttempt?.('request', true, response.route, response, name);
    const redirectLimit = `${name}: still redirected after ${response.redirects} redirects, at ${response.request.path}`;
    const { cause, example } = redirection === 'too-many' ? { cause: 'redirect-limit', example: redirectLimit } : error;
    this.failure = { cause, example };
    session.account(false, route, response.status);
    const isTextReused = response.ended === 'answered' && redirection === 'none' && descriptions.wasReused;
    session.countFailure(cause, example, isTextReused ? withOwnText(error.fields, () => `${name} ${describe()}`) : error.fields);
  }

  #overdueAfterMs({ route, allowedMs }: PreparedRequest): number {
    return route.recentMaxLatency.overdueAfterMs(Math.max(allowedMs, OVERDUE_MS_MIN));
  }

  get firstWait(): PreparedRequest | null {
    return this.#reader === null && this.#current?.route.recentMaxLatency.ms === 0 ? this.#current : null;
  }

  isOverdue(nowMs: number): boolean {
    const prepared = this.#current;
    if (prepared === null) return false;
    if (this.#reader?.isOpen !== true) return nowMs - this.#client.progress.dispatchedMs > this.#overdueAfterMs(prepared);
    if (!this.#reader.isFlowing(nowMs)) return this.#reader.isOverdue(nowMs);
    // A feed never completes, so its opening shows that the target has recovered.
    if (prepared.isFeed === true && !this.#hasFlowed) this.#session.account(true, prepared.route);
    else this.#session.reportFlowing();
    this.#hasFlowed = true;
    return false;
  }

  /** Nothing waits for a long poll. */
  leave(byMs: number): void {
    this.#client.leaveBy(this.#current?.allowedMs ? Number.NEGATIVE_INFINITY : byMs);
  }

  cut(): void {
    this.#client.cut();
  }

  async close(byMs: number): Promise<void> {
    if (this.#current !== null) {
      // Nobody reads a stream any more, whereas the response to a request is still worth measuring.
      this.leave(this.#reader === null ? byMs : Number.NEGATIVE_INFINITY);
      await new Promise<void>((resolve) => {
        this.#onFree = resolve;
      });
    }
    this.#client.release();
  }
}
