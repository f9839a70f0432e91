// Selects the WebSocket client for a group: the lightweight one, or the `ws` package for compression.

import type { Clock } from '../../base/clock.ts';
import { withCookies } from '../http/cookies.ts';
import { startTrace, traceparentIn, withTraceparent } from '../http/trace-context.ts';
import type { ReassemblyBudget } from './codec/websocket.ts';
import { cookieUrlOf, type WebSocketConnectionGroup, type WebSocketConnectionInit, type WebSocketConnector } from './connection.ts';
import type { SocketOptions } from './options.ts';
import { ThinConnection } from './thin-connection.ts';
import { traceHandshake, traceMessages } from './trace.ts';
import { WsConnection } from './ws-connection.ts';

/** Memory limit for the incomplete messages of a whole worker: four times the largest message that a scenario can allow. */
const MESSAGE_MEMORY_BYTES_MAX = 256 * 1024 * 1024;

/**
 * `thin`: the lightweight client, which reads in batches. `prompt`: the same client, but it reads immediately, at the
 * cost of one wake-up per message.
 */
export type WebSocketClientKind = 'thin' | 'prompt' | 'ws';

export function clientKindFor({ send, compression, steps }: Pick<SocketOptions, 'send' | 'compression' | 'steps'>): WebSocketClientKind {
  if (compression === true) return 'ws';
  return send === undefined && steps === undefined ? 'thin' : 'prompt';
}

/** Keyed by the worker's clock, because tests run several workers in one process. */
const budgetsByClock = new WeakMap<Clock, ReassemblyBudget>();

export function reassemblyBudgetOf(clock: Clock): ReassemblyBudget {
  const budget = budgetsByClock.get(clock) ?? { bytes: 0, bytesMax: MESSAGE_MEMORY_BYTES_MAX };
  budgetsByClock.set(clock, budget);
  return budget;
}

export function connectorFor(kind: WebSocketClientKind, group: WebSocketConnectionGroup): WebSocketConnector {
  const connect = handshakeConnectorFor(kind, group);
  return group.trace === undefined ? connect : traceMessages(connect, group.trace, 'websocket');
}

/** Like `connectorFor`, but only the handshake is traced. */
export function handshakeConnectorFor(kind: WebSocketClientKind, group: WebSocketConnectionGroup): WebSocketConnector {
  const { clock, trace, subprotocols } = group;
  const client = clientOf(kind, group);
  const connect = trace === undefined ? client : traceHandshake(client, trace, subprotocols);
  return (given, listener) => {
    const init = withTraceContext(withJarCookies(given, clock), group);
    // A nearby server can respond before `connect` returns.
    const startMs = clock.nowMs();
    const connection = connect(init, listener);
    init.history?.onHandshake(init, connection, startMs);
    return connection;
  };
}

function withTraceContext(init: WebSocketConnectionInit, { link: { traceContext } }: WebSocketConnectionGroup): WebSocketConnectionInit {
  if (traceContext === undefined) return init;
  const traceparent = traceparentIn(init.headers) ?? startTrace(traceContext);
  return { ...init, traceparent, headers: withTraceparent(init.headers, traceparent) };
}

export function withJarCookies(init: WebSocketConnectionInit, clock: Clock): WebSocketConnectionInit {
  const { url, headers, cookies } = init;
  return cookies ? { ...init, headers: withCookies(headers, cookieUrlOf(url), cookies, clock.nowMs()) } : init;
}

function clientOf(kind: WebSocketClientKind, group: WebSocketConnectionGroup): WebSocketConnector {
  if (kind === 'ws') return (init, listener) => new WsConnection(group, init, listener);
  const thinGroup = { ...group, room: reassemblyBudgetOf(group.clock), isBatched: kind === 'thin' };
  return (init, listener) => new ThinConnection(thinGroup, init, listener);
}
