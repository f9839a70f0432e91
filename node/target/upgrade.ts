// Handles WebSocket upgrades (RFC 6455, section 4.2). ws://HOST/rooms/MEETING?token=TOKEN joins a room, or is rejected
// with 404 (unknown meeting), 401 (missing or wrong token) or 400 (invalid handshake). ws://HOST/ is an open echo
// service, ws://HOST/webcasts/ID is for viewers (webcast/), ws://HOST/sfu/ROOM is for WebRTC (webrtc/), ws://HOST/sip for SIP (sip/),
// ws://HOST/socket.io/ is a card board (board.ts), and ws://HOST/sockjs/ has channels (sockjs/). An upgrade counts as
// load like any request, so it passes the same gate and gets the same injected faults.

import { type IncomingMessage, type Server, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { decodeOrKeep } from '../base/percent-decode.ts';
import { Board } from './board.ts';
import { endRequest } from './counters.ts';
import type { GateDecision } from './gate.ts';
import { findMeeting, participantOfToken } from './meetings.ts';
import { joinRoom } from './rooms.ts';
import type { TargetService } from './service.ts';
import { joinOverWebSocket } from './sockjs/channels.ts';
import { decideRequest, GARBAGE, GATE_REJECTIONS } from './traffic.ts';
import { webrtcOf } from './webrtc/routes.ts';

const ROOMS = 'GET /rooms/:meetingId';
const WEBCASTS = 'GET /webcasts/:webcastId';
const BOARD = 'GET /socket.io/';
const SIP = 'GET /sip';
const SFU = 'GET /sfu/:room';
const SOCKJS = 'GET /sockjs/:channel/:server/:session/websocket';
const SOCKJS_PATH = /^\/sockjs\/([^/?]+)\/[^/?]+\/[^/?]+\/websocket(\?|$)/;

function routeOf({ url = '' }: IncomingMessage): string {
  if (url.startsWith('/webcasts/')) return WEBCASTS;
  if (/^\/sip(\?|$)/.test(url)) return SIP;
  if (url.startsWith('/sfu/')) return SFU;
  if (url.startsWith('/socket.io/')) return BOARD;
  return SOCKJS_PATH.test(url) ? SOCKJS : ROOMS;
}

/** A longer frame closes the connection immediately (close code 1009). Up to this size, a message over the limit gets an error reply. */
const FRAME_BYTES_MAX = 2 * 1_048_576;

interface PendingUpgrade {
  service: TargetService;
  board: Board;
  request: IncomingMessage;
  socket: Duplex;
  head: Buffer;
}

function respond(pending: PendingUpgrade, status: number, body: string, retryAfterSeconds?: number): void {
  const lines = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    'connection: close',
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    ...(retryAfterSeconds === undefined ? [] : [`retry-after: ${retryAfterSeconds}`]),
  ];
  endRequest(pending.service.counters, routeOf(pending.request), String(status));
  pending.socket.once('finish', () => pending.socket.destroy());
  pending.socket.end(`${lines.join('\r\n')}\r\n\r\n${body}`);
}

type Admission = { meetingId: string; participantId: string } | { status: number; error: string; message: string };

/** Returns the participant that the URL and token identify, or the reason for rejection. */
function admissionOf(service: TargetService, address: string): Admission {
  const url = URL.parse(address, 'http://target');
  const meetingId = /^\/rooms\/([^/]+)$/.exec(url?.pathname ?? '')?.[1];
  if (url === null || meetingId === undefined) return { status: 404, error: 'not_found', message: 'rooms are at /rooms/MEETING' };
  const found = findMeeting(service.meetings, meetingId);
  if (!found.ok) return { status: 404, error: found.error, message: `there is no meeting ${meetingId}` };
  const participant = participantOfToken(found.value, url.searchParams.get('token'));
  if (participant !== undefined) return { meetingId, participantId: participant.id };
  return { status: 401, error: 'wrong_token', message: 'token is missing or does not belong to this meeting' };
}

/** Completes the handshake and counts it. */
function accept(sockets: WebSocketServer, pending: PendingUpgrade, route: string, serve: (webSocket: WebSocket) => void): void {
  sockets.handleUpgrade(pending.request, pending.socket, pending.head, (webSocket) => {
    endRequest(pending.service.counters, route, '101');
    serve(webSocket.on('error', noop));
  });
}

/** A client that reads too slowly is dropped, as in a room. */
function echo({ options }: TargetService, webSocket: WebSocket): void {
  webSocket.on('message', (data, isBinary) => {
    if (webSocket.bufferedAmount > options.bufferedBytesMax) webSocket.terminate();
    else webSocket.send(data, { binary: isBinary });
  });
}

