// The application behind the web lab's nginx. It serves requests and WebSocket echoes at /CLIENT/BEHAVIOR, and requests at
// /CLIENT/incident. It appends the client's name to messages.log for every WebSocket message, because nginx does not see those.

import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocketServer } from 'ws';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { failureFor, USER_HEADER } from './incident.ts';
import { type Behavior, PORTS } from './layout.ts';

/** More than half of a hanging request's timeout, so that a rule such as "twice the slowest response" cannot replace the timeout. */
const SLOW_MS = 1_600;
const BODY = JSON.stringify({ padding: 'x'.repeat(1_000) });
/** nginx resets the client's connection, or its HTTP/2 stream, in the location /reset. */
const RESET_RESPONSE = 'HTTP/1.1 200 OK\r\nX-Accel-Redirect: /reset\r\nContent-Length: 0\r\n\r\n';
/** A text frame that announces 100 bytes and has one. */
const TRUNCATED_FRAME = Buffer.from([0x81, 100, 0x7b]);
const ERROR_STATUSES = { unavailable: 503, limiting: 429 };

const requestCounts = new Map<string, number>();
const clientOf = ({ url = '' }: IncomingMessage): string => url.split('/')[1] ?? '';

function behaviorFor(request: IncomingMessage): Behavior {
  const behavior = request.url?.split('/')[2] as Behavior;
  const count = (requestCounts.get(clientOf(request)) ?? 0) + 1;
  requestCounts.set(clientOf(request), count);
  if (count % 3 === 0) return behavior;
  // A server that hangs is usually slow too.
  return behavior === 'hanging' && count % 6 === 1 ? 'slow' : 'healthy';
}

function serve(request: IncomingMessage, respond: (isTruncated: boolean) => void): void {
  const behavior = behaviorFor(request);
  if (behavior === 'resetting') request.socket.end(RESET_RESPONSE);
  else if (behavior === 'slow') setTimeout(respond, SLOW_MS, false);
  else if (behavior !== 'hanging') respond(behavior === 'truncating');
}

function serveIncident(request: IncomingMessage, response: ServerResponse, query: URLSearchParams): void {
  const failure = failureFor(clientOf(request), String(request.headers[USER_HEADER]), query, monotonicNowMs());
  if (failure === 'resetting') request.socket.end(RESET_RESPONSE);
  else if (failure !== 'hanging') response.writeHead(failure === null ? 200 : ERROR_STATUSES[failure]).end(BODY);
}

function onRequest(request: IncomingMessage, response: ServerResponse): void {
  const [path = '', query] = (request.url ?? '').split('?');
  if (path.endsWith('/incident')) return serveIncident(request, response, new URLSearchParams(query));
  serve(request, (isTruncated) => {
    response.writeHead(200, { 'content-type': 'application/json', 'content-length': BODY.length, 'x-truncated': String(isTruncated) });
    if (isTruncated) response.write(BODY.slice(0, 100), () => request.socket.end());
    else response.end(BODY);
  });
}

function onUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
  // Clients that time out reset their connections.
  socket.on('error', () => {});
  serve(request, (isTruncated) => {
    const server = new WebSocketServer({ noServer: true });
    server.on('headers', (headers) => headers.push(`X-Truncated: ${isTruncated}`));
    server.handleUpgrade(request, socket, head, (connection) => {
      if (isTruncated) return void socket.end(TRUNCATED_FRAME);
      connection.send('{"type":"welcome"}');
      connection.on('message', (message) => {
        appendFileSync('messages.log', `${clientOf(request)}\n`);
        connection.send(String(message));
      });
    });
  });
}

export async function startOrigin(): Promise<void> {
  appendFileSync('messages.log', '');
  await once(createServer(onRequest).on('upgrade', onUpgrade).listen(PORTS.origin, '127.0.0.1'), 'listening');
}
