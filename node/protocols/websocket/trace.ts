// Wraps WebSocket connections so that they report their handshake, messages and close as trace events.

import type { IncomingHttpHeaders } from 'node:http';
import type { Trace, TraceDirection, TraceProtocol } from '../../base/trace/trace.ts';
import { requestHeaders, responseHeaders, statusLine } from '../http/trace.ts';
import type { WebSocketConnector, WebSocketListener } from './connection.ts';

const forwardTo = (listener: WebSocketListener): WebSocketListener => ({
  onOpen: (atMs, fields, setup) => listener.onOpen(atMs, fields, setup),
  onRefused: (failure) => listener.onRefused(failure),
  onMessage: (data, atMs) => listener.onMessage(data, atMs),
  onPing: (atMs) => listener.onPing?.(atMs),
  onPong: (data, atMs) => listener.onPong(data, atMs),
  onClosed: (closed) => listener.onClosed(closed),
});

export function traceHandshake(connect: WebSocketConnector, trace: Trace, subprotocols: readonly string[]): WebSocketConnector {
  const traceResponse = (status: number, fields: IncomingHttpHeaders, body?: Uint8Array): void =>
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
    return connect(init, {
      ...forwardTo(listener),
      onOpen(atMs, fields, setup) {
        traceResponse(101, fields as IncomingHttpHeaders);
        listener.onOpen(atMs, fields, setup);
      },
      onRefused(error) {
        if (error.response !== undefined) traceResponse(error.response.status, error.response.headers, error.response.body);
        listener.onRefused(error);
      },
    });
  };
}

export function traceMessages(connect: WebSocketConnector, trace: Trace, protocol: TraceProtocol): WebSocketConnector {
  const traceFrame = (direction: TraceDirection, summary: string, body?: string | Uint8Array): void =>
    trace({ kind: 'message', protocol, direction, summary, body });
  const traceState = (text: string): void => trace({ kind: 'state', protocol, text });
  return (init, listener) => {
    const connection = connect(init, {
      ...forwardTo(listener),
      onRefused(error) {
        traceState(`handshake failed (${error.cause})`);
        listener.onRefused(error);
      },
      onMessage(data, atMs) {
        traceFrame('received', 'message', data);
        listener.onMessage(data, atMs);
      },
      onPong(data, atMs) {
        traceFrame('received', 'pong');
        listener.onPong(data, atMs);
      },
      onClosed(closed) {
        traceState(`connection closed with code ${closed.code}`);
        listener.onClosed(closed);
      },
    });
    const { send, ping, close } = connection;
    return Object.assign(connection, {
      send(data: string | Buffer) {
        traceFrame('sent', 'message', data);
        send.call(connection, data);
      },
      ping(data: Buffer) {
        traceFrame('sent', 'ping');
        ping.call(connection, data);
      },
      close(code: number) {
        traceFrame('sent', `close ${code}`);
        close.call(connection, code);
      },
    });
  };
}
