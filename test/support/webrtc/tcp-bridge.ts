// A passive TCP candidate for tests. It relays RFC 4571 frames to and from a UDP port on loopback, with one UDP socket
// for each connection, so any peer that has a UDP candidate can be reached over ICE-TCP.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export interface TcpBridge {
  /** The candidate to signal. */
  readonly line: string;
  /** The port that the frames are relayed to. It may be set until the first frame arrives. */
  udpPort: number;
  /** All connections so far, including closed ones. */
  readonly connections: Socket[];
}

export const passiveCandidate = (host: string, port: number): string =>
  `candidate:2 1 tcp 1671430143 ${host} ${port} typ host tcptype passive`;

export const frameOf = (packet: Uint8Array): Buffer => Buffer.concat([Buffer.from([packet.length >> 8, packet.length & 255]), packet]);

/** The bridge is closed when the test finishes. */
export async function startTcpBridge(udpPort = 0): Promise<TcpBridge> {
  const server = createServer({ noDelay: true }, (connection) => {
    bridge.connections.push(connection);
    const socket = createSocket('udp4', (packet) => connection.writable && connection.write(frameOf(packet))).bind(0, '127.0.0.1');
    let rest = Buffer.alloc(0);
    connection.on('data', (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 2 && rest.length >= 2 + rest.readUInt16BE()) {
        const end = 2 + rest.readUInt16BE();
        socket.send(rest.subarray(2, end), bridge.udpPort, '127.0.0.1');
        rest = rest.subarray(end);
      }
    });
    connection.on('error', () => {}).on('close', () => socket.close());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const bridge: TcpBridge = { line: passiveCandidate('127.0.0.1', (server.address() as AddressInfo).port), udpPort, connections: [] };
  onTestFinished(() => {
    server.close();
    for (const connection of bridge.connections) connection.destroy();
  });
  return bridge;
}
