// The mock SIP server on one WebSocket, with real WebRTC media.

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import type { PeerConnection } from '../../../node/protocols/webrtc/peer.ts';
import { until } from '../until.ts';
import { startParticipants } from '../webrtc/webrtc-participants.ts';
import { openServerPeers, type ServerPeers } from '../webrtc/webrtc-server.ts';
import { type Interceptors, MockCallee } from './mock-callee.ts';

export class WebSocketCallee extends MockCallee {
  readonly socket: WebSocket;
  readonly peer: PeerConnection;
  protected readonly via = 'SIP/2.0/WS callee.invalid';
  /** It cannot be resolved. */
  protected readonly contact = 'sip:callee.invalid;transport=ws';

  constructor(socket: WebSocket, peers: ServerPeers, interceptors: Interceptors<WebSocketCallee> = {}) {
    super();
    this.socket = socket;
    this.peer = peers.open({ isCall: true, receives: { audio: 1, video: 0 } });
    socket.on('error', () => {}).on('close', () => this.peer.close());
    socket.on('message', (data) => this.receive(String(data), interceptors));
  }

  get mediaPackets(): number {
    return this.peer.totals().packetsReceived;
  }

  protected answer(offer: string): Promise<string | null> {
    return this.peer.answer(offer);
  }

  protected transmit(message: string): void {
    this.socket.send(message);
  }
}

/** Serves each connection with a callee of its own, until the test finishes. */
export async function serveWebSocketCallees(interceptors: Interceptors<WebSocketCallee> = {}) {
  const peers = openServerPeers();
  const callees: WebSocketCallee[] = [];
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  server.on('connection', (socket) => callees.push(new WebSocketCallee(socket, peers, interceptors)));
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    peers.close();
  });
  return { callees, port: (server.address() as AddressInfo).port };
}

/** Starts a `webrtc` participant that calls the mock. */
export async function dialMock(sip: object = {}, interceptors: Interceptors<WebSocketCallee> = {}, behavior: object = {}) {
  const { callees, port } = await serveWebSocketCallees(interceptors);
  const caller = await startParticipants({ sip: { url: `ws://127.0.0.1:${port}`, call: 'sip:room@pbx.test', ...sip }, ...behavior });
  await until('the caller has connected', () => callees.length > 0);
  return { caller, callees, callee: callees[0] as WebSocketCallee };
}
