// One session of a `viewer` endpoint: the `before` requests, then the stream and the socket concurrently until the
// endpoint leaves or the stream ends, and then the `after` requests. The viewer has joined when playback starts. Losing
// the socket does not stop playback.

import { type Audience, Watching } from '../../hls/watching.ts';
import { Caller } from '../../http/caller.ts';
import { createCookieJar } from '../../http/cookies.ts';
import { performSteps, type Step } from '../../http/steps.ts';
import type { SessionContext } from '../../websocket/session.ts';
import { Staying, type StayingGroup } from '../../websocket/staying.ts';
import type { Endpoint, EndpointContext, LeaveReason } from '../endpoint.ts';

export interface ViewerGroup {
  readonly audience: Audience;
  /** Null if the viewers have no socket. */
  readonly staying: StayingGroup | null;
  readonly before: readonly Step[];
  readonly after: readonly Step[];
}

/** Fraction of the grace period available to the `after` requests. */
const AFTER_SHARE = 0.4;

export class Viewer implements Endpoint {
  readonly #group: ViewerGroup;
  readonly #context: EndpointContext;
  readonly #cookies = createCookieJar();
  readonly #caller: Caller;
  #watching: Watching | null = null;
  #staying: Staying | null = null;
  /** True if the stream ended before the viewer was asked to leave. */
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
      // Release the login connection, which a server may keep open for minutes. Workers are sized only for the file
      // descriptors of the stream and the socket.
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

  /** The socket's context ignores `joined`, because a viewer joins only when playback starts. */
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