/** Viewers are numerous and mostly receive, so their sockets bypass the `ws` package. */
function upgradeViewer(pending: PendingUpgrade): void {
  const { service, request, socket, head } = pending;
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://target');
  const status = service.webcasts?.enter(
    // The API decodes IDs, so socket URLs must be decoded too.
    decodeOrKeep(pathname.slice('/webcasts/'.length)),
    searchParams.get('token'),
    request,
    socket as Socket,
    head,
  );
  if (status === 101) endRequest(service.counters, WEBCASTS, '101');
  else if (status === 401) respond(pending, 401, JSON.stringify({ error: 'wrong_token', message: 'token is missing or invalid' }));
  else respond(pending, 400, JSON.stringify({ error: 'bad_request', message: 'not a valid WebSocket handshake' }));
}

async function upgradeSfu(sockets: WebSocketServer, pending: PendingUpgrade): Promise<void> {
  const { service, request, socket } = pending;
  const webrtc = await webrtcOf(service);
  const address = request.socket.remoteAddress;
  if (webrtc === null || address === undefined || !socket.readable || !socket.writable) {
    socket.destroy();
    return endRequest(service.counters, SFU, 'aborted');
  }
  accept(sockets, pending, SFU, (webSocket) => webrtc.join(webSocket, address, new URL(request.url ?? '/', 'http://target')));
}

function upgrade(sockets: WebSocketServer, pending: PendingUpgrade): void {
  const { service, board, request, socket } = pending;
  const { url = '' } = request;
  const route = routeOf(request);
  if (route === SFU) return void upgradeSfu(sockets, pending);
  if (socket.destroyed) return endRequest(service.counters, route, 'aborted');
  if (route === WEBCASTS) return upgradeViewer(pending);
  if (/^\/(\?|$)/.test(url)) return accept(sockets, pending, 'GET /', (webSocket) => echo(service, webSocket));
  if (route === BOARD) return accept(sockets, pending, BOARD, (webSocket) => board.enter(webSocket));
  const channel = SOCKJS_PATH.exec(url)?.[1];
  if (channel !== undefined)
    return accept(sockets, pending, SOCKJS, (webSocket) => joinOverWebSocket(service, decodeOrKeep(channel), webSocket));
  const { acceptSipSocket } = service;
  if (route === SIP && acceptSipSocket !== null)
    return accept(sockets, pending, SIP, (webSocket) => acceptSipSocket(webSocket, request.socket));
  const admission = admissionOf(service, url);
  if ('status' in admission) respond(pending, admission.status, JSON.stringify({ error: admission.error, message: admission.message }));
  else accept(sockets, pending, ROOMS, (webSocket) => joinRoom(service, admission.meetingId, admission.participantId, webSocket));
}

function applyDecision(sockets: WebSocketServer, pending: PendingUpgrade, { disposition, retryAfterSeconds }: GateDecision): void {
  const { service, request, socket } = pending;
  switch (disposition) {
    case 'serve':
      upgrade(sockets, pending);
      break;
    case 'error':
    case 'store_gone':
    case 'over_capacity': {
      const rejection = GATE_REJECTIONS[disposition];
      respond(pending, rejection.status, JSON.stringify(rejection.body), retryAfterSeconds);
      break;
    }
    case 'garbage':
      respond(pending, 200, GARBAGE);
      break;
    case 'reset':
      endRequest(service.counters, routeOf(request), 'reset');
      (socket as Socket).resetAndDestroy();
      break;
    case 'hang':
      socket.once('close', () => endRequest(service.counters, routeOf(request), 'hung'));
      // HTTP sockets are half-open and paused. Without reading, the client's disconnect would never be detected.
      socket.once('end', () => socket.destroy());
      socket.resume();
      break;
  }
}

export interface UpgradeHandler {
  /** Returns the number of upgraded and pending sockets. */
  openSockets(): number;
  goAway(code: number, reason: string): void;
  terminate(): void;
}

/** A client can reset before a handler takes over. The `close` event that follows is sufficient. */
const noop = (): void => {};

/** A separate function, so that the listener retains only the socket and not its request. */
function track(openSockets: Set<Duplex>, socket: Duplex): void {
  openSockets.add(socket);
  socket.once('close', () => openSockets.delete(socket));
  socket.on('error', noop);
}

/** Attaches the WebSocket upgrade handler to the HTTP server. */
export function attachUpgradeHandler(service: TargetService, server: Server): UpgradeHandler {
  const sockets = new WebSocketServer({ noServer: true, perMessageDeflate: false, maxPayload: FRAME_BYTES_MAX });
  const openSockets = new Set<Duplex>();
  const board = new Board(service);
  sockets.on('wsClientError', (_error, socket, request) => {
    const body = JSON.stringify({ error: 'bad_request', message: 'not a valid WebSocket handshake' });
    respond({ service, board, request, socket, head: Buffer.alloc(0) }, 400, body);
  });
  server.on('upgrade', (request, socket, head) => {
    track(openSockets, socket);
    const decision = decideRequest(service);
    const pending: PendingUpgrade = { service, board, request, socket, head };
    service.clock.after(decision.delayMs, () => applyDecision(sockets, pending, decision));
  });
  return {
    openSockets: () => openSockets.size,
    goAway(code, reason) {
      for (const socket of sockets.clients) socket.close(code, reason);
    },
    terminate() {
      for (const socket of openSockets) socket.destroy();
    },
  };
}
