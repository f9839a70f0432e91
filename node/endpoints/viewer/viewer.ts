// One viewer's life: the calls before, then the stream and the socket side by side until it leaves or the stream is over,
// the calls after. There is a viewer when there is a picture; a socket that is lost does not end the watching.

import { type Audience, Watching } from '../../hls/watching.ts';
import { Caller } from '../../http/caller.ts';
import { createCookieJar } from '../../http/cookies.ts';
import { performSteps, type Step } from '../../http/steps.ts';
import type { SessionContext } from '../../websocket/session.ts';
import { Staying, type StayingGroup } from '../../websocket/staying.ts';
import type { Endpoint, EndpointContext, LeaveReason } from '../endpoint.ts';

export interface ViewerGroup {
  readonly audience: Audience;
  /** Null: nobody holds one. */
  readonly staying: StayingGroup | null;
  readonly before: readonly Step[];
  readonly after: readonly Step[];
}

/** Of the grace, what the calls after may take. */
const AFTER_SHARE = 0.4;

export class Viewer implements Endpoint {
  readonly #group: ViewerGroup;
  readonly #context: EndpointContext;
  readonly #cookies = createCookieJar();
  readonly #caller: Caller;
  #watching: Watching | null = null;
  #staying: Staying | null = null;
  /** The stream was over before its viewer was asked to leave. */
  #isOver = false;

  constructor(group: ViewerGroup, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
    this.#caller = new Caller(group.audience.transport, context, this.#cookies);
  }

  leave(): void {
    if (this.#watching === null || this.#context.leaving === 'now') this.#caller.leaveBy(this.#group.audience.init.clock.nowMs());
    this.#watching?.leave();
    this.#staying?.leave();
  }

  cut(): void {
    this.#caller.cut();
    this.#watching?.cut();
    this.#staying?.cut();
  }

  async run(): Promise<void> {
    const { before, after, audience } = this.#group;
    const { clock } = audience.init;
    const context = this.#context;
    const caller = this.#caller;
    try {
      const dueMs = await performSteps(before, { caller, clock, context, dueMs: context.dueMs, place: 'before' });
      if (dueMs === null && context.leaving === null) context.session?.('lost');
      if (dueMs === null || context.leaving !== null) return;
      // Workers are started for the files of stream and socket; a server may keep this one open for minutes.
      caller.release();
      const staying = this.#stay(dueMs);
      this.#watching = new Watching(audience, { context, captured: caller.captured, cookies: this.#cookies });
      const end = await this.#watching.run(dueMs, context.joined);
      if (end === 'over') {
        this.#isOver = true;
        this.#staying?.leave();
      }
      await staying;
      if (context.leaving === 'now' || after.length === 0) return;
      caller.leaveBy(clock.nowMs() + context.graceMs * AFTER_SHARE);
      await performSteps(after, { caller, clock, context, dueMs: clock.nowMs(), place: 'after' });
    } finally {
      this.#staying?.leaveAudience();
      caller.release();
    }
  }

  #stay(dueMs: number): Promise<void> {
    const { staying } = this.#group;
    if (staying === null) return Promise.resolve();
    const { values, endpointIndex, lifeIndex } = this.#context;
    return new Promise((resolve) => {
      this.#staying = new Staying(staying, {
        context: this.#atSocket(),
        captured: this.#caller.captured,
        cookies: this.#cookies,
        idPrefix: () => `${values['endpoint.id'] ?? endpointIndex}.${lifeIndex}.`,
        onOver: () => resolve(),
      });
      this.#staying.connectAt(dueMs);
    });
  }

  /** Who has a socket and no picture is not in. */
  #atSocket(): SessionContext {
    const context = this.#context;
    const leaving = (): LeaveReason | null => context.leaving ?? (this.#isOver ? 'leave' : null);
    const { values, rng, runStartMs, fail, broken } = context;
    return {
      values,
      rng,
      runStartMs,
      fail,
      broken,
      joined: () => {},
      get leaving() {
        return leaving();
      },
      get graceMs() {
        return context.graceMs;
      },
      get signal() {
        return context.signal;
      },
    };
  }
}
