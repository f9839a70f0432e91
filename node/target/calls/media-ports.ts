// Allocates the bridge's media ports in pairs: an even port for RTP and the next for RTCP (RFC 3550, section 11). Each
// stream gets a dedicated pair until `portsMax` pairs are open; then streams share pairs and are distinguished by
// source address. Pairs stay open and the longest idle one is reused first, so that late packets of an old call do not
// reach a new one.

import type { NetAddress, UdpNetwork, UdpSocket } from '../../protocols/media/udp/udp.ts';

export interface PortPair<Stream> {
  readonly rtp: UdpSocket;
  readonly rtcp: UdpSocket;
  /** Keyed by the `index` of the source address. */
  readonly rtpStreams: Map<number, Stream>;
  readonly rtcpStreams: Map<number, Stream>;
}

export interface MediaPortsInit<Stream> {
  readonly network: UdpNetwork;
  /** Local IP literal to listen on. */
  readonly host: string;
  /** Maximum number of open pairs. */
  readonly portsMax: number;
  readonly onPacket: (pair: PortPair<Stream>, isRtcpPort: boolean, bytes: Uint8Array, from: NetAddress) => void;
}

/** The source addresses of a stream. `rtcp` is null if RTCP is multiplexed with RTP. */
export interface RemotePair {
  readonly rtp: NetAddress;
  readonly rtcp: NetAddress | null;
}

export interface TargetMediaPorts<Stream> {
  /** Allocates a pair for a stream. Returns null if every pair already has a stream from the same address. */
  allocate(stream: Stream, remote: RemotePair | null): Promise<PortPair<Stream> | null>;
  /** Changes the remote address. Returns false if the pair already has a stream from that address. */
  move(pair: PortPair<Stream>, stream: Stream, from: RemotePair | null, to: RemotePair): boolean;
  release(pair: PortPair<Stream>, remote: RemotePair | null): void;
  close(): void;
}

/** The neighbor of a free port is almost always free. */
const BIND_ATTEMPTS = 20;
const BUFFER_BYTES = 262_144;

async function openPair<Stream>({ network, host, onPacket }: MediaPortsInit<Stream>): Promise<PortPair<Stream>> {
  let pair: PortPair<Stream> | undefined;
  const open = async (port: number): Promise<UdpSocket> => {
    let isRtcp = false;
    const socket = await network.open({
      host,
      port,
      receiveBufferBytes: BUFFER_BYTES,
      sendBufferBytes: BUFFER_BYTES,
      onPacket: (bytes, from) => {
        if (pair !== undefined) onPacket(pair, isRtcp, bytes, from);
      },
    });
    isRtcp = socket.local.port % 2 === 1;
    return socket;
  };
  for (let attempt = 1; ; attempt += 1) {
    const first = await open(0);
    const isEven = first.local.port % 2 === 0;
    try {
      const second = await open(isEven ? first.local.port + 1 : first.local.port - 1);
      pair = { rtp: isEven ? first : second, rtcp: isEven ? second : first, rtpStreams: new Map(), rtcpStreams: new Map() };
      return pair;
    } catch (error) {
      first.close();
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE' || attempt === BIND_ATTEMPTS) throw error;
    }
  }
}

const isFree = <Stream>(pair: PortPair<Stream>, remote: RemotePair | null): boolean =>
  remote === null || !(pair.rtpStreams.has(remote.rtp.index) || (remote.rtcp !== null && pair.rtcpStreams.has(remote.rtcp.index)));

function bind<Stream>(pair: PortPair<Stream>, stream: Stream, remote: RemotePair | null): void {
  if (remote === null) return;
  pair.rtpStreams.set(remote.rtp.index, stream);
  if (remote.rtcp !== null) pair.rtcpStreams.set(remote.rtcp.index, stream);
}

function unbind<Stream>(pair: PortPair<Stream>, remote: RemotePair | null): void {
  if (remote === null) return;
  pair.rtpStreams.delete(remote.rtp.index);
  if (remote.rtcp !== null) pair.rtcpStreams.delete(remote.rtcp.index);
}

function closePair<Stream>(pair: PortPair<Stream>): void {
  pair.rtp.close();
  pair.rtcp.close();
}

export function createMediaPorts<Stream>(init: MediaPortsInit<Stream>): TargetMediaPorts<Stream> {
  /** The stream count of each open pair, least recently allocated first, so that sharing spreads the load. */
  const streamCounts = new Map<PortPair<Stream>, number>();
  const idle = new Set<PortPair<Stream>>();
  const opening = new Set<Promise<PortPair<Stream>>>();
  let isClosed = false;

  function claim(pair: PortPair<Stream>, stream: Stream, remote: RemotePair | null): PortPair<Stream> {
    const streams = streamCounts.get(pair) ?? 0;
    streamCounts.delete(pair);
    streamCounts.set(pair, streams + 1);
    idle.delete(pair);
    bind(pair, stream, remote);
    return pair;
  }

  async function openAnother(stream: Stream, remote: RemotePair | null): Promise<PortPair<Stream> | null> {
    const promise = openPair(init);
    opening.add(promise);
    const pair = await promise.finally(() => opening.delete(promise));
    if (!isClosed) return claim(pair, stream, remote);
    closePair(pair);
    return null;
  }

  return {
    async allocate(stream, remote) {
      for (;;) {
        if (isClosed) return null;
        const [longestIdle] = idle;
        if (longestIdle !== undefined) return claim(longestIdle, stream, remote);
        if (streamCounts.size + opening.size < init.portsMax) return openAnother(stream, remote);
        // A stream with an unknown address is safe only on a pair without senders. H.323 calls hold pairs that they
        // never use.
        const unused = remote === null ? streamCounts.keys().find((pair) => pair.rtpStreams.size === 0) : undefined;
        const shared = unused ?? streamCounts.keys().find((pair) => isFree(pair, remote));
        if (shared !== undefined) return claim(shared, stream, remote);
        const [pendingPair] = opening;
        if (pendingPair === undefined) return null;
        // The caller that opened the pair receives the error. Here it only means that the pair cannot be shared.
        await pendingPair.catch(() => undefined);
      }
    },
    move(pair, stream, from, to) {
      unbind(pair, from);
      const isPossible = isFree(pair, to);
      bind(pair, stream, isPossible ? to : from);
      return isPossible;
    },
    release(pair, remote) {
      unbind(pair, remote);
      const streams = (streamCounts.get(pair) ?? 1) - 1;
      if (isClosed) return;
      streamCounts.set(pair, streams);
      if (streams === 0) idle.add(pair);
    },
    close() {
      isClosed = true;
      for (const pair of streamCounts.keys()) closePair(pair);
      streamCounts.clear();
      idle.clear();
    },
  };
}
