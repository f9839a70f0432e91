// An endpoint's WebSocket across reconnections. It opens a new connection after each loss, as the `reconnect` options
// specify, until the endpoint leaves or the attempts are exhausted. If the target has rejected the endpoint, it logs in
// again first, because its token may have expired.

import type { TimerEntry } from '../../base/clock.ts';
import { type CookieJar, createCookieJar } from '../http/cookies.ts';
import type { Credentials } from '../http/login.ts';
import { ResponseAccount } from '../http/response-account.ts';
import {
  ConnectionAttempt,
  type ConnectionAttemptEnd,
  type ConnectionAttemptGroup,
  type ConnectionAttemptOwner,
} from './connection-attempt.ts';
import { scheduleIdPart } from './gap-detector.ts';
import type { ReconnectOptions } from './options.ts';
import { reconnectWaitMs } from './reconnect.ts';
import { NO_SLOT, type WebSocketSessionContext } from './session.ts';
import { SocketAccount, type SocketAccountGroup } from './socket-account.ts';

const NO_VALUES = {};

export interface SocketGroup extends ConnectionAttemptGroup, SocketAccountGroup {
  /** Undefined if endpoints do not reconnect. */
  readonly reconnect: ReconnectOptions | undefined;
  /** Closes the connections of the HTTP transports, if the group has any. */
  readonly close?: () => Promise<unknown>;
}

export interface ReconnectingSocketInit {
  readonly context: WebSocketSessionContext;
  /** Null if the endpoint makes no HTTP requests. */
  readonly login: Credentials | null;
  /** The session that performs the login. */
  readonly httpSession?: { readonly generatorDelayMs: number } | null;
  readonly cookies: CookieJar | null;
  /** Returns the prefix of message IDs, which is unique within the run. */
  readonly idPrefix: () => string;
  /** Called once when the socket has ended for good. The argument is true if the endpoint did not end it voluntarily. */
  readonly onOver: (isDisconnected: boolean) => void;
}

/** A class that uses callbacks instead of promises, because a worker holds tens of thousands of idle instances. */
export class ReconnectingSocket implements ConnectionAttemptOwner {
  readonly #group: SocketGroup;
  readonly #init: ReconnectingSocketInit;
  #cookies: CookieJar | null;
  #attempt: ConnectionAttempt | null = null;
  #attemptCount = 0;
  #failedAttemptsDelayMs = 0;
  /** Number of consecutive lost or rejected connections. */
  #consecutiveFailures = 0;
  /** Timer of the next connection attempt. */
  #reconnectTimer: TimerEntry | null = null;
  /** The slot in the group's delivery tracker. It is taken on the first join and kept across reconnections. */
  slot = NO_SLOT;
  failedRetries: number | null = null;
  /** Null if the endpoint expects nothing but the connection. */
  readonly account: SocketAccount | null;
  /** Null without `steps`. */
  readonly stepAccount: ResponseAccount | null;

  constructor(group: SocketGroup, init: ReconnectingSocketInit) {
    this.#group = group;
    this.#init = init;
    this.#cookies = init.cookies;
    const { roundTrip, delivery, ping } = group.options;
    this.account = (roundTrip ?? delivery ?? ping) === undefined ? null : new SocketAccount(group, init.context);
    this.stepAccount = group.compiled.steps.length === 0 ? null : new ResponseAccount(init.context);
  }

  connectAt(dueMs: number): void {
    const { clock } = this.#group;
    if (this.#init.context.leaving !== null) return this.#end(false);
    if (dueMs <= clock.nowMs()) return this.#connect(dueMs);
    this.#reconnectTimer = clock.at(dueMs, () => this.#connect(dueMs), 'load');
  }

  /** Call this when the endpoint is asked to leave. */
  leave(): void {
    this.stopListening();
    if (this.#reconnectTimer === null) return this.#attempt?.leave();
    this.#group.clock.cancel(this.#reconnectTimer);
    this.#reconnectTimer = null;
    this.#end(false);
  }

  cut(): void {
    this.#attempt?.cut();
  }

  /** Stops expecting messages. Call this if the endpoint's session ends without leave(). */
  stopListening(): void {
    if (this.slot !== NO_SLOT) this.#group.deliveries?.leave(this.slot, this.#group.clock.nowMs());
    this.slot = NO_SLOT;
  }

  #end(isDisconnected: boolean): void {
    this.account?.end(!isDisconnected, this.#group.clock.nowMs());
    if (!isDisconnected && this.#init.context.leaving === null) this.stepAccount?.suspend();
    this.#init.onOver(isDisconnected);
  }

  async #logInAndConnect(login: Credentials, dueMs: number): Promise<void> {
    const nextMs = await login.perform(dueMs);
    if (nextMs === null && this.#init.context.leaving === null) return this.#retry();
    if (this.#attempt !== null) this.#attempt.isRejected = false;
    this.connectAt(nextMs ?? dueMs);
  }

  #connect(dueMs: number): void {
    this.#reconnectTimer = null;
    const { context, login, idPrefix } = this.#init;
    if (login !== null && this.#attempt?.isRejected === true) return void this.#logInAndConnect(login, dueMs);
    const { needsIds, pauseMs } = this.#group.compiled;
    const captured = login?.captured ?? NO_VALUES;
    const cookies = this.#cookies;
    const schedule = pauseMs === null ? '' : scheduleIdPart(pauseMs, context.stopAtMs - context.runStartMs);
    const prefix = needsIds ? `${idPrefix()}${this.#attemptCount++}.${schedule}` : null;
    this.#attempt = new ConnectionAttempt(this.#group, { context, captured, cookies, dueMs, idPrefix: prefix, listener: this }, this);
    this.#attempt.begin();
  }

  get earlierDelayMs(): number {
    return this.#failedAttemptsDelayMs + (this.#init.httpSession?.generatorDelayMs ?? 0);
  }

  cookieJar(): CookieJar | null {
    if (this.#group.reconnect !== undefined) this.#cookies ??= createCookieJar();
    return this.#cookies;
  }

  onAttemptEnd(end: ConnectionAttemptEnd): void {
    if (end === 'left' || end === 'over') {
      this.stopListening();
      return this.#end(false);
    }
    this.#failedAttemptsDelayMs += this.#attempt?.delayMs ?? 0;
    this.stepAccount?.set(false);
    this.account?.disconnected(this.#group.clock.nowMs());
    if (this.#group.reconnect?.resets === true && this.#attempt?.hasOpened) this.#consecutiveFailures = 0;
    this.#retry();
  }

  #retry(): void {
    const { reconnect, clock } = this.#group;
    const { context } = this.#init;
    context.session?.('lost');
    if (reconnect === undefined || this.#consecutiveFailures >= reconnect.attempts) return this.#end(context.leaving === null);
    const waitMs = reconnectWaitMs(reconnect, this.#consecutiveFailures++, context.rng.float);
    this.connectAt(clock.nowMs() + Math.max(waitMs, this.#attempt?.retryAfterMs ?? 0));
  }
}
