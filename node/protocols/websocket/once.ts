// Adapts the options of a WebSocket session for `run --once`.

import type { OncePlan } from '../../api/endpoint.ts';
import { shortWait } from '../../plan/short-waits.ts';
import type { ReconnectingSocketOptions } from './socket-group.ts';

/** The endpoint does not reconnect. It sends one message per second, or two messages during a stay of less than 2 s. */
export function sessionOnce<Options extends ReconnectingSocketOptions>(options: Options, stayMs: number): OncePlan<Options> {
  const { send, replies, roundTrip } = options;
  const expectsReply = send !== undefined && roundTrip !== undefined;
  return {
    options: {
      ...options,
      reconnect: undefined,
      send: send && { ...send, rate: Math.max(1, 2000 / stayMs), arrivals: 'even' },
      replies: replies?.map((reply) => ({ ...reply, after: reply.after && shortWait(reply.after) })),
    },
    headStartMs: send === undefined ? options.joinTimeout / 2 : undefined,
    requires: expectsReply ? { metric: 'ws_rtt_answered', problem: 'no response matched roundTrip' } : undefined,
  };
}
