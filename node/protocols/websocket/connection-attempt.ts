// One connection attempt of an endpoint, from connecting to the closing handshake. It ends when the connection is
// rejected or lost, or when the endpoint leaves. Target behavior never throws: a rejected upgrade, a reset or an
// unexpected close is counted with its cause. The owner decides whether to reconnect.

import type { TimerEntry } from '../../base/clock.ts';
import { type ErrorFields, SOCKET_IO_PATH } from '../../base/error-fields.ts';
import { CONNECTION_CUT } from '../../base/network-cause.ts';
import { TargetTimeout } from '../../base/target-timeout.ts';
import { transportLabels } from '../../stats/attempt-rows.ts';
import { isClientError } from '../../stats/metrics/journey-metrics.ts';
import type { CookieFields, CookieJar } from '../http/cookies.ts';
import { missingCookieText, missingNamesOf, renderFields } from '../http/render.ts';
import { type ConnectionSettings, settingsFor } from '../http/transport/connection-settings.ts';
import type { Closable, CloseQueue } from './close-queue.ts';
import {
  type ConnectFailure,
  connectSample,
  cookieUrlOf,
  isNormalClose,
  type SetupTiming,
  unansweredFailure,
  type WebSocketClose,
  type WebSocketConnection,
  type WebSocketConnector,
  type WebSocketListener,
} from './connection.ts';
import type { WebsocketSeries } from './metrics.ts';
import type { SocketOptions } from './options.ts';
import { suggestsNamespace } from './protocols.ts';
import { WebSocketSession, type WebSocketSessionGroup, type WebSocketSessionInit } from './session.ts';
import { SocketHistory } from './socket-history.ts';
import { Stopwatch } from './stopwatch.ts';
import { type TransportName, type TransportSelection, transportsOf } from './transports/selection.ts';

export interface ConnectionAttemptGroup extends WebSocketSessionGroup {
  readonly options: SocketOptions;
  readonly link: ConnectionSettings;
  readonly connect: WebSocketConnector;
  readonly closeQueue: CloseQueue;
  /** Null for a plain WebSocket. */
  readonly selection: TransportSelection | null;
  /** Throws if the manifest does not list the URL's host. */
  readonly admitTarget: (url: string) => void;
}

/** The Socket.IO groups whose path has proved right. */
const connectedGroups = new WeakSet<ConnectionAttemptGroup>();

export interface ConnectionAttemptInit extends WebSocketSessionInit {
  /** Cookies from earlier HTTP requests, which are sent with the upgrade request as in a browser. */
  readonly cookies: CookieJar | null;
}

/** `over`: the target ended the session in an expected way. */
export type ConnectionAttemptEnd = 'left' | 'over' | 'lost' | 'refused';

export interface ConnectionAttemptOwner {
  /** Returns the jar for cookies that the upgrade response sets, or null if they would never be sent again. */
  readonly cookieJar: () => CookieJar | null;
  /** The generator's delay in the endpoint's logins and earlier attempts. */
  readonly earlierDelayMs: number;
  /** The failed attempts since the last open connection, without client errors. Null before the first connection. */
  failedRetries: number | null;
  /** Called once, and never synchronously from begin(). */
  readonly onAttemptEnd: (end: ConnectionAttemptEnd) => void;
}

/** The wait for the message that matches `joinedWhen`. */
interface Joining {
  readonly openMs: number;
  /** When the opening messages were sent, or `openMs` if there are none. */
  readonly sentMs: number;
  /** False if the time before the message can include an unknown delay of the generator. */
  readonly isExact: boolean;
  readonly timeout: TargetTimeout;
}

/** Fraction of the grace period in which a leaving endpoint awaits the outcome of what is in flight. */
const DRAIN_GRACE_FRACTION = 0.4;
/** Fraction of the grace period at which the closing handshake ends. The rest is for the endpoint's later work. */
const CLOSE_GRACE_FRACTION = 0.5;

/** A class that uses callbacks instead of promises, because a worker holds tens of thousands of idle instances. */
export class ConnectionAttempt implements WebSocketListener, Closable {
  readonly #group: ConnectionAttemptGroup;
  readonly #init: ConnectionAttemptInit;
  readonly #owner: ConnectionAttemptOwner;
  #connection: WebSocketConnection | null = null;
  #session: WebSocketSession | null = null;
  /** Null once the endpoint has joined. */
  #stopwatch: Stopwatch | null = null;
  #joining: Joining | null = null;
  #closeTimer: TimerEntry | null = null;
  /** Kept only until the connection is open. */
  #url = '';
  /** With `idleTimeout`: the time of the last received data, and the timer of the next check. */
  #silence: { receivedMs: number; timer: TargetTimeout } | null = null;
  /** Set from the request to leave until the closing handshake starts. */
  #drain: { readonly leftMs: number; readonly endMs: number; timer: TimerEntry | null; isSettled: boolean } | null = null;
  #hasFailed = false;
  #isOver = false;
  /** After `refused`: the minimum wait before the next attempt, from Retry-After. */
  retryAfterMs = 0;
  /** True if the target responded but did not accept the endpoint, as it would with an expired token. */
  isRejected = false;
  history: SocketHistory | undefined;

