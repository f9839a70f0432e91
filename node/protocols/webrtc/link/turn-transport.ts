// The transport to a TURN server over UDP, TCP or TLS, which exchanges whole messages (RFC 8656, 12.5). Each allocation
// has a dedicated transport, because the server identifies it by its 5-tuple.

import { isIP } from 'node:net';
import { read16 } from '../../../base/binary/big-endian.ts';
import type { NetAddress } from '../../media/udp/udp.ts';
import type { TlsSettings } from '../../tcp/dial-init.ts';
import { defaultSecureContext } from '../../tls/secure-context.ts';
import type { AdmittedServer } from './address-gate.ts';
import { FramedStream, type FramedStreamListener, type Framing, type StreamContext } from './framed-stream.ts';
import type { IceBase } from './ports.ts';
import { alignToWord, STUN_HEADER_BYTES } from './stun.ts';
import type { LinkInit } from './types.ts';

export interface TurnTransport {
  /** Copies the message, whose length must be a multiple of four. */
  send(message: Uint8Array): void;
  drops(): number;
  close(): void;
}

export const CHANNEL_HEADER_BYTES = 4;

export const isChannelData = (bytes: Uint8Array, start: number): boolean => (bytes[start] as number) >> 6 === 1;

export function createUdpTurnTransport(socket: IceBase, server: NetAddress, listener: FramedStreamListener): TurnTransport {
  socket.claim(server, listener);
  return { send: (message) => socket.send(message, server), drops: () => socket.drops(), close: () => socket.close() };
}

export const TURN_FRAMING: Framing = {
  headerBytes: CHANNEL_HEADER_BYTES,
  hasLengthPrefix: false,
  frameBytes(bytes, start) {
    const length = read16(bytes, start + 2);
    if (isChannelData(bytes, start)) return CHANNEL_HEADER_BYTES + alignToWord(length);
    return (bytes[start] as number) < 4 && length === alignToWord(length) ? STUN_HEADER_BYTES + length : null;
  },
};

function tlsSettingsOf({ host, serverName }: AdmittedServer, tls: LinkInit['tls']): TlsSettings {
  return {
    isVerified: tls?.isVerified ?? true,
    secureContext: tls?.secureContext ?? defaultSecureContext(),
    serverName: serverName ?? (isIP(host) === 0 ? host : undefined),
  };
}

export function createStreamTurnTransport(
  server: AdmittedServer,
  context: StreamContext & Pick<LinkInit, 'tls'>,
  listener: FramedStreamListener,
): TurnTransport {
  const link = server.transport === 'tls' ? tlsSettingsOf(server, context.tls) : null;
  const stream = new FramedStream(context, { host: server.address, port: server.port, link, framing: TURN_FRAMING, listener });
  return { send: (message) => stream.send(message), drops: () => 0, close: () => stream.close() };
}
