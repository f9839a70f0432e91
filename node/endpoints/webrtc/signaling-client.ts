// The signaling I/O of one visit: HTTP requests, a WebSocket, pending requests on it, and timers. Every request has a
// timeout and is measured by name, and failures throw a `VisitError`. close() cancels everything, so signaling
// implementations need no cleanup.

import type { UserNetwork } from '../../api/endpoint.ts';
import type { Clock, TimerEntry } from '../../base/clock.ts';
import type { ReportError } from '../../base/error-fields.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { missingNames, type Template, type TemplateValues } from '../../plan/template.ts';
import { HttpClient } from '../../protocols/http/client.ts';
import type { CompiledRequest } from '../../protocols/http/compile-request.ts';
import type { CookieJar } from '../../protocols/http/cookies.ts';
import { cookieSecrets } from '../../protocols/http/excerpt.ts';
import { HttpSession, type HttpSessionContext } from '../../protocols/http/http-session.ts';
import { describeResponse, requestErrorOf } from '../../protocols/http/request-error.ts';
import { retryAfterMs } from '../../protocols/http/retry-after.ts';
import type { ConnectionSettings } from '../../protocols/http/transport/connection-settings.ts';
import type { HttpTransport } from '../../protocols/http/transport/transport.ts';
import type { HttpRequest, HttpResponse } from '../../protocols/http/types.ts';
import { WebrtcHistory } from '../../protocols/webrtc/history.ts';
import { connectorFor } from '../../protocols/websocket/connect.ts';
import type { WebSocketConnection, WebSocketListener } from '../../protocols/websocket/connection.ts';
import { type ArrivalTiming, INEXACT } from '../../protocols/websocket/stopwatch.ts';
import type { AttemptLabel } from '../../stats/attempt-rows.ts';
import type { VisitSeries } from './metrics.ts';
import { type SignalingTraceOptions, signalingTraceOf } from './signaling-trace.ts';
import { VisitError, type VisitFailure, visitGeneratorError, visitTargetError } from './visit-error.ts';

export interface SignalingClientGroup {
  readonly clock: Clock;
  readonly transport: HttpTransport;
  readonly link: ConnectionSettings;
  readonly series: VisitSeries;
  readonly timeoutMs: number;
  readonly admitTarget: (url: string) => void;
}

export interface SignalingClientInit {
  readonly context: HttpSessionContext;
  /** Values captured by the `before` calls. */
  readonly captured: TemplateValues;
  readonly cookies: CookieJar;
  /** Receives any error thrown inside `attempt`. */
  readonly onError: (error: unknown) => void;
}

export interface SignalingSocketOptions extends SignalingTraceOptions {
  readonly url: string;
  /** Alternating names and values. */
  readonly headers?: readonly string[];
  readonly subprotocols?: readonly string[];
  /** May throw a `VisitError`. `data` is valid only during the call. */
  readonly onMessage: (data: Buffer, atMs: number) => void;
}

/** A request that awaits its response. Only the first call of `resolve` or `reject` takes effect. */
export interface PendingRequest<Answer> {
  readonly response: Promise<Answer>;
  readonly resolve: (response: Answer) => void;
  readonly reject: (error: VisitError) => void;
}

/** Large enough for the participant list of a room of thousands, which arrives in one message. */
const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** Limits memory if the server sends requests faster than they can be handled. */
const QUEUED_MAX = 256;

export class SignalingClient {
  /** Absent if no examples are kept. */
  readonly history: WebrtcHistory | undefined;
  /** The server of the first signaling request or connection. */
  server: AttemptLabel | undefined;
  readonly #group: SignalingClientGroup;
  readonly #init: SignalingClientInit;
  readonly #timers = new Set<TimerEntry>();
  /** Names of pending requests, keyed by their cancel function. */
  readonly #pending = new Map<() => void, string>();
  #socket: WebSocketConnection | null = null;
  #queue: Promise<void> = Promise.resolve();
  #queued = 0;
  #isEnding = false;
  #isClosed = false;

  constructor(group: SignalingClientGroup, init: SignalingClientInit) {
    this.#group = group;
    this.#init = init;
    if (init.context.addHistory === undefined) return;
    this.history = new WebrtcHistory(group.clock);
    init.context.addHistory(this.history);
  }

  /** Reports a captured value, so that it is redacted if it is secret. */
  noteValue(name: string, value: string, isCandidate?: boolean): void {
    this.#init.context.noteValue?.(name, value, isCandidate);
  }

  /** Name of the oldest pending request. */
  get oldestPendingRequest(): string | undefined {
    return this.#pending.values().next().value;
  }

  get isConnected(): boolean {
    return this.#socket?.isOpen === true;
  }

