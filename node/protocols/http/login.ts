// The `before` and `after` requests of an endpoint that holds a stream or a socket. The former run at the start of the
// session, and again whenever the endpoint needs new credentials, as when a user reloads a page.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { TemplateValues } from '../../plan/template.ts';
import { performRequestSteps, type RequestStep, type RequestStepsInit } from './request-steps.ts';

export interface Credentials {
  /** The values that the last successful login captured. */
  readonly captured: TemplateValues;
  /** Logs in. Returns when the next action is due, or null after a failure, which has been reported, or if the endpoint is leaving. */
  perform(dueMs: number): Promise<number | null>;
}

type LeavingContext = Pick<EndpointContext, 'leaving' | 'graceMs'>;

interface LoginInit extends Pick<RequestStepsInit, 'caller' | 'clock'> {
  readonly context: RequestStepsInit['context'] & LeavingContext;
}

/** Applies to each list of requests. Closing a stream or a socket may take half of the grace period. */
const GRACE_FRACTION = 0.4;

/** Returns how long a `before` request in flight may continue once its endpoint leaves, to get its response or its timeout. */
export const loginGraceMs = ({ leaving, graceMs }: LeavingContext): number => (leaving === 'now' ? 0 : graceMs * GRACE_FRACTION);

export async function performAfterRequests(steps: readonly RequestStep[], init: LoginInit): Promise<void> {
  const { caller, clock, context } = init;
  if (context.leaving === 'now' || steps.length === 0) return;
  caller.leaveBy(clock.nowMs() + loginGraceMs(context));
  await performRequestSteps(steps, { ...init, dueMs: clock.nowMs(), phase: 'after' });
}

export class Login implements Credentials {
  captured: TemplateValues = {};
  readonly #steps: readonly RequestStep[];
  readonly #init: LoginInit;
  #running: Promise<number | null> | null = null;

  constructor(steps: readonly RequestStep[], init: LoginInit) {
    this.#steps = steps;
    this.#init = init;
  }

  /** A stream and a socket that fail together share one login. */
  perform(dueMs: number): Promise<number | null> {
    this.#running ??= this.#run(dueMs);
    return this.#running;
  }

  /** Sets a deadline for a login in progress. Call this when the endpoint is asked to leave. */
  leave(): void {
    const { caller, clock, context } = this.#init;
    if (this.#running !== null) caller.leaveBy(clock.nowMs() + loginGraceMs(context));
  }

  async #run(dueMs: number): Promise<number | null> {
    const { caller } = this.#init;
    const nextMs = await performRequestSteps(this.#steps, { ...this.#init, dueMs, phase: 'before' });
    if (nextMs !== null) this.captured = { ...caller.captured };
    // A server may keep the connection open for minutes, and workers are sized only for the connections of streams and sockets.
    caller.release();
    this.#running = null;
    return nextMs;
  }
}
