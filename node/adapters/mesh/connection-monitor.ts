// Monitors connections: counts wire bytes and rejected handshakes, and closes connections that only appear to be alive.
// A dead TCP connection (partition, unplugged cable, paused process) accepts writes for minutes and would keep both
// ends from redialing. Keep-alive pings arrive three times per silenceMsMax, so a socket that reads nothing in that
// time is closed, as is a connection without a gossip stream. libp2p's events report neither condition, so one sweep
// per node reads the sockets' byte counters.

import type { Socket } from 'node:net';
import type { Connection, ConnectionGater, MultiaddrConnection, PeerId } from '@libp2p/interface';
import { TOKEN_BYTES } from './dial-back.ts';
import { carriesGossip } from './gossip.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

interface MonitoredConnection {
  readonly socket: Socket | undefined;
  readBytes: number;
  silentSweeps: number;
}

/** `onToken` receives, in hexadecimal, the content of each inbound connection that looks like a dial-back. */
export function createConnectionMonitor(limits: MeshLimits, counters: MeshCounters, onToken: (token: string) => void) {
  const watched = new Map<MultiaddrConnection, MonitoredConnection>();
  const upgraded = new WeakSet<MultiaddrConnection>();
  const gossiplessSweeps = new WeakMap<Connection, number>();
  const closedTotals = { inBytes: 0, outBytes: 0 };
  const sweepsMax = Math.max(1, Math.ceil(limits.silenceMsMax / limits.sweepMs));

  const watch = (wire: MultiaddrConnection, inbound: boolean): boolean => {
    // The socket is not part of the interface. A relayed connection has none, and is monitored through the connection
    // to its relay.
    const socket = (wire as { socket?: Socket }).socket;
    watched.set(wire, { socket, readBytes: 0, silentSweeps: 0 });
    if (inbound) socket?.once('data', (bytes: Buffer) => bytes.byteLength === TOKEN_BYTES && onToken(bytes.toString('hex')));
    wire.addEventListener('close', () => {
      watched.delete(wire);
      closedTotals.inBytes += socket?.bytesRead ?? 0;
      closedTotals.outBytes += socket?.bytesWritten ?? 0;
      const isDialBack = socket?.bytesRead === TOKEN_BYTES;
      if (inbound && !upgraded.has(wire) && !isDialBack) counters.refusedConnections += 1;
    });
    return false;
  };

  const sweepSilent = (): void => {
    for (const [wire, entry] of watched) {
      if (entry.socket === undefined) continue;
      const progressed = entry.socket.bytesRead !== entry.readBytes;
      entry.readBytes = entry.socket.bytesRead;
      entry.silentSweeps = progressed ? 0 : entry.silentSweeps + 1;
      if (entry.silentSweeps <= sweepsMax) continue;
      counters.cutSilent += 1;
      wire.abort(new Error('nothing received, not even keep-alive pings'));
    }
  };

  /** Calls `reopenGossip` for each connection whose peer gets no gossip. If that does not help, the connection is closed. */
  const sweepGossipless = (connections: readonly Connection[], reopenGossip: (connection: Connection) => void): void => {
    // After a simultaneous dial, gossipsub uses one of the two connections. The other is idle but healthy.
    const gossiping = new Set(connections.filter(carriesGossip).map(({ remotePeer }) => remotePeer.toString()));
    for (const connection of connections) {
      const sweeps = gossiping.has(connection.remotePeer.toString()) ? 0 : (gossiplessSweeps.get(connection) ?? 0) + 1;
      gossiplessSweeps.set(connection, sweeps);
      if (sweeps > 0 && sweeps <= sweepsMax) reopenGossip(connection);
      if (sweeps <= sweepsMax) continue;
      counters.cutGossipless += 1;
      connection.abort(new Error('the connection carries no gossip'));
    }
  };

  return {
    gater: {
      denyInboundConnection: (wire) => watch(wire, true),
      denyOutboundConnection: (_peer, wire) => watch(wire, false),
      denyInboundUpgradedConnection: (_peer: PeerId, wire) => {
        upgraded.add(wire);
        return false;
      },
    } satisfies ConnectionGater,
    sweepSilent,
    sweepGossipless,
    /** Updates the counters with the bytes of all sockets, open and closed. */
    updateWireCounters() {
      counters.wireInBytes = closedTotals.inBytes;
      counters.wireOutBytes = closedTotals.outBytes;
      for (const { socket } of watched.values()) {
        counters.wireInBytes += socket?.bytesRead ?? 0;
        counters.wireOutBytes += socket?.bytesWritten ?? 0;
      }
    },
  };
}
