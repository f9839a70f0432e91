// The transport to a TURN server over UDP, TCP or TLS, which exchanges whole messages (RFC 8656, 12.5). Each allocation
// has a dedicated transport, because the server identifies it by its 5-tuple. Certificates are verified with Node's
// defaults.

import { connect, isIP } from 'node:net';
import { connect as connectSecurely, createSecureContext, type SecureContext } from 'node:tls';
import { read16 } from '../../../base/binary/big-endian.ts';
import type { Clock } from '../../../base/clock.ts';
import type { NetAddress } from '../../media/udp/udp.ts';
import type { AdmittedServer } from './address-gate.ts';
import type { DatagramReceiver, IceBase } from './ports.ts';
import { alignToWord, STUN_HEADER_BYTES } from './stun.ts';

export interface TurnTransport {
  /** Copies the message, whose length must be a multiple of four. */
  send(message: Uint8Array): void;
  drops(): number;
  close(): void;
}

export interface TurnTransportListener extends DatagramReceiver {
  onError(error: Error): void;
}

export const CHANNEL_HEADER_BYTES = 4;
/** About one second of video. Beyond this, packets are dropped as on a congested path. */
const QUEUED_BYTES_MAX = 256 * 1024;
/** The same limit as over UDP. */
const MESSAGE_BYTES_MAX = 2_048;

/** Shared, because creating it costs more than a handshake. */
let secureContext: SecureContext | undefined;

export const isChannelData = (bytes: Uint8Array, start: number): boolean => (bytes[start] as number) >> 6 === 1;

export function createUdpTurnTransport(socket: IceBase, server: NetAddress, listener: TurnTransportListener): TurnTransport {
  socket.claim(server, listener);
  return { send: (message) => socket.send(message, server), drops: () => socket.drops(), close: () => socket.close() };
}

export function createStreamTurnTransport(
  { host, address, port, transport }: AdmittedServer,
  clock: Clock,
  listener: TurnTransportListener,
): TurnTransport {
  if (transport === 'tls') secureContext ??= createSecureContext();
  const servername = isIP(host) === 0 ? host : undefined;
  const socket =
    transport === 'tls' ? connectSecurely({ host: address, port, servername, secureContext }) : connect({ host: address, port });
  let rest: Buffer | null = null;
  socket.setNoDelay(true);
  socket.on('error', (error) => listener.onError(error));
  socket.on('end', () => listener.onError(Object.assign(new Error('closed by the server'), { code: 'ECONNRESET' })));
  socket.on('data', (chunk: Buffer) => {
    const bytes = rest === null ? chunk : Buffer.concat([rest, chunk]);
    const atMs = clock.nowMs();
    let at = 0;
    while (at + CHANNEL_HEADER_BYTES <= bytes.length) {
      const length = (isChannelData(bytes, at) ? CHANNEL_HEADER_BYTES : STUN_HEADER_BYTES) + alignToWord(read16(bytes, at + 2));
      if (at + length > bytes.length) break;
      if (length <= MESSAGE_BYTES_MAX) listener.receive(bytes, at, at + length, atMs);
      at += length;
    }
    rest = at === bytes.length ? null : bytes.subarray(at);
  });
  return {
    send(message) {
      if (socket.writable && socket.writableLength < QUEUED_BYTES_MAX) socket.write(Buffer.from(message));
    },
    drops: () => 0,
    close() {
      // Sends the final messages first, unless the server has stopped reading.
      socket.destroySoon();
      socket.setTimeout(1_000, () => socket.destroy()).unref();
    },
  };
}
