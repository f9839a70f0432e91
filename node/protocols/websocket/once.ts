// Adapts the options of a WebSocket session for `run --once`.

import type { OncePlan } from '../../api/endpoint.ts';
import { fixedWait, shortWait } from '../../plan/short-waits.ts';
import type { SocketStepOptions } from './options.ts';
import type { ReconnectingSocketOptions } from './socket-group.ts';

const stepsOnce = (steps: readonly SocketStepOptions[]): SocketStepOptions[] =>
  steps.map((step) => ({
    ...step,
    think: step.think && fixedWait(0),
    repeat: step.repeat && 1,
    steps: step.steps && stepsOnce(step.steps),
  }));

/** The endpoint does not reconnect. It sends one message per second, or two messages during a stay of less than 2 s. */
export function sessionOnce<Options extends ReconnectingSocketOptions>(options: Options, stayMs: number): OncePlan<Options> {
  const { send, steps, replies, roundTrip } = options;
  const expectsReply = send !== undefined && roundTrip !== undefined;
  return {
    options: {
      ...options,
      reconnect: undefined,
      send: send && { ...send, rate: Math.max(1, 2000 / stayMs), arrivals: 'even' },
      steps: steps && stepsOnce(steps),
      replies: replies?.map((reply) => ({ ...reply, after: reply.after && shortWait(reply.after) })),
    },
    headStartMs: (send ?? steps) === undefined ? options.joinTimeout / 2 : undefined,
    requires: expectsReply ? { metric: 'ws_rtt_answered', problem: 'no response matched roundTrip' } : undefined,
  };
}