  constructor(group: ConnectionAttemptGroup, init: ConnectionAttemptInit, owner: ConnectionAttemptOwner) {
    this.#group = group;
    this.#init = init;
    this.#owner = owner;
  }

  begin(): void {
    const { clock } = this.#group;
    this.#connection = this.#dial();
    if (this.history !== undefined) this.history.connection = this.#connection;
    if (this.#connection === null) clock.at(clock.nowMs(), () => this.#end('refused'));
  }

  get #series(): WebsocketSeries {
    return this.#group.series.over(this.#connection?.transport);
  }

  get #connectSeries(): WebsocketSeries {
    return this.#group.series.over(this.#transports?.[0]);
  }

  get #transports(): readonly TransportName[] | undefined {
    const { selection } = this.#group;
    return selection === null ? undefined : transportsOf(selection, this.#init.context.endpointIndex);
  }

  /** The generator's delay in an attempt that has not joined. */
  get delayMs(): number {
    return this.#stopwatch?.delayMs ?? 0;
  }

  get hasOpened(): boolean {
    return this.#session !== null;
  }

  /** Call this when the endpoint is asked to leave. It starts nothing new, but what is in flight can still succeed or time out. */
  leave(): void {
    const { leaving, graceMs } = this.#init.context;
    if (this.#isOver || this.#connection === null || this.#drain !== null) return;
    const leftMs = this.#group.clock.nowMs();
    this.#drain = { leftMs, endMs: leaving === 'now' ? leftMs : leftMs + graceMs * DRAIN_GRACE_FRACTION, timer: null, isSettled: false };
    this.#session?.leave(this.#drain.endMs);
    this.#closeIfDrained();
  }

  #closeIfDrained(): void {
    const drain = this.#drain;
    if (drain === null || drain.isSettled) return;
    const { clock, closeQueue } = this.#group;
    const connection = this.#connection as WebSocketConnection;
    if (drain.timer !== null) clock.cancel(drain.timer);
    const isJoinDue = this.#joining !== null && this.#joining.timeout.atMs <= drain.endMs;
    const settledByMs = connection.isConnecting || isJoinDue ? drain.endMs : (this.#session?.settledByMs ?? drain.leftMs);
    const untilMs = Math.min(settledByMs, drain.endMs);
    if (untilMs > clock.nowMs()) {
      drain.timer = clock.at(untilMs, () => this.#closeIfDrained(), 'timeout');
      return;
    }
    drain.isSettled = true;
    this.#joining?.timeout.cancel();
    if (connection.isConnecting) this.#abandonHandshake(connection);
    else if (this.#init.context.leaving === 'now') this.#end('left');
    else closeQueue.add(this, drain.endMs);
  }

  /** Starts the closing handshake, unless the connection has ended while it waited for its turn. */
  close(): void {
    const drain = this.#drain;
    if (drain === null) return;
    const { options, clock } = this.#group;
    const { graceMs } = this.#init.context;
    const connection = this.#connection as WebSocketConnection;
    this.#drain = null;
    if (!connection.isOpen) return this.#end('left');
    this.#session?.sendOnClose();
    connection.close(options.closeCode);
    this.#closeTimer = clock.at(drain.leftMs + graceMs * CLOSE_GRACE_FRACTION, () => this.#end('left'));
  }

  cut(): void {
    if (this.#isOver || this.#connection === null) return;
    if (!this.hasOpened) return this.onRefused(CONNECTION_CUT);
    this.#fail(CONNECTION_CUT.cause, CONNECTION_CUT.example);
    this.#end('lost');
  }

  #abandonHandshake({ pending }: WebSocketConnection): void {
    const failure = unansweredFailure(this.#group, pending, this.#stopwatch as Stopwatch);
    if (failure !== null) return this.onRefused(failure);
    this.#series.interrupted('handshake').add(1);
    this.#end('refused');
  }

  onRefused({ cause, example, fields, side, response, isRejection, retryAfterMs = 0 }: ConnectFailure): void {
    this.isRejected = isRejection ?? (response !== undefined && response.status < 500 && response.status !== 429);
    this.retryAfterMs = retryAfterMs;
    this.#connectSeries.countRefusal(this.#stopwatch?.ageMs, response?.status);
    if (this.#owner.failedRetries !== null && !isClientError(response?.status ?? 0)) this.#owner.failedRetries++;
    const isPathUnproven = this.#group.options.protocol === 'socket.io' && !connectedGroups.has(this.#group);
    const isPathSuspect = isPathUnproven && suggestsNamespace(this.#url, cause);
    this.#fail(cause, example, isPathSuspect ? { ...fields, code: SOCKET_IO_PATH } : fields, side);
    this.#end('refused');
  }

  onOpen(atMs: number, response: CookieFields, setup: SetupTiming): void {
    const { compiled, options, clock } = this.#group;
    const series = this.#connectSeries;
    const { listener } = this.#init;
    const connection = this.#connection as WebSocketConnection;
    this.history?.onOpen(atMs);
    const sample = connectSample(this.#group, connection.pending, this.#stopwatch as Stopwatch, atMs, setup);
    series.connectFailed.add(false, 1, sample.latencyMs);
    series.connecting.record(sample);
    if (this.#owner.failedRetries) series.countRetried(this.#owner.failedRetries);
    this.#owner.failedRetries = 0;
    listener.account?.enterRoom(this.#url, connection.transport);
    if (response['set-cookie'] !== undefined) this.#owner.cookieJar()?.store(cookieUrlOf(this.#url), response, atMs);
    this.#url = '';
    if (options.protocol === 'socket.io') connectedGroups.add(this.#group);
    if (options.idleTimeout !== undefined) this.#watchSilence(atMs, options.idleTimeout);
    this.#session = new WebSocketSession(this.#group, this.#init, connection, atMs, this);
    if (compiled.joinedWhen !== null) {
      const timeout = new TargetTimeout(clock, clock.nowMs() + options.joinTimeout, () => this.#failJoin());
      const sentMs = compiled.onOpen.length > 0 ? clock.nowMs() : atMs;
      this.#joining = { openMs: atMs, sentMs, isExact: setup.isExact && options.replies === undefined, timeout };
    }
    this.#session.begin();
    this.#closeIfDrained();
  }

  onJoined(atMs: number): void {
    const { context } = this.#init;
    const stopwatch = this.#stopwatch as Stopwatch;
    if (this.#joining !== null) {
      const { openMs, sentMs, isExact, timeout } = this.#joining;
      const { timing } = this.#connection as WebSocketConnection;
      timeout.cancel();
      // A greeting that arrived before the opening messages were sent has not waited for them.
      if (atMs >= sentMs) stopwatch.exclude(sentMs - openMs);
      const isWriteExact = timing.writeDelayMs?.(sentMs) === 0;
      const { delayMs, uncertaintyMs } = stopwatch.sample(atMs, { isExact: isExact && isWriteExact && timing.isExact });
      this.#series.delays.record(delayMs, uncertaintyMs);
    }
    this.#joining = null;
    this.#stopwatch = null;
    context.joinedAt?.(atMs - stopwatch.delayMs - this.#owner.earlierDelayMs);
    context.joined();
  }

  onMessage(data: Buffer, atMs: number): void {
    if (this.#silence !== null) this.#silence.receivedMs = atMs;
    this.history?.addMessage('received', data, atMs);
    this.#session?.receive(data, atMs);
    const { disconnectMessage } = this.#group.compiled;
    if (data.length === disconnectMessage?.length && data.toString() === disconnectMessage) {
      this.#connection?.close(this.#group.options.closeCode);
      return this.onClosed({ code: 1000, example: `the target ended the session (${disconnectMessage})` });
    }
    this.#closeIfDrained();
  }

  get #isClosing(): boolean {
    return this.#init.context.leaving !== null && (this.#drain?.isSettled ?? true);
  }

  onPong(data: Buffer, atMs: number): void {
    if (this.#silence !== null) this.#silence.receivedMs = atMs;
    this.#session?.pong(data, atMs);
  }

  #watchSilence(lastReceivedMs: number, silenceMsMax: number): void {
    const timer = new TargetTimeout(this.#group.clock, lastReceivedMs + silenceMsMax, () => {
      if (this.#silence === null || this.#init.context.leaving !== null) return;
      if (this.#silence.receivedMs > lastReceivedMs) return this.#watchSilence(this.#silence.receivedMs, silenceMsMax);
      this.#fail('silent', `closed by the endpoint: no message or pong for ${silenceMsMax} ms`);
      this.#end('lost');
    });
    this.#silence = { receivedMs: lastReceivedMs, timer };
  }

  onClosed(closed: WebSocketClose): void {
    const { code, example, fields, side, cause = `closed-${code}` } = closed;
    const { options, compiled } = this.#group;
    const { context } = this.#init;
    const isClean = isNormalClose(closed);
    if (this.#isClosing || (isClean && context.leaving !== null)) return this.#end('left');
    const isJoined = this.#session?.isJoined || compiled.joinedWhen === null;
    const mayEnd = options.peerClose === 'ok' || context.streamPolicy?.('connection') !== undefined;
    if (isJoined && isClean && mayEnd) return this.#end('over');
    // 1008 is a policy violation, and the codes from 3000 belong to applications (RFC 6455, 7.4).
    this.isRejected = !isJoined || code === 1008 || code >= 3000;
    if (side === 'generator') this.#fail(cause, example, fields, side);
    if (!this.#hasFailed) this.#fail(cause, isJoined ? example : `before joining: ${example}`, fields);
    this.#end('lost');
  }

  /** The error of a failed step has been counted. Later steps would depend on it, so the endpoint starts again or ends. */
  onStepsEnd(hasFailed: boolean): void {
    if (!hasFailed) return this.#closeIfDrained();
    this.#connection?.close(this.#group.options.closeCode);
    this.#end('lost');
  }

  #failJoin(): void {
    this.isRejected = true;
    const received = this.#session?.describeReceived();
    this.#fail('join-timeout', `not joined within ${this.#group.options.joinTimeout} ms; ${received}`);
    this.#end('lost');
  }

  #end(end: ConnectionAttemptEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#joining?.timeout.cancel();
    this.#silence?.timer.cancel();
    if (this.#closeTimer !== null) this.#group.clock.cancel(this.#closeTimer);
    if (this.#drain?.timer) this.#group.clock.cancel(this.#drain.timer);
    this.#drain = null;
    const overdue = end === 'left' ? this.#connection?.overdueSend : undefined;
    if (overdue !== undefined) this.#fail(overdue.cause, overdue.example, overdue.fields);
    if (!this.#hasFailed && this.hasOpened) this.#count(end === 'lost');
    this.#connection?.destroy();
    this.history?.releaseConnection();
    this.#session?.close(end === 'left' || end === 'over');
    this.#owner.onAttemptEnd(end);
  }

  #count(hasFailed: boolean): void {
    const labels = transportLabels(this.#transports?.[0]);
    const server = this.#connection?.server;
    // All transports need the same scope, because the one that a connection ends on depends on whether it fails.
    if (server !== undefined) labels.push({ ...server, scope: this.#connection?.pending.address });
    this.#init.context.countAttempt?.('connection', hasFailed, { labels });
  }

  #dial(): WebSocketConnection | null {
    const { compiled, admitTarget, connect, selection, clock } = this.#group;
    const { context, captured } = this.#init;
    const url = compiled.url.constant ?? compiled.url.render(context.values, captured);
    const fields = compiled.headers.length === 0 ? [] : renderFields(compiled.headers, context.values, captured);
    if (url === undefined || fields === undefined) {
      const noCookie = missingCookieText(missingNamesOf(compiled, context.values, captured));
      if (noCookie !== undefined) this.#fail('missing-cookie', noCookie);
      else
        context.reportGeneratorError(
          'cannot-render',
          `a variable has no value in ${url === undefined ? compiled.url.source : 'the headers'}`,
        );
      return null;
    }
    try {
      admitTarget(url);
      this.#url = url;
      const transports = this.#transports;
      // The requests of a transport store their cookies themselves, so they need the jar from the start.
      const cookies = selection === null ? this.#init.cookies : this.#owner.cookieJar();
      const isListener = compiled.send === null && compiled.steps.length === 0;
      this.history = SocketHistory.start(context, url, clock.nowMs(), isListener ? 'listener' : 'other');
      this.#stopwatch = new Stopwatch(clock, this.#init.dueMs);
      return connect(
        {
          url,
          headers: fields,
          cookies,
          transports,
          link: settingsFor(this.#group.link, context),
          network: context,
          history: this.history,
        },
        this,
      );
    } catch (error) {
      context.reportGeneratorError(
        (error as Error).name === 'TargetRefused' ? 'target-refused' : 'invalid-request',
        (error as Error).message,
      );
      return null;
    }
  }

  #fail(cause: string, example: string, fields?: ErrorFields, side: 'target' | 'generator' = 'target'): void {
    if (!this.#hasFailed && side === 'target') this.#count(true);
    this.#hasFailed = true;
    this.#series.error(cause);
    if (this.history !== undefined) this.#init.context.addHistory?.(this.history);
    if (side === 'target') this.#init.context.fail(cause, example, fields);
    else this.#init.context.reportGeneratorError(cause, example);
  }
}
