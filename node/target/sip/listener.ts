// The SIP listener: UDP and TCP on one port number (RFC 3261, 18.2.1). It parses bytes into messages; malformed input
// is counted by kind and gets an error response where one is required. It limits the number of connections, their
// unsent data, and how long they may pause within a message. The messages are interpreted in agent.ts.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { tryOr } from '../../base/errors.ts';
import type { NetAddress, UdpSocket } from '../../protocols/media/udp/udp.ts';
import { createSipFramer } from '../../protocols/sip/codec/framing.ts';
import type { SipMessage, SipParseFailure } from '../../protocols/sip/codec/message.ts';
import { parseSip } from '../../protocols/sip/codec/parse.ts';
import { writeResponse } from '../../protocols/sip/codec/write.ts';
import { createLocalHosts, unmapIpv4 } from '../calls/local-host.ts';
import { incrementCount } from '../counters.ts';
import type { CallComponents } from '../dial-in.ts';
import type { TargetService } from '../service.ts';
import type { BridgeFlow } from './flow.ts';

export interface TargetSipListenerInit extends Pick<CallComponents, 'service' | 'network' | 'host'> {
  readonly onMessage: (message: SipMessage, from: BridgeFlow) => void;
}

/** Holds a burst of about 5,000 messages while the process is busy. */
const BUFFER_BYTES = 4_194_304;
const UNSENT_BYTES_MAX = 1_048_576;
/**
 * A connection that is silent this long within a message is closed as half-open. RFC 3261 sets no limit, so its usual
 * timeout of 64 * T1 is used.
 */
const PARTIAL_MESSAGE_TIMEOUT_MS = 32_000;
const PING = Buffer.from('\r\n\r\n');
const PONG = Buffer.from('\r\n');
const BIND_ATTEMPTS = 20;

function rejectMalformed(service: TargetService, failure: SipParseFailure, from: BridgeFlow): void {
  incrementCount(service.counters.sip.malformed, failure.kind);
  const { responseStatus, partial, detail } = failure;
  // An ACK gets no response, and a response to a request without From or Call-ID could not be matched.
  if (responseStatus === null || partial === null || partial.method === 'ACK') return;
  const reason = `${failure.kind} ${detail}`.replace(/[^\x20-\x7e]/g, ' ').slice(0, 80);
  from.send(writeResponse(partial, { status: responseStatus, reason, toTag: 'malformed', receivedHost: from.host, rport: from.port }));
}

function receiveWhole({ service, onMessage }: TargetSipListenerInit, bytes: Uint8Array, from: BridgeFlow): void {
  const parsed = parseSip(bytes);
  if (parsed.ok) onMessage(parsed.message, from);
  else rejectMalformed(service, parsed.failure, from);
}

const connectionFlow = (transport: 'TCP' | 'WS', socket: Socket, send: BridgeFlow['send']): BridgeFlow => ({
  transport,
  host: unmapIpv4(socket.remoteAddress ?? ''),
  port: socket.remotePort ?? 0,
  localHost: unmapIpv4(socket.localAddress ?? ''),
  localPort: socket.localPort ?? 0,
  send,
});

/** Serves one WebSocket (RFC 7118), on which each message is one SIP message. `socket` is its TCP connection. */
export function serveWebSocket(init: TargetSipListenerInit, webSocket: WebSocket, socket: Socket): void {
  const flow = connectionFlow('WS', socket, (bytes) => {
    if (webSocket.bufferedAmount > UNSENT_BYTES_MAX) webSocket.terminate();
    if (webSocket.readyState === webSocket.OPEN) webSocket.send(Buffer.from(bytes).toString());
  });
  webSocket.on('message', (bytes: Buffer) => (bytes.equals(PING) ? flow.send(PONG) : receiveWhole(init, bytes, flow)));
}

/** Serves one TCP connection, with its flow and its framer. */
function serve({ service, onMessage }: TargetSipListenerInit, socket: Socket): void {
  const flow = connectionFlow('TCP', socket, (bytes) => {
    if (socket.writable) socket.write(bytes);
    if (socket.writableLength > UNSENT_BYTES_MAX) socket.destroy();
  });
  if (flow.host === '' || flow.localHost === '') return void socket.destroy();
  const framer = createSipFramer({
    onMessage: (message) => onMessage(message, flow),
    onFailure(failure, isDead) {
      rejectMalformed(service, failure, flow);
      if (isDead) socket.end();
    },
    onPing: () => socket.write(PONG),
  });
  socket.setNoDelay(true);
  socket.setTimeout(PARTIAL_MESSAGE_TIMEOUT_MS, () => {
    if (framer.pendingBytes() > 0) socket.destroy();
  });
  socket.on('data', (bytes: Buffer) => framer.push(bytes));
  // A peer can reset at any time. The `close` event that follows is sufficient.
  socket.on('error', () => {});
  socket.on('close', () => {
    if (framer.pendingBytes() > 0) incrementCount(service.counters.sip.malformed, 'cut-off');
  });
}

/** Rejects with the system error if the port is in use. */
export async function openTargetSipListener(init: TargetSipListenerInit) {
  const { service, network, host } = init;
  const { sipPort, connectionsMax } = service.options;
  const localHostToward = createLocalHosts(host);
  const sockets = new Set<Socket>();
  const udpFlows = new WeakMap<NetAddress, BridgeFlow>();
  let udp: UdpSocket;

  function flowOf(peer: NetAddress): BridgeFlow {
    const cached = udpFlows.get(peer);
    if (cached !== undefined) return cached;
    const local = { localHost: localHostToward(peer.host), localPort: udp.local.port };
    const flow: BridgeFlow = { transport: 'UDP', host: peer.host, port: peer.port, ...local, send: (bytes) => udp.send(bytes, peer) };
    udpFlows.set(peer, flow);
    return flow;
  }

  function onPacket(bytes: Uint8Array, peer: NetAddress): void {
    // Ignore keep-alives: CRLFs (RFC 5626), or the four zero bytes that some phones send.
    if (bytes.length > 4) receiveWhole(init, bytes, flowOf(peer));
  }

  function onConnection(socket: Socket): void {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    serve(init, socket);
  }

  for (let attempt = 1; ; attempt += 1) {
    const server = createServer(onConnection);
    server.maxConnections = connectionsMax;
    await once(server.listen({ host, port: sipPort }), 'listening');
    // A failure to accept one connection must not end the process.
    server.on('error', () => {});
    const { port } = server.address() as AddressInfo;
    try {
      udp = await network.open({ host, port, receiveBufferBytes: BUFFER_BYTES, sendBufferBytes: BUFFER_BYTES, onPacket });
    } catch (error) {
      server.close();
      if (sipPort !== 0 || (error as NodeJS.ErrnoException).code !== 'EADDRINUSE' || attempt === BIND_ATTEMPTS) throw error;
      continue;
    }
    return {
      port,
      udpTo: (toHost: string, toPort: number) => tryOr(null, () => flowOf(network.address(toHost, toPort))),
      close() {
        server.close();
        for (const socket of sockets) socket.destroy();
        udp.close();
      },
    };
  }
}
