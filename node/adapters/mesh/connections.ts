// Helpers for the parts of the mesh that inspect libp2p's connections and wait for them.

import type { Socket } from 'node:net';
import type { Connection, Libp2p, StreamMuxer } from '@libp2p/interface';
import type { NodeId } from '../../core/messages.ts';
import { parsePeer } from './dial.ts';

/** The private members of libp2p's connection. A relayed connection has no socket. */
interface ConnectionInternals {
  readonly maConn: { readonly socket?: Socket };
  readonly muxer: StreamMuxer & { ping(): Promise<number> };
}
const internalsOf = (connection: Connection): ConnectionInternals => connection as unknown as ConnectionInternals;

export const socketOf = (connection: Connection): Socket | undefined => internalsOf(connection).maConn.socket;

/** Makes the peer send something. Callers watch the socket for it, because any traffic shows that the peer is alive. */
export function ping(connection: Connection): void {
  const { muxer } = internalsOf(connection);
  muxer.ping().catch(() => {});
}

/** Lets the event loop poll sockets once more after the timer, because in a busy process the response may already be waiting. */
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(setImmediate, ms, resolve).unref());

/** Returns the preferred connection: direct before relayed, then oldest first, so that both ends tend to use the same one. */
export function bestConnection(host: Pick<Libp2p, 'getConnections'>, peer: NodeId): Connection | undefined {
  const id = parsePeer(peer);
  const open = id === null ? [] : host.getConnections(id).filter((connection) => connection.status === 'open');
  return open.find((connection) => connection.direct) ?? open[0];
}
