// Manages a participant's registration with a SIP registrar or an H.323 gatekeeper. Each attempt is measured. A failed
// attempt is reported and, unless the failure is permanent, retried with backoff as a phone would. The protocol stack
// sends the requests and the periodic refreshes.

import type { EndpointContext } from '../../api/endpoint.ts';
import { exponentialBackoff } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { reportCallError, UNANSWERED_MS } from './error-reporting.ts';
import type { CallRequestSeries, CallSeries } from './metrics.ts';
import type { CallFailure, CallRegistration } from './types.ts';

/** Exponential backoff between attempts (RFC 5626, 4.5). Jitter shortens each delay by up to half. */
const RETRY_MS_FIRST = 30_000;
const RETRY_MS_MAX = 1_800_000;

/** A registration as maintained by the protocol stack. */
export interface RegistrationBinding {
  state(): 'registering' | 'registered' | 'failed' | 'unregistering' | 'unregistered';
  refresh(): void;
  unregister(): void;
}

export interface RegistrationBinder {
  /** Starts registering and reports the results to `manager`. Returns null, after reporting the error, if it cannot start. */
  bind(manager: RegistrationManager): RegistrationBinding | null;
}

interface ResponseTiming {
  readonly atMs: number;
  /** Measured from the scheduled time of the attempt. */
  readonly responseMs: number;
}

interface RegistrationGroup {
  readonly series: CallSeries & CallRequestSeries;
  readonly clock: Clock;
}

export class RegistrationManager implements CallRegistration {
  readonly #group: RegistrationGroup;
  readonly #context: EndpointContext;
  readonly #binder: RegistrationBinder;
  #binding: RegistrationBinding | null = null;
  /** Number of consecutive failed attempts, and the scheduled time of the first of them. */
  #failures = 0;
  #firstFailureMs = 0;
  #onSettled: ((isRegistered: boolean) => void) | null = null;
  #onUnregistered: (() => void) | null = null;

  constructor(group: RegistrationGroup, context: EndpointContext, binder: RegistrationBinder) {
    this.#group = group;
    this.#context = context;
    this.#binder = binder;
  }

  register(): Promise<boolean> {
    const settled = this.#waitUntilSettled();
    this.#binding = this.#binder.bind(this);
    if (this.#binding === null) this.#settle(false);
    return settled;
  }

  /** Returns a promise like that of `register` while a retry is pending after a failed attempt, and null otherwise. */
  recovery(): Promise<boolean> | null {
    return this.#failures === 0 || this.#context.signal.aborted ? null : this.#waitUntilSettled();
  }

  #waitUntilSettled(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#onSettled = resolve;
      this.#context.signal.addEventListener('abort', this, { once: true });
    });
  }

  unregister(): Promise<void> {
    const binding = this.#binding;
    // A pending request may have reached the server, where it would block the name for the next endpoint.
    if (binding?.state() === 'registering') binding.unregister();
    if (binding?.state() !== 'registered') return Promise.resolve();
    return new Promise((resolve) => {
      this.#onUnregistered = resolve;
      binding.unregister();
    });
  }

  /** Handles the abort event of the context's signal while an attempt is awaited. */
  handleEvent(): void {
    const { series, clock } = this.#group;
    const context = this.#context;
    // A response normally takes milliseconds, so a long wait without one counts as a failure.
    const waitedMs = clock.nowMs() - context.dueMs;
    if (this.#binding?.state() === 'registering' && this.#failures === 0 && waitedMs > UNANSWERED_MS) {
      series.registerFailed.add(true);
      reportCallError(
        { cause: 'register-unanswered', detail: `no response within ${Math.round(waitedMs)} ms`, side: 'target' },
        series,
        context,
      );
    }
    this.#settle(false);
  }

  registered({ atMs, responseMs }: ResponseTiming): void {
    const { series } = this.#group;
    series.registerDuration.record(responseMs);
    series.registerFailed.add(false);
    if (this.#failures > 0) series.registerRecovery.record(atMs - this.#firstFailureMs);
    this.#failures = 0;
    this.#settle(true);
  }

  /** Records a failed attempt. `isTransient` means that a retry may succeed. */
  failed(failure: CallFailure, isTransient: boolean, { atMs, responseMs }: ResponseTiming): void {
    const { series, clock } = this.#group;
    const context = this.#context;
    series.registerFailed.add(true);
    reportCallError({ ...failure, cause: `register-${failure.cause}` }, series, context);
    if (!isTransient || failure.side === 'generator' || context.signal.aborted) return this.unregistered();
    if (this.#failures === 0) this.#firstFailureMs = atMs - responseMs;
    const waitMs = exponentialBackoff({ firstMs: RETRY_MS_FIRST, maxMs: RETRY_MS_MAX })(++this.#failures, context.rng.float());
    clock.at(clock.nowMs() + Math.max(waitMs, failure.retryAfterMs ?? 0), () => {
      if (!context.signal.aborted) this.#binding?.refresh();
    });
  }

  unregistered(): void {
    this.#onUnregistered?.();
    this.#settle(false);
  }

  #settle(isRegistered: boolean): void {
    this.#context.signal.removeEventListener('abort', this);
    this.#onSettled?.(isRegistered);
    this.#onSettled = null;
  }
}