  get values(): TemplateValues {
    return { ...this.#init.context.values, ...this.#init.captured };
  }

  isTarget(origin: string): boolean {
    return this.#group.transport.isAdmitted(origin);
  }

  render(template: Template, extraValues?: TemplateValues): string {
    const text = template.constant ?? template.render(this.values, extraValues);
    if (text === undefined)
      throw visitGeneratorError('cannot-render', `no value for ${missingNames(template, this.values, extraValues).join(', ')}`);
    return text;
  }

  /** Runs an action and passes any error to `onError`. Never rejects. */
  async attempt(action: () => unknown): Promise<void> {
    try {
      if (!this.#isClosed) await action();
    } catch (error) {
      this.#init.onError(error);
    }
  }

  /** Like `attempt`, but waits for previously queued actions, so that negotiations never overlap. */
  queue(action: () => unknown): void {
    if (++this.#queued > QUEUED_MAX)
      return this.#init.onError(visitTargetError('signalling-flood', `more than ${QUEUED_MAX} signaling messages are queued`));
    this.#queue = this.#queue.then(() => {
      this.#queued--;
      return this.#isEnding ? undefined : this.attempt(action);
    });
  }

  at(atMs: number, action: () => unknown): void {
    if (this.#isClosed || this.#isEnding) return;
    const entry = this.#group.clock.at(atMs, () => {
      this.#timers.delete(entry);
      void this.attempt(action);
    });
    this.#timers.add(entry);
  }

  /** Never resolves if the visit ends first. */
  until(atMs: number): Promise<void> {
    return new Promise((resolve) => this.at(atMs, resolve));
  }

