// Accounts for the responses of one journey. Any success shows that the target still serves this user; whether each request
// works is judged for the whole swarm (results/judge/account/). A long first wait and a script's failing check get expectations
// of their own. Only one expectation runs at a time, so no time is counted twice, and the session has their worst outcome.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { isClientError, isRateLimit } from '../../stats/metrics/journey-metrics.ts';
import type { RequestExpectation } from './http-session.ts';

const STREAM = 'response';

export class ResponseAccount implements RequestExpectation {
  readonly #context: Pick<EndpointContext, 'expect'>;
  /** Both are null until the first request. */
  #main: Expectation | null = null;
  #current: Expectation | null = null;
  /** Null until a check fails or a request waits long for its first response. */
  #bySource: Map<unknown, Expectation> | null = null;
  #wasOk = false;
  /** The options of the latest start-up, which `set` cuts short once other responses show that the wait is overdue. */
  #startUp: { withinMs: number; readonly isStartCounted: true } | null = null;

  constructor(context: Pick<EndpointContext, 'expect'>) {
    this.#context = context;
  }

  begin(withinMs: number): void {
    if (this.#current !== null) return this.#current.resume();
    this.#main = this.#expectWithin(withinMs);
    this.#current = this.#main;
  }

  attempt(isOk: boolean, request: unknown, status = 0): void {
    const firstWait = this.#bySource?.get(request);
    if (isOk) {
      firstWait?.attempt(true);
      firstWait?.suspend();
    }
    this.#wasOk = isOk;
    const hasFirstWaitFailed = !isOk && firstWait === this.#current;
    this.#switchTo(hasFirstWaitFailed ? this.#current : this.#main)?.attempt(isOk, isClientError(status), isRateLimit(status));
  }

  /** The success of the request before a check must not hide that the check keeps failing. */
  attemptCheck(isOk: boolean, check: string): void {
    const isAlone = !isOk && (this.#wasOk || this.#bySource?.get(check) === this.#current);
    if (!isAlone) return this.attempt(isOk, check);
    this.#wasOk = false;
    this.#switchTo(this.#expectationOf(check))?.attempt(false);
  }

  awaitFirst(request: unknown, withinMs: number): void {
    // The session's own start-up covers its first request, and after a failure only a response shows a recovery.
    if (!this.#wasOk) return this.#current?.set(false);
    this.#bySource ??= new Map();
    const own = this.#bySource.get(request) ?? this.#expectWithin(withinMs);
    this.#bySource.set(request, own);
    this.#switchTo(own)?.set(false);
  }

  set(isDelivered: boolean): void {
    if (!isDelivered && this.#startUp !== null) this.#startUp.withinMs = 0;
    this.#switchTo(this.#main)?.set(isDelivered);
  }

  suspend(): void {
    this.#current?.suspend();
  }

  #expectWithin(withinMs: number): Expectation {
    this.#startUp = { withinMs, isStartCounted: true };
    return this.#context.expect(STREAM, this.#startUp);
  }

  #switchTo(next: Expectation | null): Expectation | null {
    if (next !== this.#current) this.#current?.suspend();
    this.#current = next;
    return next;
  }

  #expectationOf(check: string): Expectation {
    this.#bySource ??= new Map();
    let own = this.#bySource.get(check);
    if (own === undefined) {
      own = this.#context.expect(STREAM);
      // The session has had responses, so a single failure must not make it one that never had any.
      own.attempt(true);
      this.#bySource.set(check, own);
    }
    return own;
  }
}
