// Opens the connections of a protocol with several transports. They have the interface of a WebSocket, so nothing above
// them depends on the transport.

import { handshakeConnectorFor, type WebSocketClientKind } from '../connect.ts';
import type { WebSocketConnector } from '../connection.ts';
import { traceMessages } from '../trace.ts';
import { EngineIoConnection } from './engine-io-connection.ts';
import type { TransportGroup } from './group.ts';
import type { TransportProtocol } from './selection.ts';
import { SockJsConnection } from './sockjs-connection.ts';

/** `kind` is the client for the transport `websocket`. The trace shows messages without the transport's framing. */
export function transportConnectorFor(
  protocol: TransportProtocol,
  kind: WebSocketClientKind,
  settings: Omit<TransportGroup, 'websocket'>,
): WebSocketConnector {
  const group = { ...settings, websocket: handshakeConnectorFor(kind, settings) };
  const Connection = protocol === 'sockjs' ? SockJsConnection : EngineIoConnection;
  const connect: WebSocketConnector = (init, listener) => new Connection(group, init, listener);
  return group.trace === undefined ? connect : traceMessages(connect, group.trace, protocol);
}
