// Opens the packet engine's ports: one socket if RTCP is always multiplexed (RFC 5761), or else an even port for RTP and the
// next one for RTCP (RFC 3550, 11). Each received packet is tagged with its port's ID, which is reused after the port
// closes.

import type { PacketNetwork, PacketSocket } from '../packet-batch.ts';
import type { SeriesCounts } from '../series-counts.ts';
import type { MediaPort, MediaPortInit } from './engine-types.ts';

/** Attempts to find a port pair. Ephemeral ports are random, so many are odd or have a neighbor in use. */
const PAIR_ATTEMPTS = 64;

type DiscardReason = 'stranger' | 'payload-type' | 'auth';

export interface EnginePort extends MediaPort {
  readonly id: number;
  readonly isMuxed: boolean;
  readonly rtpSocket: PacketSocket;
  /** The same as `rtpSocket` if the port is not a pair. */
  readonly rtcpSocket: PacketSocket;
  /** Counts of the last stream opened on this port. Packets that match no stream are counted there. */
  counts: SeriesCounts | null;
  /**
   * Remembers the last RTP packet that was discarded. `value` is the address index of a stranger (-1 if it has none), or
   * the payload type.
   */
  readonly noteDiscarded: (reason: DiscardReason, value: number, atMs: number) => void;
  /** Forgets a stranger that has turned out to be a peer. */
  readonly notePeer: (addressIndex: number) => void;
  isOpen: boolean;
}

/** A socket's tag encodes the port ID and whether it is the RTCP socket of a pair. */
export const portOfTag = (tag: number): number => tag >> 1;
export const isRtcpTag = (tag: number): boolean => (tag & 1) === 1;

/** Opens a port. `onClose` is called before the sockets close. Throws network errors such as EMFILE and EADDRINUSE. */
export async function openEnginePort(
  network: PacketNetwork,
  id: number,
  { host, isMuxed, hasFallback = false, port = 0 }: MediaPortInit,
  onClose: (port: EnginePort) => void,
): Promise<EnginePort> {
  const isPair = !isMuxed || hasFallback;
  const [rtpSocket, rtcpSocket] = await (isPair ? openPair : openOne)(network, id, host, port);
  const discarded = { reason: 'stranger' as DiscardReason, value: 0, atMs: Number.NEGATIVE_INFINITY };
  const enginePort: EnginePort = {
    id,
    isMuxed,
    rtpSocket,
    rtcpSocket,
    rtp: rtpSocket.local,
    rtcp: rtcpSocket.local,
    counts: null,
    noteDiscarded(reason, value, atMs) {
      discarded.reason = reason;
      discarded.value = value;
      discarded.atMs = atMs;
    },
    notePeer(addressIndex) {
      if (discarded.reason === 'stranger' && discarded.value === addressIndex) discarded.atMs = Number.NEGATIVE_INFINITY;
    },
    describeDiscarded(sinceMs) {
      const { reason, value, atMs } = discarded;
      if (atMs < sinceMs) return null;
      if (reason === 'auth') return 'SRTP arrived, but failed authentication';
      if (reason === 'payload-type') return `RTP arrived with payload type ${value}, which the stream does not accept`;
      if (value < 0) return 'RTP arrived from an address or port that was not signaled';
      const { host, port: from } = network.addressAt(value);
      return `RTP arrived from ${host}:${from}, which was not signaled`;
    },
    isOpen: true,
    close() {
      if (!enginePort.isOpen) return;
      onClose(enginePort);
      enginePort.isOpen = false;
      rtpSocket.close();
      if (isPair) rtcpSocket.close();
    },
  };
  return enginePort;
}

async function openOne(network: PacketNetwork, id: number, host: string, port: number): Promise<[PacketSocket, PacketSocket]> {
  const socket = await network.openPackets({ host, port, tag: id * 2, usesGso: true });
  return [socket, socket];
}

async function openPair(network: PacketNetwork, id: number, host: string, port: number): Promise<[PacketSocket, PacketSocket]> {
  for (let attempt = 1; ; attempt++) {
    const first = await network.openPackets({ host, port, tag: id * 2, usesGso: true });
    if (first.local.port % 2 === 1) {
      first.close();
      if (port !== 0 || attempt === PAIR_ATTEMPTS) throw new RangeError(`no even port for RTP: ${host}:${first.local.port}`);
      continue;
    }
    try {
      return [first, await network.openPackets({ host, port: first.local.port + 1, tag: id * 2 + 1 })];
    } catch (error) {
      first.close();
      if (port !== 0 || attempt === PAIR_ATTEMPTS || (error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    }
  }
}
