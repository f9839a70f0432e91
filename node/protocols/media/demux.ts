// Assigns incoming packets to streams by local port, source address and SSRC (RFC 3550, 8.2; RFC 3264). Streams that
// share an address are distinguished by the SSRC signaled in SDP, by the local SSRC if the peer echoes, or by the first
// unclaimed SSRC. Each match is cached, so later packets need one hash lookup.
//
// A stream keeps its source while that source is active: a bridge may forward several speakers to one address, and only
// one is measured. SDP gives a destination but no source (RFC 4961 only recommends symmetry), so an unknown sender is
// assigned to its port's only stream without a source, and rejected if that is ambiguous.

import { FlowTable, NO_STREAM } from './engine/flow-table.ts';

/** The demultiplexer's state for a stream. It owns all fields after `silentMs`. */
export interface DemuxStream {
  readonly id: number;
  readonly port: number;
  readonly ownSsrc: number;
  payloadTypes: readonly number[];
  /** One of SOURCE_SILENT_MS. */
  readonly silentMs: number;
  /** NetAddress.index of the RTP and RTCP sources. */
  address: number;
  rtcpAddress: number;
  signaledSsrc: number | null;
  /** The current or most recent remote SSRC. Null until a packet arrives. */
  remoteSsrc: number | null;
  /** The address from which the flow was learned, or UNBOUND. It differs from `address` if only the signaled SSRC matched. */
  flowAddress: number;
  /** The source is an unsignaled address. A sender at the signaled address replaces it. */
  isGuessed: boolean;
  /** An SSRC seen after the source went silent. Its second packet confirms it. */
  candidate: number | null;
}

export type DemuxDropReason = 'stranger' | 'ssrc' | 'payload-type';

export const UNBOUND = -2;
/** A source that is silent for this long may be replaced. Each value exceeds the normal packet interval of its kind. */
export const SOURCE_SILENT_MS = { audio: 200, video: 500 } as const;
const SSRC_RANGE = 0x1_0000_0000;
/** Address indexes are below 2^18, or -1. */
const ADDRESS_RANGE = 0x10_0000;

export class Demux {
  readonly flows = new FlowTable();
  readonly #byAddress = new Map<number, Set<DemuxStream>>();
  readonly #byRtcpAddress = new Map<number, Set<DemuxStream>>();
  readonly #byOwnSsrc = new Map<number, DemuxStream>();
  readonly #bySignaledSsrc = new Map<number, DemuxStream>();
  readonly #byRemoteSsrc = new Map<number, DemuxStream>();
  /** Receiving streams that have no source yet, by port. */
  readonly #unboundByPort = new Map<number, Set<DemuxStream>>();
  readonly #lastArrivalMs: (stream: number) => number;
  /** Why the last `learn` found no stream. */
  dropReason: DemuxDropReason = 'stranger';
  /** Whether the stream found by the last `learn` had a different SSRC before. */
  isChanged = false;

  /** `lastArrivalMs` returns the last arrival time from a stream's bound source. */
  constructor(lastArrivalMs: (stream: number) => number) {
    this.#lastArrivalMs = lastArrivalMs;
  }

