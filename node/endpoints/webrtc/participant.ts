// Runs one WebRTC participant's session: the `before` calls, one or more visits as `reconnect` specifies, and the
// `after` calls. The participant counts as disconnected unless it left its last visit voluntarily.

import type { Endpoint, EndpointContext } from '../../api/endpoint.ts';
import { type CookieJar, createCookieJar } from '../../protocols/http/cookies.ts';
import { HttpSession } from '../../protocols/http/http-session.ts';
import { loginGraceMs, performAfterRequests } from '../../protocols/http/login.ts';
import { performRequestSteps } from '../../protocols/http/request-steps.ts';
import { TrackExpectations } from '../../protocols/webrtc/expectations.ts';
import { reconnectWaitMs } from '../../protocols/websocket/reconnect.ts';
import type { VisitControls } from './controls.ts';
import type { WebrtcGroup } from './group.ts';
import { Visit } from './visit.ts';

export class WebrtcParticipant implements Endpoint {
  readonly controls: VisitControls | undefined;
  readonly #group: WebrtcGroup;
  readonly #context: EndpointContext;
  readonly #cookies: CookieJar;
  readonly #httpSession: HttpSession;
  #visit: Visit | null = null;

  constructor(group: WebrtcGroup, context: EndpointContext, cookies = createCookieJar(), controls?: VisitControls) {
    this.controls = controls;
    this.#cookies = cookies;
    this.#group = group;
    this.#context = context;
    this.#httpSession = new HttpSession(group.transport, context, this.#cookies);
  }

  leave(): void {
    if (this.#visit === null || this.#context.leaving === 'now')
      this.#httpSession.leaveBy(this.#group.clock.nowMs() + loginGraceMs(this.#context));
    this.#visit?.leave();
  }

  cut(): void {
    this.#httpSession.cut();
    this.#visit?.cut();
  }

  async run(): Promise<void> {
    const { before, after, clock } = this.#group;
    const context = this.#context;
    const caller = this.#httpSession;
    try {
      const dueMs = await performRequestSteps(before, { caller, clock, context, dueMs: context.dueMs, phase: 'before' });
      if (dueMs === null && context.leaving === null) context.session?.('lost');
      if (dueMs === null) return;
      await this.#runVisits(dueMs);
      await performAfterRequests(after, { caller, clock, context });
    } finally {
      this.controls?.close();
      caller.release();
    }
  }

  async #runVisits(firstDueMs: number): Promise<void> {
    const { clock, options } = this.#group;
    const { reconnect } = options;
    const context = this.#context;
    const expectations = new TrackExpectations(context);
    const kept = new Map<string, string>();
    let dueMs = firstDueMs;
    let failureCount = 0;
    let isDisconnected = false;
    while ((await clock.until(dueMs, context.signal)) === 'due' && context.leaving === null) {
      this.#visit = new Visit(this.#group, {
        context,
        expectations,
        captured: this.#httpSession.captured,
        cookies: this.#cookies,
        kept,
        dueMs,
        controls: this.controls,
      });
      const { hadJoined, failure } = await this.#visit.run();
      this.controls?.visitEnded(failure !== null);
      if (failure !== null) expectations.orphanAll();
      context.session?.(failure === null ? 'over' : 'lost');
      isDisconnected = failure !== null || (isDisconnected && !hadJoined);
      if (hadJoined && reconnect?.resets === true) failureCount = 0;
      if (failure === null || reconnect === undefined || failureCount >= reconnect.attempts) break;
      dueMs = clock.nowMs() + Math.max(reconnectWaitMs(reconnect, failureCount++, context.rng.float), failure.retryAfterMs ?? 0);
    }
    if (isDisconnected) context.disconnected();
  }
}
