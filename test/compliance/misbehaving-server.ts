// The misbehaving server of the compliance suite, with the protocols of the built-in types: HTTP, WebSocket, SIP, H.323,
// WHEP or echo, chosen by the client's first bytes.

import { createServer as createHttpServer } from 'node:http';
import type { Socket } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { WebSocketServer } from 'ws';
import { type MisbehavingServer, openMisbehavingServer } from '../../node/library/compliance/misbehaving-server.ts';
import { WebSocketCallee } from '../support/sip/websocket-callee.ts';
import { openServerPeers, type ServerPeers } from '../support/webrtc/webrtc-server.ts';
import { answerH323, isH323 } from './misbehaving-h323.ts';
import { sipResponses } from './misbehaving-sip.ts';

export { type MisbehavingServer, SERVER_MODES, type ServerMode } from '../../node/library/compliance/misbehaving-server.ts';

const PLAYLIST = '#EXTM3U\n#EXT-X-TARGETDURATION:60\n#EXTINF:60,\nsegment.ts\n#EXT-X-ENDLIST\n';
/** One MPEG-TS null packet. */
const SEGMENT = Buffer.concat([Buffer.from([0x47, 0x1f, 0xff, 0x10]), Buffer.alloc(184, 0xff)]);

export async function startMisbehavingServer(): Promise<MisbehavingServer> {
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
  rooms.on('connection', (socket) => {
    if (socket.protocol !== 'sip') return socket.on('message', (data) => socket.send(String(data)));
    peers ??= openServerPeers();
    return new WebSocketCallee(socket, peers);
  });
  const answer = (socket: Socket, data: Buffer): void => {
    if (isH323(data)) void answerH323(socket, data, self.port);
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
  const self = await openMisbehavingServer((socket) => socket.once('data', (data: Buffer) => answer(socket, data)));
  const { close } = self;
  return Object.assign(self, {
    close() {
      peers?.close();
      rooms.close();
      http.close();
      return close();
    },
  });
}
