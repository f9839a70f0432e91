// Translates what an external program reports about one endpoint into the delivery account. A program can declare its
// streams and report their delivery. Even if it does not, its `joined`, `error` and `done` messages tell whether the
// endpoint stayed connected.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import type { ExecStreamMessage } from './protocol.ts';

/** An endpoint that ends early within this time after an error of the target has ended because of it. */
const FATAL_ERROR_MS = 1000;

export class ExecEndpointAccount {
  readonly #context: EndpointContext;
  readonly #streams = new Map<string, { readonly expectation: Expectation; readonly isMeasured: boolean }>();
  #isJoined = false;
  #failedMs = Number.NEGATIVE_INFINITY;

  constructor(context: EndpointContext) {
    this.#context = context;
  }

  joined(): void {
    this.#isJoined = true;
    this.#failedMs = Number.NEGATIVE_INFINITY;
    this.#context.session?.('up');
  }

  targetFailed(nowMs: number): void {
    this.#failedMs = nowMs;
  }

  /** The generator has failed, so the target is not blamed for the rest of the stay. */
  generatorFailed(): void {
    for (const { expectation } of this.#streams.values()) expectation.suspend();
  }

  done(nowMs: number): void {
    const hasEndedEarly = this.#context.leaving === null;
    if (!hasEndedEarly || nowMs - this.#failedMs > FATAL_ERROR_MS) return;
    // A program that declares streams says with `close` whether its end was intended.
    if (this.#streams.size === 0 || !this.#isJoined) this.#context.session?.('lost');
  }

  /** Returns null if the message was recorded, otherwise a description of the protocol violation. */
  report(message: ExecStreamMessage): string | null {
    const declared = this.#streams.get(message.stream);
    if (message.type === 'expect') {
      if (declared !== undefined) return `expect was sent twice for the stream ${message.stream} of endpoint ${message.endpoint}`;
      const { stream, withinMs, intervalMs } = message;
      this.#streams.set(stream, {
        expectation: this.#context.expect(stream, { withinMs, intervalMs }),
        isMeasured: intervalMs !== undefined,
      });
      return null;
    }
    if (declared === undefined)
      return `${message.type} for the stream ${message.stream} of endpoint ${message.endpoint}: send expect first`;
    const { expectation, isMeasured } = declared;
    if (message.type !== 'delivered') expectation[message.type]();
    else if (isMeasured) expectation.measure(Number(message.value));
    else if (typeof message.value === 'boolean') expectation.attempt(message.value);
    else return `the stream ${message.stream} needs true or false, or intervalMs in its expect message`;
    return null;
  }
}
