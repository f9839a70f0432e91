// Degraded targets for the types that use HTTP: one server with an API, a WebSocket echo and a live HLS stream.
// The query parameter `user` identifies the endpoint.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import { type Degradation, type DegradationSubject, type Failure, halfSpeed, NO_IDLE_TIMEOUT } from './subject.ts';
import { wallNowMsOf } from './turn-clock.ts';

const USER = '?user=${endpoint.index}';
const SERVICE_MS = 50;
const SEGMENTS_LISTED = 6;
/** MPEG-TS null packets. */
const SEGMENT = Buffer.concat(Array(50).fill(Buffer.concat([Buffer.from([0x47, 0x1f, 0xff, 0x10]), Buffer.alloc(184, 0xff)])));

function serveApi({ clock }: Degradation, path: string, failure: Failure | null, response: ServerResponse): unknown {
  const body = '{"ok":true}';
  response.setHeader('content-type', 'application/json');
  switch (failure) {
    case 'one direction':
    case 'one endpoint in five':
      return null;
    case 'frozen':
      return response.writeHead(200, { 'content-length': 1000 }).write(body.slice(0, 4));
    case 'ends early':
      return response.writeHead(200, { 'content-length': 1000 }).write(body.slice(0, 4), () => response.destroy());
    case 'plausible but wrong':
      return response.end('{"ok":false}');
    case 'one stream of several':
      return path.endsWith('/second') ? response.writeHead(500).end() : response.end(body);
    default:
      return clock.after(failure === 'half speed' ? 2 * SERVICE_MS : SERVICE_MS, () => response.end(body));
  }
}

/** A live stream of one-second segments with a separate audio rendition. */
function createLiveStream({ clock, sinceOnsetMs }: Degradation) {
  let originMs: number | undefined;
  return (path: string, query: string, failure: Failure | null, response: ServerResponse): unknown => {
    // The latency depends on where in a segment the viewers join, so that must not differ between the compared runs.
    originMs ??= wallNowMsOf(clock) - 60_000;
    if (failure === 'one endpoint in five') return response.writeHead(403).end();
    if (path.endsWith('.ts')) {
      if (failure === 'one stream of several' && path.includes('audio')) return response.writeHead(404).end();
      return response.end(failure === 'plausible but wrong' ? '{"error":"expired"}' : SEGMENT);
    }
    if (path.endsWith('main.m3u8'))
      return response.end(
        `#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="a",DEFAULT=YES,URI="audio.m3u8${query}"\n` +
          `#EXT-X-STREAM-INF:BANDWIDTH=150000,AUDIO="a"\nvideo.m3u8${query}\n`,
      );
    const lagRatio = failure === 'frozen' || failure === 'ends early' ? 1 : failure === 'half speed' ? 0.5 : 0;
    const first = Math.floor((wallNowMsOf(clock) - sinceOnsetMs() * lagRatio - originMs) / 1000) - SEGMENTS_LISTED;
    const segments = Array.from(
      { length: SEGMENTS_LISTED },
      (_, at) => `#EXTINF:1,\n${path.replace('.m3u8', '')}-${first + at}.ts${query}`,
    );
    const date = `#EXT-X-PROGRAM-DATE-TIME:${new Date(originMs + first * 1000).toISOString()}`;
    const end = failure === 'ends early' ? ['#EXT-X-ENDLIST'] : [];
    return response.end(['#EXTM3U', '#EXT-X-TARGETDURATION:1', `#EXT-X-MEDIA-SEQUENCE:${first}`, date, ...segments, ...end, ''].join('\n'));
  };
}

function serveSocket(socket: WebSocket, failureNow: () => Failure | null, slowly: (action: () => void) => void): void {
  const isSilent = () => failureNow() === 'frozen' || failureNow() === 'one endpoint in five';
  socket.on('error', () => {});
  socket.on('ping', (data) => isSilent() || failureNow() === 'one stream of several' || socket.pong(data));
  socket.on('message', (data) => {
    const failure = failureNow();
    if (failure === 'outage to the end') socket.terminate();
    else if (failure === 'ends early') socket.close(1000);
    else if (failure === 'plausible but wrong') socket.send('{"id":"stale","at":0}');
    else if (failure === 'half speed') slowly(() => socket.send(String(data)));
    else if (failure !== 'one direction' && !isSilent()) socket.send(String(data));
  });
}

/** Returns HOST:PORT. With `socketFailures`, the WebSocket has only those failures. */
async function startWebServer(degradation: Degradation, socketFailures?: readonly Failure[]): Promise<string> {
  const urlOf = (request: IncomingMessage) => new URL(request.url ?? '', 'http://server');
  const failureOf = (request: IncomingMessage) => degradation.of(Number(urlOf(request).searchParams.get('user')));
  const serveStream = createLiveStream(degradation);
  const server = createServer(NO_IDLE_TIMEOUT, (request, response) => {
    const { pathname, search } = urlOf(request);
    const failure = failureOf(request);
    if (failure === 'outage to the end') request.socket.resetAndDestroy();
    else if (pathname.startsWith('/live/')) serveStream(pathname, search, failure, response);
    else serveApi(degradation, pathname, failure, response);
  });
  const sockets = new WebSocketServer({ server, autoPong: false });
  const slowly = halfSpeed(degradation);
  sockets.on('connection', (socket, request) => {
    const failureNow = () => (socketFailures ?? [failureOf(request)]).find((failure) => failure === failureOf(request)) ?? null;
    serveSocket(socket, failureNow, slowly);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  degradation.onEnd(() => {
    for (const socket of sockets.clients) socket.terminate();
    server.close().closeAllConnections();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const streamAt = (address: string) => ({ url: `http://${address}/live/main.m3u8${USER}` });
const socketAt = (address: string) => ({
  url: `ws://${address}/${USER}`,
  send: { rate: 5, json: { id: '${message.id}' } },
  roundTrip: { when: { json: '$.id' }, id: '$.id' },
  ping: '1s',
});

export const webSubjects: Readonly<Record<string, DegradationSubject>> = {
  http: {
    async start(degradation) {
      const address = await startWebServer(degradation);
      const requests = ['first', 'second'].map((name) => ({ name, url: `/${name}${USER}`, checks: [{ json: '$.ok', equals: true }] }));
      return { users: { behavior: { baseUrl: `http://${address}`, think: '200ms', onFailure: 'continue', requests } } };
    },
    tolerable: ['half speed'],
  },
  script: {
    start: async (degradation) => ({
      users: { behavior: { file: './journey.js', baseUrl: `http://${await startWebServer(degradation)}` } },
    }),
    tolerable: ['half speed'],
  },
  websocket: {
    start: async (degradation) => ({ users: { behavior: socketAt(await startWebServer(degradation)) } }),
    tolerable: ['half speed'],
  },
  hls: {
    start: async (degradation) => ({ viewers: { behavior: streamAt(await startWebServer(degradation)) } }),
    impossible: { 'one direction': 'a player sends nothing but requests' },
    tolerable: ['half speed'],
  },
  viewer: {
    async start(degradation) {
      const address = await startWebServer(degradation, ['one direction']);
      return { viewers: { behavior: { stream: streamAt(address), socket: socketAt(address) } } };
    },
    tolerable: ['half speed'],
  },
};
