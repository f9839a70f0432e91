// Somebody who stays on a WebSocket: one connection after the other, as the scenario says of those that are lost, until
// it leaves or there is nothing to come back to.

import type { TimerEntry } from '../base/clock.ts';
import { type CookieJar, createCookieJar } from '../http/cookies.ts';
import type { Values } from '../plan/template.ts';
import type { ReconnectOptions } from './options.ts';
import { reconnectWaitMs } from './reconnect.ts';
import { NO_SEAT, type SessionContext } from './session.ts';
import { Visit, type VisitEnd, type VisitGroup, type VisitHost } from './visit.ts';

export interface StayingGroup extends VisitGroup {
  /** Undefined: nobody comes back. */
  readonly reconnect: ReconnectOptions | undefined;
}

export interface StayingInit {
  readonly context: SessionContext;
  /** What calls before have got. */
  readonly captured: Values;
  readonly cookies: CookieJar | null;
  /** Of message ids: unlike any other participant's of the run. */
  readonly idPrefix: () => string;
  /** It is over, for good; `isThrownOut`: against the participant's will. Once. */
  readonly onOver: (isThrownOut: boolean) => void;
}

/** A class without promises: tens of thousands of these wait for something to happen. */
export class Staying implements VisitHost {
  readonly #group: StayingGroup;
  readonly #init: StayingInit;
  #cookies: CookieJar | null;
  #visit: Visit | null = null;
  #visits = 0;
  /** Connections lost or refused, one after the other. */
  #lost = 0;
  /** The next visit, while it is waited for. */
  #next: TimerEntry | null = null;
  /** In the group's audience: taken by the first session that gets in, and kept while connections are lost. */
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

  /** To be called when the endpoint is asked to leave. */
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

  /** No more messages are owed. To be called when the endpoint's life ends without leave(). */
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
