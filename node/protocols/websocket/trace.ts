// Wraps WebSocket connections so that they report their handshake, messages and close as trace events.

import type { IncomingHttpHeaders } from 'node:http';
import type { Trace, TraceDirection } from '../../base/trace.ts';
import { requestHeaders, responseHeaders, statusLine } from '../http/trace.ts';
import type { WebSocketConnector } from './connection.ts';

export function tracedConnect(connect: WebSocketConnector, trace: Trace, subprotocols: readonly string[]): WebSocketConnector {
  const frame = (direction: TraceDirection, summary: string, body?: string | Uint8Array): void =>
    trace({ kind: 'message', protocol: 'websocket', direction, summary, body });
  const state = (text: string): void => trace({ kind: 'state', protocol: 'websocket', text });
  const response = (status: number, fields: IncomingHttpHeaders, body?: Uint8Array): void =>
    trace({
      kind: 'message',
      protocol: 'websocket',
      direction: 'received',
      summary: statusLine('1.1', status),
      headers: responseHeaders(fields),
      body,
    });
  return (init, listener) => {
    const offered = subprotocols.length === 0 ? [] : ['sec-websocket-protocol', subprotocols.join(',')];
    const headers = requestHeaders(['upgrade', 'websocket', ...init.headers, ...offered]);
    trace({ kind: 'message', protocol: 'websocket', direction: 'sent', summary: `GET ${init.url}`, headers });
    const connection = connect(init, {
      onOpen(atMs, fields) {
        response(101, fields as IncomingHttpHeaders);
        listener.onOpen(atMs, fields);
      },
      onRefused(error) {
        if (error.response !== undefined) response(error.response.status, error.response.headers, error.response.body);
        state(`handshake failed (${error.cause})`);
        listener.onRefused(error);
      },
      onMessage(data, atMs) {
        frame('received', 'message', data);
        listener.onMessage(data, atMs);
      },
      onPong(data, atMs) {
        frame('received', 'pong');
        listener.onPong(data, atMs);
      },
      onClosed(closed) {
        state(`connection closed with code ${closed.code}`);
        listener.onClosed(closed);
      },
    });
    return {
      get pending() {
        return connection.pending;
      },
      get isConnecting() {
        return connection.isConnecting;
      },
      get isOpen() {
        return connection.isOpen;
      },
      get bufferedBytes() {
        return connection.bufferedBytes;
      },
      send(data) {
        frame('sent', 'message', data);
        connection.send(data);
      },
      ping(data) {
        frame('sent', 'ping');
        connection.ping(data);
      },
      close(code) {
        frame('sent', `close ${code}`);
        connection.close(code);
      },
      destroy: () => connection.destroy(),
    };
  };
}
