// The dial-back protocol, with which a node learns whether it can be dialed at the address that a peer observes.
//
// The node sends its listening port. The peer responds with a random token and the node's source address, connects to
// that address and port, writes the token and disconnects. The token's arrival proves that the address leads to this
// node, and not to another behind the same NAT. The requester chooses neither the host nor the bytes, and is not told
// the outcome, so it cannot aim connections at third parties or scan ports (P7).
//
// libp2p's AutoNAT (v1 and v2) does not serve here. It skips private addresses, as identify does with observed ones,
// although many swarms have no others. It needs four successes or eight failures from different networks, whereas a
// joining node knows one seed. Each of its dial-backs also costs a full handshake.

import { randomBytes } from 'node:crypto';
import { connect, isIP } from 'node:net';
import type { Connection, Stream } from '@libp2p/interface';
import { byteStream } from '@libp2p/utils';
import { isLoopbackAddress, tcpPartsOf } from '../../base/multiaddr.ts';
import { sleep } from './connections.ts';
import { encodeFrame } from './frames.ts';
import { requestOnStream } from './request.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

/** Shorter than the nonce with which every real connection begins, so a token never starts a handshake. */
export const TOKEN_BYTES = 16;
const PORT_BYTES = 2;
const REQUEST_FRAME_BYTES = encodeFrame(new Uint8Array(PORT_BYTES)).byteLength;
const IP_TEXT_BYTES_MAX = 45;

export interface Observation {
  /** The multiaddr to which the peer is connecting. */
  readonly address: string;
  /** In hexadecimal. */
  readonly token: string;
}

/** The address of a relayed connection is the relay's, and a tunnel ends on loopback. Neither is the peer's own. */
export const showsPeerAddress = ({ direct, remoteAddr }: Connection): boolean => direct && !isLoopbackAddress(remoteAddr.toString());

function sendToken(host: string, port: number, token: Uint8Array, timeoutMs: number): void {
  const socket = connect({ host, port, timeout: timeoutMs }).unref();
  const close = (): void => void socket.destroy();
  socket.on('error', close).on('timeout', close).end(token, close);
}

/** Returns the stream handler. It serves each inbound connection at most once per `limits.sweepMs`. */
export function serveDialBacks(
  limits: MeshLimits,
  counters: MeshCounters,
  send = sendToken,
): (stream: Stream, connection: Connection) => Promise<void> {
  const recentlyServed = new WeakSet<Connection>();
  return async (stream, connection) => {
    try {
      if (connection.direction !== 'inbound' || !showsPeerAddress(connection)) throw new Error('the address of the peer is unknown');
      if (recentlyServed.has(connection)) throw new Error('too many dial-back requests');
      recentlyServed.add(connection);
      void sleep(limits.sweepMs).then(() => recentlyServed.delete(connection));
      const signal = AbortSignal.timeout(limits.dialMsMax);
      const request = await byteStream(stream, { maxBufferSize: REQUEST_FRAME_BYTES }).read({ bytes: REQUEST_FRAME_BYTES, signal });
      const { host } = tcpPartsOf(connection.remoteAddr.toString());
      const token = randomBytes(TOKEN_BYTES);
      stream.send(encodeFrame(Buffer.concat([token, Buffer.from(host)])));
      send(host, request.getUint16(REQUEST_FRAME_BYTES - PORT_BYTES), token, limits.sweepMs);
      await stream.close({ signal });
    } catch (error) {
      counters.refusedRequests += 1;
      stream.abort(error as Error);
    }
  };
}

/** Resolves to null if the peer refuses, or if its response is invalid. */
export async function requestDialBack(stream: Stream, port: number, timeoutMs: number): Promise<Observation | null> {
  const request = Buffer.alloc(PORT_BYTES);
  request.writeUInt16BE(port);
  const response = await requestOnStream(stream, request, { responseBytesMax: TOKEN_BYTES + IP_TEXT_BYTES_MAX, requestMsMax: timeoutMs });
  if (!response.ok) return null;
  const bytes = Buffer.from(response.value);
  const host = bytes.toString('latin1', TOKEN_BYTES);
  const version = isIP(host);
  return version === 0 ? null : { address: `/ip${version}/${host}/tcp/${port}`, token: bytes.toString('hex', 0, TOKEN_BYTES) };
}
