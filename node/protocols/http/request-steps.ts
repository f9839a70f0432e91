// Performs the `before` or `after` requests of an endpoint in sequence, for example to log in or out. The first failure
// ends the sequence, because later requests depend on earlier ones. Loops and failure handling exist only in the
// journeys of the `http` type.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import { drawThinkMs, type ThinkTime } from '../../plan/option-schemas.ts';
import type { CompiledRequest } from './compile-request.ts';
import type { HttpSession } from './http-session.ts';

export interface RequestStep {
  readonly call: CompiledRequest;
  readonly think: ThinkTime | undefined;
  readonly repeat: number;
}

export interface RequestStepsInit {
  readonly caller: HttpSession;
  readonly clock: Clock;
  readonly context: Pick<EndpointContext, 'signal' | 'rng'>;
  /** Scheduled start of the first request. */
  readonly dueMs: number;
  /**
   * `before` steps end when the endpoint is asked to leave. `after` steps are part of leaving, so only their think
   * times are skipped, unless the reason is 'now'.
   */
  readonly phase: 'before' | 'after';
}

/**
 * Returns when the next action is due, or null if a request failed or the sequence was aborted. A failure has already
 * been reported to the endpoint's context.
 */
export async function performRequestSteps(
  steps: readonly RequestStep[],
  { caller: session, clock, context, dueMs, phase }: RequestStepsInit,
): Promise<number | null> {
  const { signal, rng } = context;
  const isOver = (): boolean => signal.aborted && (phase === 'before' || signal.reason === 'now');
  let nextMs = dueMs;
  for (const { call, think, repeat } of steps) {
    for (let round = 0; round < repeat; round++) {
      await clock.until(nextMs, signal, 'load');
      if (isOver()) return null;
      if ((await session.perform(call, Math.min(nextMs, clock.nowMs()))) !== 'ok') return null;
      nextMs = session.lastEndMs + (think === undefined ? 0 : drawThinkMs(think, rng.float));
    }
  }
  return nextMs;
}
