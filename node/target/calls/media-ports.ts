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

export class MediaPorts<Stream> {
  readonly #init: MediaPortsInit<Stream>;
  /** The stream count of each open pair, least recently allocated first, so that sharing spreads the load. */
  readonly #streamCounts = new Map<PortPair<Stream>, number>();
  readonly #idle = new Set<PortPair<Stream>>();
  readonly #opening = new Set<Promise<PortPair<Stream>>>();
  #isClosed = false;

  constructor(init: MediaPortsInit<Stream>) {
    this.#init = init;
  }

  /** Allocates a pair for a stream. Returns null if every pair already has a stream from the same address. */
  async allocate(stream: Stream, remote: RemotePair | null): Promise<PortPair<Stream> | null> {
    const counts = this.#streamCounts;
    while (!this.#isClosed) {
      const [longestIdle] = this.#idle;
      if (longestIdle !== undefined) return this.#claim(longestIdle, stream, remote);
      if (counts.size + this.#opening.size < this.#init.portsMax) return this.#openAnother(stream, remote);
      // A stream with an unknown address is safe only on a pair without senders. H.323 calls hold pairs that they never use.
      const unused = remote === null ? counts.keys().find((pair) => pair.rtpStreams.size === 0) : undefined;
      const shared = unused ?? counts.keys().find((pair) => isFree(pair, remote));
      if (shared !== undefined) return this.#claim(shared, stream, remote);
      const [pendingPair] = this.#opening;
      if (pendingPair === undefined) break;
      // The caller that opened the pair receives the error. Here it only means that the pair cannot be shared.
      await pendingPair.catch(() => undefined);
    }
    return null;
  }

  /** Changes the remote address. Returns false if the pair already has a stream from that address. */
  move(pair: PortPair<Stream>, stream: Stream, from: RemotePair | null, to: RemotePair): boolean {
    unbind(pair, from);
    const isPossible = isFree(pair, to);
    bind(pair, stream, isPossible ? to : from);
    return isPossible;
  }

  release(pair: PortPair<Stream>, remote: RemotePair | null): void {
    unbind(pair, remote);
    const streams = this.#streamCounts.get(pair)! - 1;
    this.#streamCounts.set(pair, streams);
    if (streams === 0) this.#idle.add(pair);
  }

  close(): void {
    this.#isClosed = true;
    for (const pair of this.#streamCounts.keys()) closePair(pair);
  }

  #claim(pair: PortPair<Stream>, stream: Stream, remote: RemotePair | null): PortPair<Stream> {
    const streams = this.#streamCounts.get(pair) ?? 0;
    this.#streamCounts.delete(pair);
    this.#streamCounts.set(pair, streams + 1);
    this.#idle.delete(pair);
    bind(pair, stream, remote);
    return pair;
  }

  async #openAnother(stream: Stream, remote: RemotePair | null): Promise<PortPair<Stream> | null> {
    const promise = openPair(this.#init);
    this.#opening.add(promise);
    const pair = await promise.finally(() => this.#opening.delete(promise));
    if (!this.#isClosed) return this.#claim(pair, stream, remote);
    closePair(pair);
    return null;
  }
}
