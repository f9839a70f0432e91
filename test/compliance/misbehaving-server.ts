// A server that can behave in every way that a target might: correctly (HTTP, WebSocket, SIP, H.323, WHEP or echo,
// chosen by the client's first bytes), silently, by resetting, by sending garbage, or by stopping halfway. It counts
// its open connections, so that a test can check whether a client leaked any. It also echoes datagrams on the same
// port, which its calls use for media.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { WebSocketServer } from 'ws';
import { openServerPeers, type ServerPeers } from '../support/webrtc/webrtc-server.ts';
import { answerH323, isH323 } from './misbehaving-h323.ts';
import { sipResponses } from './misbehaving-sip.ts';

export const SERVER_MODES = ['well', 'silent', 'resetting', 'garbage', 'half'] as const;
export type ServerMode = (typeof SERVER_MODES)[number];

export interface MisbehavingServer {
  readonly port: number;
  mode: ServerMode;
  /** The number of connections and datagrams accepted since the start, and of connections that are open now. */
  readonly accepted: () => number;
  readonly open: () => number;
  readonly close: () => Promise<void>;
}

const PLAYLIST = '#EXTM3U\n#EXT-X-TARGETDURATION:60\n#EXTINF:60,\nsegment.ts\n#EXT-X-ENDLIST\n';
/** One MPEG-TS null packet. */
const SEGMENT = Buffer.concat([Buffer.from([0x47, 0x1f, 0xff, 0x10]), Buffer.alloc(184, 0xff)]);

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

export async function startMisbehavingServer(): Promise<MisbehavingServer> {
  const sockets = new Set<Socket>();
  let accepted = 0;
  let peers: ServerPeers | undefined;
  const http = createHttpServer(async (request, response) => {
    if (request.url === '/whep') {
      peers ??= openServerPeers();
      const sdp = await peers.open().answer(await readText(request).catch(() => ''));
      return void response.writeHead(201, { location: '/session' }).end(sdp);
    }
    request.resume();
    if (request.url?.endsWith('.ts')) return void response.end(SEGMENT);
    const isStream = request.url?.endsWith('.m3u8') === true;
    const type = isStream ? 'application/vnd.apple.mpegurl' : 'application/json';
    request.on('end', () => response.writeHead(200, { 'content-type': type }).end(isStream ? PLAYLIST : '{"ok":true}'));
  });
  const rooms = new WebSocketServer({ server: http });
  rooms.on('connection', (socket) => socket.on('message', (data) => socket.send(String(data))));
  const server = createServer((socket) => {
    accepted++;
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => {});
    if (self.mode !== 'silent') socket.once('data', (data) => answer(self.mode, socket, data));
  });
  const answer = (mode: ServerMode, socket: Socket, data: Buffer): void => {
    if (mode === 'resetting') socket.resetAndDestroy();
    else if (mode === 'garbage') socket.end(Buffer.from([0, 255, 10, 13, 10, 200, 201, 13, 10, 13, 10]));
    else if (mode === 'half') socket.end('HTTP/1.1 200 OK\r\ncontent-length: 1000\r\n\r\nhalf');
    else if (isH323(data)) void answerH323(socket, data, self.port);
    else if (/^[A-Z]+ \S+ HTTP\//.test(data.toString('latin1'))) {
      http.emit('connection', socket);
      socket.unshift(data);
    } else if (/^[A-Z]+ \S+ SIP\//.test(data.toString('latin1'))) {
      const answerSip = (text: Buffer): unknown => socket.write(sipResponses(text.toString('latin1'), self.port));
      answerSip(data);
      socket.on('data', answerSip);
    } else {
      socket.write(data);
      socket.pipe(socket);
    }
  };
  const datagrams = await listenOnTcpAndUdp(server);
  datagrams.on('message', (bytes, from) => {
    accepted++;
    if (self.mode === 'well') datagrams.send(bytes, from.port, from.address);
    if (self.mode === 'garbage') datagrams.send(Buffer.from([0x80, 0, 255]), from.port, from.address);
  });
  const self: MisbehavingServer = {
    port: (server.address() as AddressInfo).port,
    mode: 'well',
    accepted: () => accepted,
    open: () => sockets.size,
    async close() {
      for (const socket of sockets) socket.destroy();
      peers?.close();
      datagrams.close();
      rooms.close();
      http.close();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return self;
}
