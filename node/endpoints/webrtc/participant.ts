// Runs one WebRTC participant's session: the `before` calls, one or more visits as `reconnect` specifies, and the
// `after` calls. The participant counts as disconnected unless it left its last visit voluntarily.

import { Caller } from '../../http/caller.ts';
import { createCookieJar } from '../../http/cookies.ts';
import { performSteps } from '../../http/steps.ts';
import { reconnectWaitMs } from '../../websocket/reconnect.ts';
import type { Endpoint, EndpointContext } from '../endpoint.ts';
import type { Group } from './group.ts';
import { GOODBYE_SHARE, Visit } from './visit.ts';

/** Fraction of the grace period remaining after teardown that the `after` calls may use. */
const AFTER_SHARE = 0.8;

export class Participant implements Endpoint {
  readonly #group: Group;
  readonly #context: EndpointContext;
  readonly #cookies = createCookieJar();
  readonly #caller: Caller;
  #visit: Visit | null = null;

  constructor(group: Group, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
    this.#caller = new Caller(group.transport, context, this.#cookies);
  }

  leave(): void {
    if (this.#visit === null || this.#context.leaving === 'now') this.#caller.leaveBy(this.#group.clock.nowMs());
    this.#visit?.leave();
  }

  cut(): void {
    this.#caller.cut();
    this.#visit?.cut();
  }

  async run(): Promise<void> {
    const { before, after, clock } = this.#group;
    const context = this.#context;
    const caller = this.#caller;
    try {
      const dueMs = await performSteps(before, { caller, clock, context, dueMs: context.dueMs, place: 'before' });
      if (dueMs === null && context.leaving === null) context.session?.('lost');
      if (dueMs === null) return;
      await this.#stay(dueMs);
      if (context.leaving === 'now' || after.length === 0) return;
      caller.leaveBy(clock.nowMs() + context.graceMs * (1 - GOODBYE_SHARE) * AFTER_SHARE);
      await performSteps(after, { caller, clock, context, dueMs: clock.nowMs(), place: 'after' });
    } finally {
      caller.release();
    }
  }

  async #stay(firstMs: number): Promise<void> {
    const { clock, options } = this.#group;
    const { reconnect } = options;
    const context = this.#context;
    let dueMs = firstMs;
    let lost = 0;
    let isOut = false;
    while ((await clock.until(dueMs, context.signal)) === 'due' && context.leaving === null) {
      this.#visit = new Visit(this.#group, { context, captured: this.#caller.captured, cookies: this.#cookies, dueMs });
      const { wasIn, failure } = await this.#visit.run();
      context.session?.(failure === null ? 'over' : 'lost');
      isOut = failure !== null || (isOut && !wasIn);
      if (wasIn && reconnect?.resets === true) lost = 0;
      if (failure === null || reconnect === undefined || lost >= reconnect.attempts) break;
      dueMs = clock.nowMs() + Math.max(reconnectWaitMs(reconnect, lost++, context.rng.float), failure.retryAfterMs ?? 0);
    }
    if (isOut) context.thrownOut();
  }
}