  /** Repeats an action, pausing before each run. */
  every(pauseMs: number, action: () => unknown): void {
    this.at(this.#group.clock.nowMs() + pauseMs, async () => {
      await action();
      this.every(pauseMs, action);
    });
  }

  /** Schedules a final action. It cancels all scheduled actions and blocks new ones. */
  finishAt(atMs: number, action: () => unknown): void {
    this.#stopTimers();
    this.at(atMs, action);
    this.#isEnding = true;
  }

  #stopTimers(): void {
    for (const entry of this.#timers) this.#group.clock.cancel(entry);
    this.#timers.clear();
  }

  /** Tracks a request that was just sent and whose response will arrive as a message. */
  expectResponse<Answer = void>(name: string): PendingRequest<Answer> {
    const { clock, series, timeoutMs } = this.#group;
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const sentMs = clock.nowMs();
    const settle = (hasFailed: boolean): void => {
      clock.cancel(timeoutTimer);
      if (!this.#pending.delete(cancel) || this.#isClosed) return;
      const durationMs = clock.nowMs() - sentMs;
      series.request(name, hasFailed ? null : durationMs, hasFailed, durationMs);
      if (!hasFailed) this.#init.context.reportDuration?.(name, durationMs);
    };
    const rejectRequest = (error: VisitError): void => {
      settle(true);
      reject(error);
    };
    const cancel = (): void => rejectRequest(new VisitError(null));
    this.#trackPending(name, cancel);
    const timeoutTimer = clock.at(sentMs + timeoutMs, () =>
      rejectRequest(visitTargetError('timeout', `${name}: no response within ${timeoutMs} ms`)),
    );
    // The caller may fail for another reason before it awaits the promise.
    promise.catch(() => {});
    return {
      response: promise,
      reject: rejectRequest,
      resolve(response) {
        settle(false);
        resolve(response);
      },
    };
  }

  /** The signaling of a call is spared by impairments. */
  get #network(): UserNetwork {
    return { serverAddresses: this.#init.context.serverAddresses };
  }

  async request(name: string, request: HttpRequest, isExpected: (response: HttpResponse) => boolean): Promise<HttpResponse> {
    const { transport, clock, series, timeoutMs } = this.#group;
    const client = new HttpClient({
      transport,
      cookies: this.#init.cookies,
      observer: null,
      network: this.#network,
      session: this.#init.context,
    });
    const response = await this.#runRequest(name, client, () =>
      client.send(request, clock.nowMs(), { timeoutMs, redirectsMax: 0, body: 'text' }),
    );
    if (response.ended === 'refused')
      throw visitGeneratorError('target-refused', `${name}: ${request.origin} is not among the run's targets`);
    this.server ??= response.route?.labels[0];
    const isAnswered = response.ended === 'answered';
    const hasFailed = !isAnswered || !isExpected(response);
    const durationMs = response.endMs - response.dueMs;
    series.request(name, isAnswered ? durationMs : null, hasFailed, durationMs);
    if (!hasFailed) return response;
    const requestError = requestErrorOf(name, response, () =>
      describeResponse(response, () => cookieSecrets(this.#init.cookies, response), this.#init.context.redactor),
    );
    const fields = isAnswered ? { ...requestError.fields, stage: 'signaling' as const } : requestError.fields;
    throw new VisitError({ ...requestError, fields, retryAfterMs: retryAfterMs(response.headers) });
  }

  /** Gives the name to the session's examples, and returns it. */
  nameRoom(name: string): string {
    this.#init.context.nameRoom?.(name);
    return name;
  }

  /** Performs an HTTP call from the scenario. Resolves to the captured values. */
  async call(call: CompiledRequest, extraValues: TemplateValues): Promise<TemplateValues> {
    const { transport, clock } = this.#group;
    const { context, cookies } = this.#init;
    const failures: VisitFailure[] = [];
    const collectFailures =
      (side: VisitFailure['side']): ReportError =>
      (cause, example, fields) =>
        void failures.push({ side, cause, example, fields });
    const values = { ...this.values, ...extraValues };
    const httpSession = new HttpSession(
      transport,
      {
        values,
        historyOwner: context,
        serverAddresses: context.serverAddresses,
        redactor: context.redactor,
        noteValue: this.noteValue.bind(this),
        rng: context.rng,
        signal: context.signal,
        fail: collectFailures('target'),
        reportGeneratorError: collectFailures('generator'),
      },
      cookies,
    );
    const outcome = await this.#runRequest(call.name, httpSession, () => httpSession.perform(call, clock.nowMs()));
    const [first] = failures;
    if (outcome !== 'ok') throw new VisitError(first === undefined ? null : { ...first, retryAfterMs: httpSession.retryAfterMs });
    for (const { cause, example, fields } of failures) context.fail(cause, example, fields);
    return httpSession.captured;
  }

  /** Opens the visit's single WebSocket. Its closing is reported as an error. */
  connect({ url, headers = [], subprotocols = [], onMessage, ...traceOptions }: SignalingSocketOptions): Promise<void> {
    const { clock, link, timeoutMs, admitTarget, transport } = this.#group;
    const { cookies, onError } = this.#init;
    const opening = this.expectResponse('connect');
    const listener: WebSocketListener = {
      onOpen: () => opening.resolve(),
      onRefused: (rejection) => opening.reject(new VisitError(rejection)),
      onMessage: (data, atMs) => void this.attempt(() => onMessage(data, atMs)),
      onPong() {},
      onClosed: ({ code, side = 'target', cause = `closed-${code}`, example, fields }) =>
        onError(new VisitError({ side, cause, example: `signaling connection ${example}`, fields })),
    };
    const options = { connectTimeout: timeoutMs, messageBytesMax: MESSAGE_BYTES_MAX };
    const trace = signalingTraceOf(traceOptions, transport.trace, this.history);
    this.history?.addAddress({ role: 'signaling', transport: /^wss/i.test(url) ? 'wss' : 'ws', remote: hostPortOf(url) ?? '' });
    const connect = connectorFor('prompt', { options, link, subprotocols, clock, trace });
    try {
      admitTarget(url);
      this.#socket = connect({ url, headers, cookies, network: this.#network }, listener);
    } catch (error) {
      const { name, message } = error as Error;
      opening.reject(visitGeneratorError(name === 'TargetRefused' ? 'target-refused' : 'invalid-request', message));
    }
    return opening.response;
  }

  /** Describes the message that `onMessage` is handling. */
  get timing(): ArrivalTiming {
    return this.#socket?.timing ?? INEXACT;
  }

  send(data: string | Buffer): void {
    const socket = this.#socket;
    if (!socket?.isOpen) return;
    if (socket.bufferedBytes > MESSAGE_BYTES_MAX)
      this.#init.onError(visitTargetError('signalling-blocked', 'the server has stopped reading from the signaling connection'));
    else socket.send(data);
  }

  /** Closes the WebSocket gracefully. `onError` is called when the server confirms. */
  disconnect(): void {
    this.#socket?.close(1000);
  }

  close(): void {
    this.#isClosed = true;
    this.#stopTimers();
    for (const cancel of this.#pending.keys()) cancel();
    this.server ??= this.#socket?.server;
    this.#socket?.destroy();
    this.#socket = null;
  }

  #trackPending(name: string, cancel: () => void): void {
    if (this.#isClosed) throw new VisitError(null);
    this.#pending.set(cancel, name);
  }

  async #runRequest<Outcome>(name: string, client: HttpClient | HttpSession, send: () => Promise<Outcome>): Promise<Outcome> {
    const cancel = (): void => client.leaveBy(this.#group.clock.nowMs());
    this.#trackPending(name, cancel);
    const outcome = await send();
    this.#pending.delete(cancel);
    client.release();
    if (this.#isClosed) throw new VisitError(null);
    return outcome;
  }
}
