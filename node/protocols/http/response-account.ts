// Accounts for the responses of one journey. A request that fails between successful ones gets an expectation of its
// own, so that their successes do not hide that it has stopped working. Only one expectation runs at a time, so no time
// is counted twice, and the session has the worst of their outcomes.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import type { RequestExpectation } from './http-session.ts';

const STREAM = 'response';

export class ResponseAccount implements RequestExpectation {
  readonly #context: Pick<EndpointContext, 'expect'>;
  /** Both are null until the first request. */
  #main: Expectation | null = null;
  #current: Expectation | null = null;
  /** Null until a request fails or waits long for its first response. */
  #byRequest: Map<unknown, Expectation> | null = null;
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

  attempt(isOk: boolean, request: unknown): void {
    const own = this.#byRequest?.get(request);
    if (isOk) {
      own?.attempt(true);
      own?.suspend();
    }
    // Once a second request fails too, the target is down as a whole, and any success ends that.
    const isAlone = !isOk && (this.#wasOk || own === this.#current);
    this.#wasOk = isOk;
    this.#switchTo(isAlone ? this.#expectationOf(request) : this.#main)?.attempt(isOk);
  }

  awaitFirst(request: unknown, withinMs: number): void {
    // The session's own start-up covers its first request, and after a failure only a response shows a recovery.
    if (!this.#wasOk) return this.#current?.set(false);
    this.#byRequest ??= new Map();
    const own = this.#byRequest.get(request) ?? this.#expectWithin(withinMs);
    this.#byRequest.set(request, own);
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

  #expectationOf(request: unknown): Expectation {
    this.#byRequest ??= new Map();
    let own = this.#byRequest.get(request);
    if (own === undefined) {
      own = this.#context.expect(STREAM);
      // The session has had responses, so a single failure must not make it one that never had any.
      own.attempt(true);
      this.#byRequest.set(request, own);
    }
    return own;
  }
}
