// An HTTP server with the real SockJS server at /sockjs and the real Socket.IO server at /socket.io/. Both echo messages
// by default, and keep their own counts, with which tests and benchmarks compare those of the endpoints.

import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo, Socket } from 'node:net';
import { dirname } from 'node:path';
import { type ServerOptions, Server as SocketIoServer } from 'socket.io';
import type * as SockJs from 'sockjs';

export interface MessageClient {
  /** The query of the request that opened the session. */
  readonly query: URLSearchParams;
  /** With Socket.IO, a message is the JSON of an event's name and arguments. */
  readonly send: (message: string) => void;
  readonly close: () => void;
}

export interface MessageServerOptions {
  readonly onMessage?: (client: MessageClient, message: string) => void;
  /** Handles the requests that belong to neither service. */
  readonly onRequest?: RequestListener;
  readonly sockJs?: SockJs.ServerOptions;
  readonly socketIo?: Partial<ServerOptions>;
}

export interface MessageCounts {
  sessions: number;
  received: number;
  sent: number;
}

export interface MessageServer {
  readonly http: Server;
  readonly io: SocketIoServer;
  /** By the query parameter `label`. For Socket.IO, every Engine.IO packet is a message, as it is for the endpoints. */
  readonly countsOf: (label: string) => MessageCounts;
  readonly close: () => void;
}

/** The ways in which a session can be carried, as options of an endpoint. */
export const TRANSPORT_CASES = {
  'sockjs-websocket': { protocol: 'sockjs', transports: ['websocket'], transportTimeout: '10s' },
  'sockjs-streaming': { protocol: 'sockjs', transports: ['xhr-streaming'], transportTimeout: '10s' },
  'sockjs-polling': { protocol: 'sockjs', transports: ['xhr-polling'], transportTimeout: '10s' },
  'socketio-polling': { protocol: 'socket.io', transports: ['polling'] },
  'socketio-upgrade': { protocol: 'socket.io', transports: ['polling', 'websocket'] },
} as const;
export type TransportCase = keyof typeof TRANSPORT_CASES;
export const TRANSPORT_CASE_NAMES = Object.keys(TRANSPORT_CASES) as TransportCase[];

/** Returns the behavior of a `websocket` endpoint that measures the echoes of its messages. */
export const echoBehavior = (name: TransportCase, port: number, rate: number) => ({
  ...TRANSPORT_CASES[name],
  url: `http://127.0.0.1:${port}/${TRANSPORT_CASES[name].protocol}/?label=${name}&user=\${endpoint.index}`,
  send: { rate, json: ['echo', { id: '${message.id}', text: 'é "\n\u2028' }] },
  roundTrip: { when: { json: '$[1].id' }, id: '$[1].id' },
});

/** The package keeps its sessions in a variable of a module, which two servers must not share. */
function loadOwnSockJs(): typeof SockJs {
  const require = createRequire(import.meta.url);
  const folder = dirname(require.resolve('sockjs'));
  for (const path of Object.keys(require.cache)) if (path.startsWith(`${folder}/`)) delete require.cache[path];
  return require('sockjs');
}

const queryOf = (url = ''): URLSearchParams => new URL(url, 'http://server').searchParams;

/** The server does not listen yet. */
export function createMessageServer(options: MessageServerOptions = {}): MessageServer {
  const { onMessage = (client, message) => client.send(message), onRequest = (_, response) => response.writeHead(404).end() } = options;
  const http = createServer({ keepAliveTimeout: 60_000 }, onRequest);
  const sockets = new Set<Socket>();
  http.on('connection', (socket) => sockets.add(socket.once('close', () => sockets.delete(socket))));
  const countsByLabel = new Map<string, MessageCounts>();
  const countsOf = (label: string): MessageCounts => {
    const counts = countsByLabel.get(label) ?? { sessions: 0, received: 0, sent: 0 };
    countsByLabel.set(label, counts);
    return counts;
  };

  const io = new SocketIoServer(http, options.socketIo);
  io.engine.on('connection', (session) => {
    const counts = countsOf(queryOf(session.request.url).get('label') ?? '');
    counts.sessions++;
    // The open packet precedes this event.
    counts.sent++;
    session.on('packet', () => counts.received++).on('packetCreate', () => counts.sent++);
  });
  io.on('connection', (socket) => {
    const send = (message: string): unknown => socket.emit(...(JSON.parse(message) as [string]));
    const client = { query: queryOf(socket.request.url), send, close: () => socket.disconnect(true) };
    socket.onAny((...event) => onMessage(client, JSON.stringify(event)));
  });

  const sockJs = loadOwnSockJs().createServer({ prefix: '/sockjs', log() {}, ...options.sockJs });
  sockJs.on('connection', (session) => {
    const query = queryOf(session.url);
    const counts = countsOf(query.get('label') ?? '');
    const send = (message: string): unknown => session.write(message) && counts.sent++;
    const client = { query, send, close: () => session.close() };
    counts.sessions++;
    session.on('data', (message) => {
      counts.received++;
      onMessage(client, message);
    });
  });
  sockJs.installHandlers(http);

  const close = (): void => {
    for (const socket of sockets) socket.destroy();
    io.engine.close();
    http.close();
  };
  return { http, io, countsOf, close };
}

export async function startMessageServer(options?: MessageServerOptions): Promise<MessageServer & { readonly port: number }> {
  const server = createMessageServer(options);
  await once(server.http.listen(0, '127.0.0.1'), 'listening');
  return { ...server, port: (server.http.address() as AddressInfo).port };
}
