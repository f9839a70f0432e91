// A participant's registration, with a registrar or a gatekeeper: each attempt is measured, one that fails is told and
// followed by another as telephones do it, unless it could only fail again. The requests themselves, and their renewal
// in time, are the protocol's stack's.

import type { Clock } from '../base/clock.ts';
import type { EndpointContext } from '../endpoints/endpoint.ts';
import type { CallSeries, RequestSeries } from './metrics.ts';
import { tell, UNANSWERED_MS } from './telling.ts';
import type { CallFailure, CallRegistration } from './types.ts';

/** Between attempts to register (RFC 5626, 4.5): doubled each time, and shortened by chance by up to a half. */
const RETRY_MS_FIRST = 30_000;
const RETRY_MS_MAX = 1_800_000;

/** A registration as a stack keeps it. */
export interface Binding {
  state(): 'registering' | 'registered' | 'failed' | 'unregistering' | 'unregistered';
  refresh(): void;
  unregister(): void;
}

export interface Binder {
  /** Begins to register, and tells `registering` what comes of it. Null: it cannot, and that has been told. */
  bind(registering: Registering): Binding | null;
}

interface Answer {
  readonly atMs: number;
  /** Since the attempt was due. */
  readonly responseMs: number;
}

interface RegisteringGroup {
  readonly series: CallSeries & RequestSeries;
  readonly clock: Clock;
}

export class Registering implements CallRegistration {
  readonly #group: RegisteringGroup;
  readonly #context: EndpointContext;
  readonly #binder: Binder;
  #binding: Binding | null = null;
  /** Attempts in a row that failed, and when the first of them was due. */
  #failures = 0;
  #failedMs = 0;
  #onSettled: ((isRegistered: boolean) => void) | null = null;
  #onGone: (() => void) | null = null;

  constructor(group: RegisteringGroup, context: EndpointContext, binder: Binder) {
    this.#group = group;
    this.#context = context;
    this.#binder = binder;
  }

  register(): Promise<boolean> {
    const settled = this.#settled();
    this.#binding = this.#binder.bind(this);
    if (this.#binding === null) this.#settle(false);
    return settled;
  }

  /** Null unless the last attempt has failed, and another follows. Resolves like `register`. */
  recovery(): Promise<boolean> | null {
    return this.#failures === 0 || this.#context.signal.aborted ? null : this.#settled();
  }

  #settled(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#onSettled = resolve;
      this.#context.signal.addEventListener('abort', this, { once: true });
    });
  }

  unregister(): Promise<void> {
    const binding = this.#binding;
    // A request that is not answered yet may have arrived, and would keep the name from the next who wants it.
    if (binding?.state() === 'registering') binding.unregister();
    if (binding?.state() !== 'registered') return Promise.resolve();
    return new Promise((resolve) => {
      this.#onGone = resolve;
      binding.unregister();
    });
  }

  /** As a listener of the context's signal, while somebody waits for an attempt. */
  handleEvent(): void {
    const { series, clock } = this.#group;
    const context = this.#context;
    // Nothing came, good or bad, though an answer takes milliseconds.
    const waitedMs = clock.nowMs() - context.dueMs;
    if (this.#binding?.state() === 'registering' && this.#failures === 0 && waitedMs > UNANSWERED_MS) {
      series.registerFailed.add(true);
      tell({ cause: 'register-unanswered', detail: `no response within ${Math.round(waitedMs)} ms`, side: 'target' }, series, context);
    }
    this.#settle(false);
  }

  registered({ atMs, responseMs }: Answer): void {
    const { series } = this.#group;
    series.registerDuration.record(responseMs);
    series.registerFailed.add(false);
    if (this.#failures > 0) series.registerRecovery.record(atMs - this.#failedMs);
    this.#failures = 0;
    this.#settle(true);
  }

  /** `isPassing`: another attempt may go well. */
  failed(failure: CallFailure, isPassing: boolean, { atMs, responseMs }: Answer): void {
    const { series, clock } = this.#group;
    const context = this.#context;
    series.registerFailed.add(true);
    tell({ ...failure, cause: `register-${failure.cause}` }, series, context);
    if (!isPassing || failure.side === 'generator' || context.signal.aborted) return this.unregistered();
    if (this.#failures === 0) this.#failedMs = atMs - responseMs;
    const waitMs = Math.min(RETRY_MS_MAX, RETRY_MS_FIRST * 2 ** this.#failures++) * (0.5 + context.rng.float() / 2);
    clock.at(clock.nowMs() + Math.max(waitMs, failure.retryAfterMs ?? 0), () => {
      if (!context.signal.aborted) this.#binding?.refresh();
    });
  }

  unregistered(): void {
    this.#onGone?.();
    this.#settle(false);
  }

  #settle(isRegistered: boolean): void {
    this.#context.signal.removeEventListener('abort', this);
    this.#onSettled?.(isRegistered);
    this.#onSettled = null;
  }
}
