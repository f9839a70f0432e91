// Handles WebSocket upgrades (RFC 6455, section 4.2). ws://HOST/rooms/MEETING?token=TOKEN joins a room, or is rejected
// with 404 (unknown meeting), 401 (missing or wrong token) or 400 (invalid handshake). ws://HOST/ is an open echo
// service, ws://HOST/webcasts/ID is for viewers (webcast/), ws://HOST/sfu/ROOM is for WebRTC (webrtc/), ws://HOST/sip for SIP (sip/),
// ws://HOST/socket.io/ is a card board (board.ts), and ws://HOST/sockjs/ has channels (sockjs/). An upgrade counts as
// load like any request, so it passes the same gate and gets the same injected faults.

import { type IncomingMessage, type Server, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import { decodeOrKeep } from '../base/percent-decode.ts';
import { Board } from './board.ts';
import { endRequest } from './counters.ts';
import type { GateDecision } from './gate.ts';
import { participantOfToken } from './meetings.ts';
import { joinRoom, sendOrDrop } from './rooms.ts';
import type { TargetService } from './service.ts';
import { joinOverWebSocket } from './sockjs/channels.ts';
import { decideRequest, errorBody, GATE_RESPONSES } from './traffic.ts';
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

const BAD_HANDSHAKE = errorBody('bad_request', 'not a valid WebSocket handshake');

/** A client can reset before a handler takes over. The `close` event that follows is sufficient. */
const noop = (): void => {};

/** A separate function, so that the listener retains only the socket and not its request. */
function track(openSockets: Set<Socket>, socket: Socket): void {
  openSockets.add(socket);
  socket.once('close', () => openSockets.delete(socket));
  socket.on('error', noop);
}

function echo(service: TargetService, webSocket: WebSocket): void {
  webSocket.on('message', (data, isBinary) => sendOrDrop(service, webSocket, data, isBinary));
}

export class UpgradeHandler {
  /** The upgraded and the pending sockets. */
  readonly openSockets = new Set<Socket>();
  readonly #service: TargetService;
  readonly #board: Board;
  readonly #webSockets = new WebSocketServer({ noServer: true, perMessageDeflate: false, maxPayload: FRAME_BYTES_MAX });

  constructor(service: TargetService, server: Server) {
    this.#service = service;
    this.#board = new Board(service);
    this.#webSockets.on('wsClientError', (_error, _socket, request) => this.#respond(request, 400, BAD_HANDSHAKE));
    server.on('upgrade', (request, _socket, head) => {
      track(this.openSockets, request.socket);
      const decision = decideRequest(service);
      service.clock.after(decision.delayMs, () => this.#apply(decision, request, head));
    });
  }

  goAway(code: number, reason: string): void {
    for (const webSocket of this.#webSockets.clients) webSocket.close(code, reason);
  }

  #apply({ disposition, retryAfterSeconds }: GateDecision, request: IncomingMessage, head: Buffer): void {
    const { socket } = request;
    if (disposition === 'serve') this.#upgrade(request, head);
    else if (disposition === 'reset') {
      this.#count(request, 'reset');
      socket.resetAndDestroy();
    } else if (disposition === 'hang') {
      socket.once('close', () => this.#count(request, 'hung'));
      // HTTP sockets are half-open and paused. Without reading, the client's disconnect would never be detected.
      socket.once('end', () => socket.destroy());
      socket.resume();
    } else {
      const { status, isTransient, body } = GATE_RESPONSES[disposition];
      this.#respond(request, status, body, isTransient ? [`retry-after: ${retryAfterSeconds}`] : []);
    }
  }

  #upgrade(request: IncomingMessage, head: Buffer): void {
    const service = this.#service;
    const { url = '', socket } = request;
    const route = routeOf(request);
    const { acceptSipSocket } = service;
    if (route === SFU) return void this.#upgradeSfu(request, head);
    if (socket.destroyed) return this.#count(request, 'aborted');
    if (route === WEBCASTS) return this.#upgradeViewer(request, head);
    if (/^\/(\?|$)/.test(url)) return this.#accept(request, head, (webSocket) => echo(service, webSocket), 'GET /');
    if (route === BOARD) return this.#accept(request, head, (webSocket) => this.#board.enter(webSocket));
    const channel = SOCKJS_PATH.exec(url)?.[1];
    if (channel !== undefined)
      return this.#accept(request, head, (webSocket) => joinOverWebSocket(service, decodeOrKeep(channel), webSocket));
    if (route === SIP && acceptSipSocket !== null) return this.#accept(request, head, (webSocket) => acceptSipSocket(webSocket, socket));
    this.#upgradeMember(request, head);
  }

  /** Admits the participant that the URL and its token identify. */
  #upgradeMember(request: IncomingMessage, head: Buffer): void {
    const url = URL.parse(request.url ?? '', 'http://target');
    const meetingId = /^\/rooms\/([^/]+)$/.exec(url?.pathname ?? '')?.[1];
    if (url === null || meetingId === undefined) return this.#respond(request, 404, errorBody('not_found', 'rooms are at /rooms/MEETING'));
    const meeting = this.#service.meetings.byId.get(meetingId);
    if (meeting === undefined) return this.#respond(request, 404, errorBody('unknown_meeting', `there is no meeting ${meetingId}`));
    const participant = participantOfToken(meeting, url.searchParams.get('token'));
    if (participant === undefined)
      this.#respond(request, 401, errorBody('wrong_token', 'token is missing or does not belong to this meeting'));
    else this.#accept(request, head, (webSocket) => joinRoom(this.#service, meetingId, participant.id, webSocket));
  }

  /** Viewers are numerous and mostly receive, so their sockets bypass the `ws` package. */
  #upgradeViewer(request: IncomingMessage, head: Buffer): void {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://target');
    // The API decodes IDs, so socket URLs must be decoded too.
    const id = decodeOrKeep(pathname.slice('/webcasts/'.length));
    const status = this.#service.webcasts?.enter(id, searchParams.get('token'), request, head);
    if (status === 101) this.#count(request, '101');
    else if (status === 401) this.#respond(request, 401, errorBody('wrong_token', 'token is missing or invalid'));
    else this.#respond(request, 400, BAD_HANDSHAKE);
  }

  async #upgradeSfu(request: IncomingMessage, head: Buffer): Promise<void> {
    const { socket } = request;
    const webrtc = await webrtcOf(this.#service);
    const address = socket.remoteAddress;
    if (webrtc === null || address === undefined || !socket.readable || !socket.writable) {
      socket.destroy();
      return this.#count(request, 'aborted');
    }
    this.#accept(request, head, (webSocket) => webrtc.join(webSocket, address, new URL(request.url ?? '/', 'http://target')));
  }

  /** Completes the handshake and counts it. */
  #accept(request: IncomingMessage, head: Buffer, serve: (webSocket: WebSocket) => void, route = routeOf(request)): void {
    this.#webSockets.handleUpgrade(request, request.socket, head, (webSocket) => {
      endRequest(this.#service.counters, route, '101');
      serve(webSocket.on('error', noop));
    });
  }

  #respond(request: IncomingMessage, status: number, body: string, headers: readonly string[] = []): void {
    const { socket } = request;
    const fixed = ['connection: close', 'content-type: application/json', `content-length: ${Buffer.byteLength(body)}`];
    this.#count(request, String(status));
    socket.once('finish', () => socket.destroy());
    socket.end([`HTTP/1.1 ${status} ${STATUS_CODES[status]}`, ...fixed, ...headers, '', body].join('\r\n'));
  }

  #count(request: IncomingMessage, outcome: string): void {
    endRequest(this.#service.counters, routeOf(request), outcome);
  }
}
