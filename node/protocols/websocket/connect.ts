// Selects the WebSocket client for a group. Endpoints that only receive and reply use the lightweight client; those
// that send at a rate, use compression, or connect through a proxy or an impaired link use the `ws` package. All
// lightweight connections of one mode in a worker share an event loop and a buffer.

import type { Clock } from '../../base/clock.ts';
import { withCookies } from '../http/cookies.ts';
import { startTrace, traceparentIn, withTraceparent } from '../http/trace-context.ts';
import { linuxCalls } from '../media/udp/linux-calls.ts';
import { nativeContextOf } from '../tls/native-context.ts';
import type { ReassemblyBudget } from './codec/websocket.ts';
import { cookieUrlOf, type WebSocketConnectionGroup, type WebSocketConnectionInit, type WebSocketConnector } from './connection.ts';
import type { WebSocketConnectionOptions, WebSocketSessionOptions } from './options.ts';
import { LinuxDialer } from './streams/dial-linux.ts';
import type { ByteStreamFactory } from './streams/stream.ts';
import { LinuxStreams } from './streams/stream-linux.ts';
import { NodeStreams } from './streams/stream-node.ts';
import { withTls } from './streams/stream-tls.ts';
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

export const clientKindFor = ({
  send,
  compression,
  proxy,
  steps,
}: Pick<WebSocketConnectionOptions & WebSocketSessionOptions, 'send' | 'compression' | 'proxy' | 'steps'>): WebSocketClientKind =>
  send === undefined && compression !== true && proxy === undefined ? (steps === undefined ? 'thin' : 'prompt') : 'ws';

interface SharedState {
  readonly streams: Readonly<Record<'thin' | 'prompt', ByteStreamFactory>>;
  readonly room: ReassemblyBudget;
}

/** Keyed by the worker's clock, because tests run several workers in one process. */
const sharedByClock = new WeakMap<Clock, SharedState>();

function sharedStateFor(clock: Clock): SharedState {
  let found = sharedByClock.get(clock);
  if (found === undefined) {
    const calls = linuxCalls();
    const portable = new NodeStreams(clock, calls === null ? null : new LinuxDialer(calls));
    const createStreams = (pace: 'batched' | 'prompt'): ByteStreamFactory =>
      calls === null ? portable : withTls(new LinuxStreams(calls, clock, pace), portable);
    found = {
      streams: { thin: createStreams('batched'), prompt: createStreams('prompt') },
      room: { bytes: 0, bytesMax: MESSAGE_MEMORY_BYTES_MAX },
    };
    sharedByClock.set(clock, found);
  }
  return found;
}

export const reassemblyBudgetOf = (clock: Clock): ReassemblyBudget => sharedStateFor(clock).room;

export function connectorFor(kind: WebSocketClientKind, group: WebSocketConnectionGroup): WebSocketConnector {
  const connect = handshakeConnectorFor(kind, group);
  return group.trace === undefined ? connect : traceMessages(connect, group.trace, 'websocket');
}

/** Like `connectorFor`, but only the handshake is traced. */
export function handshakeConnectorFor(kind: WebSocketClientKind, group: WebSocketConnectionGroup): WebSocketConnector {
  const { clock, trace, subprotocols } = group;
  // Otherwise, the first secure connection would wait for this.
  nativeContextOf(group.link.secureContext);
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
  const { streams, room } = sharedStateFor(group.clock);
  const thinGroup = { ...group, room, streams: streams[kind] };
  return (init, listener) => (init.tcpLink ? new WsConnection(group, init, listener) : new ThinConnection(thinGroup, init, listener));
}
