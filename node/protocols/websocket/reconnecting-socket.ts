// An endpoint's WebSocket across reconnections. It opens a new connection after each loss, as the `reconnect` options
// specify, until the endpoint leaves or the attempts are exhausted.

import type { TimerEntry } from '../../base/clock.ts';
import type { TemplateValues } from '../../plan/template.ts';
import { type CookieJar, createCookieJar } from '../http/cookies.ts';
import {
  ConnectionAttempt,
  type ConnectionAttemptEnd,
  type ConnectionAttemptGroup,
  type ConnectionAttemptOwner,
} from './connection-attempt.ts';
import type { ReconnectOptions } from './options.ts';
import { reconnectWaitMs } from './reconnect.ts';
import { NO_SLOT, type WebSocketSessionContext } from './session.ts';

export interface SocketGroup extends ConnectionAttemptGroup {
  /** Undefined if endpoints do not reconnect. */
  readonly reconnect: ReconnectOptions | undefined;
}

export interface ReconnectingSocketInit {
  readonly context: WebSocketSessionContext;
  /** Values captured by the `before` requests. */
  readonly captured: TemplateValues;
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
  /** Number of consecutive lost or rejected connections. */
  #consecutiveFailures = 0;
  /** Timer of the next connection attempt. */
  #reconnectTimer: TimerEntry | null = null;
  /** The slot in the group's delivery tracker. It is taken on the first join and kept across reconnections. */
  slot = NO_SLOT;

  constructor(group: SocketGroup, init: ReconnectingSocketInit) {
    this.#group = group;
    this.#init = init;
    this.#cookies = init.cookies;
  }

  get hasBegun(): boolean {
    return this.#attempt !== null;
  }

  connectAt(dueMs: number): void {
    const { clock } = this.#group;
    if (this.#init.context.leaving !== null) return this.#init.onOver(false);
    if (dueMs <= clock.nowMs()) return this.#connect(dueMs);
    this.#reconnectTimer = clock.at(dueMs, () => {
      this.#reconnectTimer = null;
      this.#connect(dueMs);
    });
  }

  /** Call this when the endpoint is asked to leave. */
  leave(): void {
    this.stopListening();
    if (this.#reconnectTimer === null) return this.#attempt?.leave();
    this.#group.clock.cancel(this.#reconnectTimer);
    this.#reconnectTimer = null;
    this.#init.onOver(false);
  }

  cut(): void {
    this.#attempt?.cut();
  }

  /** Stops expecting messages. Call this if the endpoint's session ends without leave(). */
  stopListening(): void {
    if (this.slot !== NO_SLOT) this.#group.deliveries?.leave(this.slot, this.#group.clock.nowMs());
    this.slot = NO_SLOT;
  }

  #connect(dueMs: number): void {
    const { context, captured, idPrefix } = this.#init;
    const cookies = this.#cookies;
    const prefix = this.#group.compiled.needsIds ? `${idPrefix()}${this.#attemptCount++}.` : null;
    this.#attempt = new ConnectionAttempt(this.#group, { context, captured, cookies, dueMs, idPrefix: prefix, listener: this }, this);
    this.#attempt.begin();
  }

  cookieJar(): CookieJar | null {
    if (this.#group.reconnect !== undefined) this.#cookies ??= createCookieJar();
    return this.#cookies;
  }

  onAttemptEnd(end: ConnectionAttemptEnd): void {
    const { reconnect, clock } = this.#group;
    const { context, onOver } = this.#init;
    if (end === 'left' || end === 'over') {
      this.stopListening();
      return onOver(false);
    }
    context.session?.('lost');
    if (reconnect?.resets === true && this.#attempt?.hasOpened) this.#consecutiveFailures = 0;
    if (reconnect === undefined || this.#consecutiveFailures >= reconnect.attempts) return onOver(context.leaving === null);
    const waitMs = reconnectWaitMs(reconnect, this.#consecutiveFailures++, context.rng.float);
    this.connectAt(clock.nowMs() + Math.max(waitMs, this.#attempt?.retryAfterMs ?? 0));
  }
}
