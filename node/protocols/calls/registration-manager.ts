// Manages a participant's registration with a SIP registrar or an H.323 gatekeeper. Each attempt is measured. A failed
// attempt is reported and, unless the failure is permanent, retried with backoff as a phone would. The protocol stack
// sends the requests and the periodic refreshes.

import type { EndpointContext } from '../../api/endpoint.ts';
import { exponentialBackoff } from '../../base/backoff.ts';
import type { Clock, TimerEntry } from '../../base/clock.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { reportCallError, UNANSWERED_MS } from './error-reporting.ts';
import type { CallRequestSeries, CallSeries } from './metrics.ts';
import type { CallFailure, CallRegistration, RegistrationBinding, ResponseTiming } from './types.ts';

/** Exponential backoff between attempts (RFC 5626, 4.5). Jitter shortens each delay by up to half. */
const RETRY_MS_FIRST = 30_000;
const RETRY_MS_MAX = 1_800_000;

export interface RegistrationBinder {
  /** Starts registering and reports the results to `manager`. Returns null, after reporting the error, if it cannot start. */
  bind(manager: RegistrationManager): RegistrationBinding | null;
}

interface RegistrationGroup {
  readonly series: CallSeries & CallRequestSeries;
  readonly clock: Clock;
}

export class RegistrationManager implements CallRegistration {
  timing: ResponseTiming | undefined;
  readonly #group: RegistrationGroup;
  readonly #context: EndpointContext;
  readonly #binder: RegistrationBinder;
  #binding: RegistrationBinding | null = null;
  #expectation: Expectation | null = null;
  /** Fires when the registration expires, or when a failed one is retried. */
  #timer: TimerEntry | null = null;
  /** Number of consecutive failed attempts. */
  #failures = 0;
  #firstSentMs = 0;
  /** When the registration was lost or its first failed attempt was scheduled. Null if neither has happened. */
  #lostAtMs: number | null = null;
  #onSettled: ((isRegistered: boolean) => void) | null = null;
  #onUnregistered: (() => void) | null = null;

  constructor(group: RegistrationGroup, context: EndpointContext, binder: RegistrationBinder) {
    this.#group = group;
    this.#context = context;
    this.#binder = binder;
  }

  register(): Promise<boolean> {
    const settled = this.#waitUntilSettled();
    this.#firstSentMs = this.#group.clock.nowMs();
    this.#binding = this.#binder.bind(this);
    if (this.#binding === null) this.#settle(false);
    else this.#expectation = this.#context.expect('registration');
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
    this.#cancelTimer();
    if (this.#failures === 0 && this.#binding?.state() !== 'failed') this.#expectation?.close();
    // A pending request may have reached the server, where it would block the name for the next endpoint.
    if (binding?.state() === 'registering') binding.unregister();
    if (binding?.state() !== 'registered') return Promise.resolve();
    return new Promise((resolve) => {
      this.#onUnregistered = resolve;
      binding.unregister();
    });
  }

  /** The binding has ended with its connection, whose loss the caller reports. */
  close(): void {
    this.#cancelTimer();
    this.#expectation?.close();
  }

  /** Handles the abort event of the context's signal while an attempt is awaited. */
  handleEvent(): void {
    const { series, clock } = this.#group;
    const context = this.#context;
    // A response normally takes milliseconds, so a long wait without one counts as a failure.
    const waitedMs = clock.nowMs() - this.#firstSentMs;
    if (this.#binding?.state() === 'registering' && this.#failures === 0 && waitedMs > UNANSWERED_MS) {
      series.registerFailed.add(true, 1, waitedMs);
      reportCallError(
        { cause: 'register-unanswered', detail: `no response within ${Math.round(waitedMs)} ms`, side: 'target' },
        series,
        context,
      );
    }
    this.#settle(false);
  }

  /** `expiresS` is the granted lifetime, if the stack can take longer than that to give up a refresh. */
  registered(timing: ResponseTiming & { readonly expiresS?: number }): void {
    const { atMs, responseMs, expiresS } = timing;
    const { series, clock } = this.#group;
    this.timing = timing;
    series.registerDuration.record(responseMs, timing);
    series.registerFailed.add(false, 1, responseMs);
    this.#context.reportDuration?.('registration', responseMs);
    if (this.#lostAtMs !== null) series.registerRecovery.record(atMs - this.#lostAtMs);
    this.#failures = 0;
    this.#lostAtMs = null;
    this.#expectation?.set(true);
    this.#cancelTimer();
    if (expiresS !== undefined && !this.#context.signal.aborted)
      this.#timer = clock.at(atMs + expiresS * 1000, () => this.lost(null, clock.nowMs()), 'timeout');
    this.#settle(true);
  }

  /**
   * Records that the registration is gone and that the stack is registering again. `failure` is the server's rejection, or
   * null if there was none, as when the connection closed.
   */
  lost(failure: CallFailure | null, sinceMs: number): void {
    this.#lostAtMs ??= sinceMs;
    this.#expectation?.set(false);
    if (failure === null) return;
    const { series, clock } = this.#group;
    series.registerFailed.add(true, 1, clock.nowMs() - sinceMs);
    reportCallError({ ...failure, cause: `register-${failure.cause}` }, series, this.#context);
  }

  #cancelTimer(): void {
    if (this.#timer !== null) this.#group.clock.cancel(this.#timer);
    this.#timer = null;
  }

  /** Records a failed attempt. `isTransient` means that a retry may succeed. `responseMs` counts from the scheduled start. */
  failed(failure: CallFailure, isTransient: boolean, { atMs, responseMs }: ResponseTiming): void {
    const { clock } = this.#group;
    const context = this.#context;
    if (failure.side === 'generator') {
      this.#expectation?.suspend();
      this.#expectation?.close();
    }
    this.lost(failure, atMs - responseMs);
    if (!isTransient || failure.side === 'generator' || context.signal.aborted) return this.unregistered();
    const waitMs = exponentialBackoff({ firstMs: RETRY_MS_FIRST, maxMs: RETRY_MS_MAX })(++this.#failures, context.rng.float());
    this.#cancelTimer();
    const retry = (): void => {
      if (!context.signal.aborted) this.#binding?.refresh();
    };
    this.#timer = clock.at(clock.nowMs() + Math.max(waitMs, failure.retryAfterMs ?? 0), retry, 'load');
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
