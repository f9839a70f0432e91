// Accounts for the responses of one journey. A request that fails between successful ones gets an expectation of its
// own, so that their successes do not hide that it has stopped working. Only one expectation runs at a time, so no time
// is counted twice, and the session has the worst of their outcomes.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { RequestExpectation } from '../../protocols/http/http-session.ts';
import type { Expectation } from '../../stats/delivery-account.ts';

const STREAM = 'response';

export class ResponseAccount implements RequestExpectation {
  readonly #context: Pick<EndpointContext, 'expect'>;
  readonly #main: Expectation;
  #current: Expectation;
  /** Null until a request fails. */
  #byRequest: Map<unknown, Expectation> | null = null;
  #wasOk = false;

  /** Nothing is expected until the first request. */
  constructor(context: Pick<EndpointContext, 'expect'>) {
    this.#context = context;
    this.#main = context.expect(STREAM);
    this.#main.suspend();
    this.#current = this.#main;
  }

  attempt(isOk: boolean, request: unknown): void {
    if (isOk) {
      const own = this.#byRequest?.get(request);
      own?.attempt(true);
      own?.suspend();
    }
    // Consecutive failures stay with one expectation, whichever requests they belong to.
    const next = isOk ? this.#main : this.#wasOk ? this.#expectationOf(request) : this.#current;
    if (next !== this.#current) this.#current.suspend();
    this.#current = next;
    this.#wasOk = isOk;
    next.attempt(isOk);
  }

  set(isDelivered: boolean): void {
    this.#current.set(isDelivered);
  }

  suspend(): void {
    this.#current.suspend();
  }

  resume(): void {
    this.#current.resume();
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
