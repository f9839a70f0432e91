// A server that can behave in every way that a target might: correctly, silently, by resetting, by sending garbage, or by
// stopping halfway. It counts its open connections, so that a test can check whether a client leaked any. It also echoes
// datagrams on the same port, which calls use for media.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';

export const SERVER_MODES = ['well', 'silent', 'resetting', 'garbage', 'half'] as const;
export type ServerMode = (typeof SERVER_MODES)[number];

/** Returns a UDP socket on the server's port. A port that is free for TCP may be in use for UDP; then another is tried. */
async function listenOnTcpAndUdp(server: ReturnType<typeof createServer>): Promise<ReturnType<typeof createSocket>> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const datagrams = createSocket('udp4');
  try {
    await once(datagrams.bind((server.address() as AddressInfo).port, '127.0.0.1'), 'listening');
    return datagrams;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    datagrams.close();
    await once(server.close(), 'close');
    return listenOnTcpAndUdp(server);
  }
}

function misbehave(mode: Exclude<ServerMode, 'well'>, socket: Socket): void {
  if (mode === 'resetting') socket.resetAndDestroy();
  else if (mode === 'garbage') socket.end(Buffer.from([0, 255, 10, 13, 10, 200, 201, 13, 10, 13, 10]));
  else if (mode === 'half') socket.end('HTTP/1.1 200 OK\r\ncontent-length: 1000\r\n\r\nhalf');
}

/** `serve` handles the connections of a healthy target. */
export async function openMisbehavingServer(serve: (socket: Socket) => void) {
  const sockets = new Set<Socket>();
  let accepted = 0;
  const server = createServer((socket) => {
    accepted++;
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => {});
    const { mode } = self;
    if (mode === 'well') serve(socket);
    else if (mode !== 'silent') socket.once('data', () => misbehave(mode, socket));
  });
  const datagrams = await listenOnTcpAndUdp(server);
  datagrams.on('message', (bytes, from) => {
    accepted++;
    if (self.mode === 'well') datagrams.send(bytes, from.port, from.address);
    if (self.mode === 'garbage') datagrams.send(Buffer.from([0x80, 0, 255]), from.port, from.address);
  });
  const self = {
    port: (server.address() as AddressInfo).port,
    mode: 'well' as ServerMode,
    /** The number of connections and datagrams accepted since the start, and of connections that are open now. */
    accepted: () => accepted,
    open: () => sockets.size,
    /** Stops responding, also on the connections that are open. */
    freeze(): void {
      self.mode = 'silent';
      for (const socket of sockets) socket.cork();
    },
    async close(): Promise<void> {
      if (!server.listening) return;
      for (const socket of sockets) socket.destroy();
      datagrams.close();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return self;
}

export type MisbehavingServer = Awaited<ReturnType<typeof openMisbehavingServer>>;
