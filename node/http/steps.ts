// Performs the `before` or `after` requests of an endpoint in sequence, for example to log in or out. The first failure
// ends the sequence, because later requests depend on earlier ones. Loops and failure handling exist only in the
// journeys of the `http` type.

import type { Clock } from '../base/clock.ts';
import type { EndpointContext } from '../endpoints/endpoint.ts';
import { drawThinkMs, type Think } from '../plan/option-shapes.ts';
import type { Call } from './call.ts';
import type { Caller } from './caller.ts';

export interface Step {
  readonly call: Call;
  readonly think: Think | undefined;
  readonly repeat: number;
}

export interface StepsInit {
  readonly caller: Caller;
  readonly clock: Clock;
  readonly context: Pick<EndpointContext, 'signal' | 'rng'>;
  /** Scheduled start of the first request. */
  readonly dueMs: number;
  /**
   * `before` steps end when the endpoint is asked to leave. `after` steps are part of leaving, so only their think
   * times are skipped, unless the reason is 'now'.
   */
  readonly place: 'before' | 'after';
}

/**
 * Returns when the next action is due, or null if a request failed or the sequence was aborted. A failure has already
 * been reported to the endpoint's context.
 */
export async function performSteps(steps: readonly Step[], { caller, clock, context, dueMs, place }: StepsInit): Promise<number | null> {
  const { signal, rng } = context;
  const isOver = (): boolean => signal.aborted && (place === 'before' || signal.reason === 'now');
  let nextMs = dueMs;
  for (const { call, think, repeat } of steps) {
    for (let round = 0; round < repeat; round++) {
      await clock.until(nextMs, signal);
      if (isOver()) return null;
      if ((await caller.perform(call, Math.min(nextMs, clock.nowMs()))) !== 'ok') return null;
      nextMs = caller.overMs + (think === undefined ? 0 : drawThinkMs(think, rng.float));
    }
  }
  return nextMs;
}
