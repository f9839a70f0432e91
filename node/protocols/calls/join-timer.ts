// Reports a participant's join without the generator delay of the registration and the call that have led to it.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { DelaySeries } from '../../stats/metrics/generator-delay.ts';
import type { GeneratorShare } from './types.ts';

export class JoinTimer {
  readonly #context: EndpointContext;
  readonly #delays: DelaySeries;
  #hasJoined = false;
  /** Null unless the protocol measures it. */
  #generatorDelayMs: number | null = null;

  constructor(context: EndpointContext, delays: DelaySeries) {
    this.#delays = delays;
    this.#context = context;
  }

  exclude(share: GeneratorShare | undefined): void {
    if (share?.generatorDelayMs !== undefined) this.#generatorDelayMs = (this.#generatorDelayMs ?? 0) + share.generatorDelayMs;
  }

  /** `atMs` is the arrival of the packet that completes the join. `uncertaintyMs` is that of the wait for media. */
  join(atMs: number, uncertaintyMs = 0): void {
    const context = this.#context;
    if (this.#generatorDelayMs === null || context.joinedAt === undefined) return context.joined();
    if (!this.#hasJoined && uncertaintyMs > 0) this.#delays.record(this.#generatorDelayMs, uncertaintyMs);
    this.#hasJoined = true;
    context.joinedAt(atMs - this.#generatorDelayMs);
  }
}