  /** If `isReceiving` is false, only the stream's RTCP is matched. */
  add(stream: DemuxStream, isReceiving: boolean): void {
    const { port, address, rtcpAddress, ownSsrc, signaledSsrc } = stream;
    if (isReceiving) {
      addToSet(this.#byAddress, addressKey(port, address), stream);
      addToSet(this.#unboundByPort, port, stream);
    }
    addToSet(this.#byRtcpAddress, addressKey(port, rtcpAddress), stream);
    this.#byOwnSsrc.set(ssrcKey(port, ownSsrc), stream);
    if (signaledSsrc !== null && isReceiving) this.#bySignaledSsrc.set(ssrcKey(port, signaledSsrc), stream);
  }

  remove(stream: DemuxStream): void {
    const { port, address, rtcpAddress, ownSsrc, signaledSsrc, remoteSsrc } = stream;
    removeFromSet(this.#byAddress, addressKey(port, address), stream);
    removeFromSet(this.#byRtcpAddress, addressKey(port, rtcpAddress), stream);
    deleteIfMapped(this.#byOwnSsrc, ssrcKey(port, ownSsrc), stream);
    if (signaledSsrc !== null) deleteIfMapped(this.#bySignaledSsrc, ssrcKey(port, signaledSsrc), stream);
    if (remoteSsrc !== null) deleteIfMapped(this.#byRemoteSsrc, ssrcKey(port, remoteSsrc), stream);
    this.#forgetFlow(stream);
    this.#unboundByPort.get(port)?.delete(stream);
  }

  /** Returns the ID of the stream for a packet with no cached flow. On NO_STREAM, `dropReason` has the reason. */
  learn(port: number, address: number, ssrc: number, payloadType: number, atMs: number): number {
    this.isChanged = false;
    const signaled = this.#bySignaledSsrc.get(ssrcKey(port, ssrc));
    // A peer behind NAT sends from an unsignaled address, but its signaled SSRC identifies it.
    if (signaled !== undefined) return this.#bind(signaled, address, ssrc);
    const streams = this.#byAddress.get(addressKey(port, address));
    if (streams === undefined) return this.#guess(port, address, ssrc, payloadType);
    const echoed = this.#byOwnSsrc.get(ssrcKey(port, ssrc));
    if (echoed !== undefined && echoed.address === address) return this.#bind(echoed, address, ssrc);
    const compatible = [...streams].filter(({ payloadTypes }) => payloadTypes.includes(payloadType));
    if (compatible.length === 0) return this.#drop('payload-type');
    const guessed = compatible.find(({ isGuessed }) => isGuessed);
    if (guessed !== undefined) return this.#bind(guessed, address, ssrc);
    const unbound = compatible.find(({ flowAddress, signaledSsrc }) => flowAddress === UNBOUND && signaledSsrc === null);
    if (unbound !== undefined) return this.#bind(unbound, address, ssrc);
    const soleStream = compatible.length === 1 ? (compatible[0] as DemuxStream) : undefined;
    if (soleStream === undefined || atMs - this.#lastArrivalMs(soleStream.id) < soleStream.silentMs) return this.#drop('ssrc');
    if (soleStream.candidate === ssrc) return this.#bind(soleStream, address, ssrc);
    soleStream.candidate = ssrc;
    return this.#drop('ssrc');
  }

  /** Handles a sender at an unsignaled address. */
  #guess(port: number, address: number, ssrc: number, payloadType: number): number {
    const soleStream = soleStreamOf(this.#unboundByPort.get(port));
    if (soleStream === undefined || !soleStream.payloadTypes.includes(payloadType)) return this.#drop('stranger');
    const id = this.#bind(soleStream, address, ssrc);
    soleStream.isGuessed = true;
    return id;
  }

  byOwnSsrc(port: number, ssrc: number): DemuxStream | undefined {
    return this.#byOwnSsrc.get(ssrcKey(port, ssrc));
  }

  /** Finds the stream for an RTCP packet by the sender's SSRC, or by its address if only one stream has it. */
  findByRtcpSender(port: number, address: number, ssrc: number): DemuxStream | undefined {
    const bound = this.#byRemoteSsrc.get(ssrcKey(port, ssrc));
    return bound ?? soleStreamOf(this.#byRtcpAddress.get(addressKey(port, address)));
  }

  #drop(dropReason: DemuxDropReason): number {
    this.dropReason = dropReason;
    return NO_STREAM;
  }

  #bind(stream: DemuxStream, address: number, ssrc: number): number {
    const { port, remoteSsrc, id } = stream;
    this.#forgetFlow(stream);
    if (remoteSsrc !== null && remoteSsrc !== ssrc) {
      deleteIfMapped(this.#byRemoteSsrc, ssrcKey(port, remoteSsrc), stream);
      this.isChanged = true;
    }
    stream.remoteSsrc = ssrc;
    stream.flowAddress = address;
    stream.candidate = null;
    stream.isGuessed = false;
    this.#unboundByPort.get(port)?.delete(stream);
    this.#byRemoteSsrc.set(ssrcKey(port, ssrc), stream);
    this.flows.set(port, address, ssrc, id);
    return id;
  }

  #forgetFlow(stream: DemuxStream): void {
    const { port, flowAddress, remoteSsrc, id } = stream;
    if (flowAddress === UNBOUND || remoteSsrc === null) return;
    if (this.flows.find(port, flowAddress, remoteSsrc) === id) this.flows.delete(port, flowAddress, remoteSsrc);
    stream.flowAddress = UNBOUND;
  }
}

const addressKey = (port: number, address: number): number => port * ADDRESS_RANGE + address + 1;
const ssrcKey = (port: number, ssrc: number): number => port * SSRC_RANGE + (ssrc >>> 0);

function addToSet(sets: Map<number, Set<DemuxStream>>, key: number, stream: DemuxStream): void {
  sets.set(key, (sets.get(key) ?? new Set<DemuxStream>()).add(stream));
}

function removeFromSet(sets: Map<number, Set<DemuxStream>>, key: number, stream: DemuxStream): void {
  const streams = sets.get(key);
  streams?.delete(stream);
  if (streams?.size === 0) sets.delete(key);
}

const soleStreamOf = (streams: Set<DemuxStream> | undefined): DemuxStream | undefined =>
  streams?.size === 1 ? streams.values().next().value : undefined;

function deleteIfMapped(map: Map<number, DemuxStream>, key: number, stream: DemuxStream): void {
  if (map.get(key) === stream) map.delete(key);
}
