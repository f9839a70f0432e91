// An endpoint's WebSocket across reconnections. It opens a new connection after each loss, as the `reconnect` options
// specify, until the endpoint leaves or the attempts are exhausted.

import type { TimerEntry } from '../base/clock.ts';
import { type CookieJar, createCookieJar } from '../http/cookies.ts';
import type { Values } from '../plan/template.ts';
import type { ReconnectOptions } from './options.ts';
import { reconnectWaitMs } from './reconnect.ts';
import { NO_SEAT, type SessionContext } from './session.ts';
import { Visit, type VisitEnd, type VisitGroup, type VisitHost } from './visit.ts';

export interface StayingGroup extends VisitGroup {
  /** Undefined if endpoints do not reconnect. */
  readonly reconnect: ReconnectOptions | undefined;
}

export interface StayingInit {
  readonly context: SessionContext;
  /** Values captured by the `before` requests. */
  readonly captured: Values;
  readonly cookies: CookieJar | null;
  /** Returns the prefix of message IDs, which is unique within the run. */
  readonly idPrefix: () => string;
  /** Called once when the socket has ended for good. The argument is true if the endpoint did not end it voluntarily. */
  readonly onOver: (isThrownOut: boolean) => void;
}

/** A class that uses callbacks instead of promises, because a worker holds tens of thousands of idle instances. */
export class Staying implements VisitHost {
  readonly #group: StayingGroup;
  readonly #init: StayingInit;
  #cookies: CookieJar | null;
  #visit: Visit | null = null;
  #visits = 0;
  /** Number of consecutive lost or rejected connections. */
  #lost = 0;
  /** Timer of the next connection attempt. */
  #next: TimerEntry | null = null;
  /** The slot in the group's delivery tracker. It is taken on the first join and kept across reconnections. */
  seat = NO_SEAT;

  constructor(group: StayingGroup, init: StayingInit) {
    this.#group = group;
    this.#init = init;
    this.#cookies = init.cookies;
  }

  get hasBegun(): boolean {
    return this.#visit !== null;
  }

  connectAt(dueMs: number): void {
    const { clock } = this.#group;
    if (this.#init.context.leaving !== null) return this.#init.onOver(false);
    if (dueMs <= clock.nowMs()) return this.#connect(dueMs);
    this.#next = clock.at(dueMs, () => {
      this.#next = null;
      this.#connect(dueMs);
    });
  }

  /** Call this when the endpoint is asked to leave. */
  leave(): void {
    this.leaveAudience();
    if (this.#next === null) return this.#visit?.leave();
    this.#group.clock.cancel(this.#next);
    this.#next = null;
    this.#init.onOver(false);
  }

  cut(): void {
    this.#visit?.cut();
  }

  /** Stops expecting messages. Call this if the endpoint's session ends without leave(). */
  leaveAudience(): void {
    if (this.seat !== NO_SEAT) this.#group.audience?.leave(this.seat, this.#group.clock.nowMs());
    this.seat = NO_SEAT;
  }

  #connect(dueMs: number): void {
    const { context, captured, idPrefix } = this.#init;
    const cookies = this.#cookies;
    const prefix = this.#group.compiled.needsIds ? `${idPrefix()}${this.#visits++}.` : null;
    this.#visit = new Visit(this.#group, { context, captured, cookies, dueMs, idPrefix: prefix, listener: this }, this);
    this.#visit.begin();
  }

  cookieJar(): CookieJar | null {
    if (this.#group.reconnect !== undefined) this.#cookies ??= createCookieJar();
    return this.#cookies;
  }

  visitEnded(end: VisitEnd): void {
    const { reconnect, clock } = this.#group;
    const { context, onOver } = this.#init;
    if (end === 'left' || end === 'over') {
      this.leaveAudience();
      return onOver(false);
    }
    context.session?.('lost');
    if (reconnect?.resets === true && this.#visit?.hasOpened) this.#lost = 0;
    if (reconnect === undefined || this.#lost >= reconnect.attempts) return onOver(context.leaving === null);
    const waitMs = reconnectWaitMs(reconnect, this.#lost++, context.rng.float);
    this.connectAt(clock.nowMs() + Math.max(waitMs, this.#visit?.retryAfterMs ?? 0));
  }
}
