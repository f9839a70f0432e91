// One session of a `websocket` endpoint: the `before` requests, the WebSocket connection with its reconnections, and
// the `after` requests.

import { Caller } from '../../http/caller.ts';
import { type CookieJar, createCookieJar } from '../../http/cookies.ts';
import { performSteps, type Step } from '../../http/steps.ts';
import type { Transport } from '../../http/transport.ts';
import type { Values } from '../../plan/template.ts';
import { Staying, type StayingGroup } from '../../websocket/staying.ts';
import { CLOSE_SHARE } from '../../websocket/visit.ts';
import type { Endpoint, EndpointContext } from '../endpoint.ts';

export interface ParticipantGroup {
  readonly staying: StayingGroup;
  readonly transport: Transport;
  readonly before: readonly Step[];
  readonly after: readonly Step[];
}

/** Fraction of the grace period remaining after the close handshake that the `after` requests may use. */
const AFTER_SHARE = 0.8;
const NOTHING: Values = {};

/** Most participants of a large audience make no HTTP requests, so that path avoids allocating additional promises. */
export class Participant implements Endpoint {
  readonly #group: ParticipantGroup;
  readonly #context: EndpointContext;
  #caller: Caller | null = null;
  #staying: Staying | null = null;

  constructor(group: ParticipantGroup, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
  }

  run(): Promise<void> {
    const { before, after, transport } = this.#group;
    if (before.length + after.length === 0) return this.#stay(this.#context.dueMs, null);
    const cookies = createCookieJar();
    this.#caller = new Caller(transport, this.#context, cookies);
    return this.#runWithCalls(this.#caller, cookies);
  }

  leave(): void {
    // An endpoint that has not connected yet has nothing to finish. The `after` requests get a separate deadline.
    if (this.#staying?.hasBegun !== true || this.#context.leaving === 'now') this.#caller?.leaveBy(this.#group.staying.clock.nowMs());
    this.#staying?.leave();
  }

  cut(): void {
    this.#caller?.cut();
    this.#staying?.cut();
  }

  async #runWithCalls(caller: Caller, cookies: CookieJar): Promise<void> {
    const { before, after, staying } = this.#group;
    const { clock } = staying;
    const context = this.#context;
    try {
      const dueMs = await performSteps(before, { caller, clock, context, dueMs: context.dueMs, place: 'before' });
      if (dueMs === null && context.leaving === null) context.session?.('lost');
      if (dueMs === null) return;
      await this.#stay(dueMs, cookies);
      if (context.leaving === 'now' || after.length === 0) return;
      caller.leaveBy(clock.nowMs() + context.graceMs * (1 - CLOSE_SHARE) * AFTER_SHARE);
      await performSteps(after, { caller, clock, context, dueMs: clock.nowMs(), place: 'after' });
    } finally {
      caller.release();
    }
  }

  #stay(dueMs: number, cookies: CookieJar | null): Promise<void> {
    const context = this.#context;
    const { values, endpointIndex, lifeIndex } = context;
    return new Promise((resolve) => {
      const onOver = (isThrownOut: boolean): void => {
        this.#staying?.leaveAudience();
        if (isThrownOut) context.thrownOut();
        resolve();
      };
      const idPrefix = (): string => `${values['endpoint.id'] ?? endpointIndex}.${lifeIndex}.`;
      this.#staying = new Staying(this.#group.staying, { context, captured: this.#caller?.captured ?? NOTHING, cookies, idPrefix, onOver });
      this.#staying.connectAt(dueMs);
    });
  }
}
