// Maps the negotiated media of one call to streams of the packet engine, one per media kind. Streams open with the
// call, follow renegotiation, and obey hold and mute. Negotiation itself belongs to the endpoint type's signaling. RTP
// is sent only to the run's allowed targets, whatever address the peer signals.

import { uriHost } from '../base/host-port.ts';
import type { EndpointContext } from '../endpoints/endpoint.ts';
import type { MediaPort, MediaStream, MediaStreamInit, RemoteMedia, SrtpKey } from '../media/engine-types.ts';
import { scriptBitsPerSecond, scriptPacketsPerSecond } from '../media/packet-script.ts';
import type { KindMedia, MediaGroup, MediaPorts } from './media-group.ts';
import type { MediaKind } from './media-options.ts';
import type { CallMedia } from './types.ts';

/** The negotiated parameters for one media kind. */
export interface AgreedStream {
  readonly kind: MediaKind;
  /** Directions from the local point of view. */
  readonly isSending: boolean;
  readonly isReceiving: boolean;
  readonly codec: { readonly name: string; readonly clockRateHz: number };
  /** Set if each direction is negotiated separately (H.323): the incoming codec, and the codec whose parameters are used for its MOS. */
  readonly incoming?: { readonly codec: AgreedStream['codec']; readonly scoredAs: string };
  readonly sendPayloadType: number;
  readonly receivePayloadTypes: readonly number[];
  /** Payload type of telephone-event (RFC 4733), or null if the peer does not accept it. */
  readonly dtmfPayloadType: number | null;
  readonly remote: RemoteMedia;
  /** Packet duration requested by the peer, or null if unspecified. */
  readonly ptimeMs: number | null;
  readonly srtp: { readonly send: SrtpKey; readonly receive: SrtpKey } | null;
}

/** The endpoint that owns the call. */
export type Caller = Pick<EndpointContext, 'rng' | 'mile' | 'scored'>;

interface OpenStream {
  readonly stream: MediaStream;
  agreed: AgreedStream;
}

export class CallStreams implements CallMedia {
  /** Stream identifiers that can be signaled to the peer in advance. */
  readonly cname: string;
  readonly ssrcs: Readonly<Record<'audio' | 'video', number>>;
  readonly #group: MediaGroup;
  readonly #ports: MediaPorts;
  readonly #caller: Caller;
  readonly #streams = new Map<MediaKind, OpenStream>();
  /** Null until the first negotiation completes. */
  #agreed: readonly AgreedStream[] | null = null;
  /**
   * Media kinds that have been bidirectional. If the peer later switches one to send-only, it has put the call on hold
   * and need not send at all.
   */
  readonly #wasTwoWay = new Set<MediaKind>();
  #isMuted = false;
  #isHeld = false;
  #isStarted = false;
  #startMs = 0;
  #onFirstPacket: (atMs: number) => void = () => {};

  constructor(group: MediaGroup, ports: MediaPorts, caller: Caller) {
    const { rng } = caller;
    this.#group = group;
    this.#ports = ports;
    this.#caller = caller;
    this.cname = rng.uint32().toString(36);
    this.ssrcs = { audio: rng.uint32(), video: rng.uint32() };
  }

  /**
   * Applies the result of a negotiation, with at most one entry per media kind. Streams added to a running call start
   * at `atMs`. Returns an error message if a remote address is not an allowed target, and null otherwise.
   */
  agree(agreed: readonly AgreedStream[], atMs = this.#group.nowMs()): string | null {
    for (const { isSending, remote } of agreed) {
      if (!isSending) continue;
      try {
        this.#group.admitTarget(`${uriHost(remote.host)}:${remote.port}`);
      } catch (error) {
        return (error as Error).message;
      }
    }
    this.#agreed = agreed;
    this.#startMs = atMs;
    for (const { kind, isSending, isReceiving } of agreed) if (isSending && isReceiving) this.#wasTwoWay.add(kind);
    if (this.#isStarted) this.#openStreams();
    return null;
  }

  start(atMs: number, onFirstPacket: (atMs: number) => void): void {
    this.#onFirstPacket = onFirstPacket;
    if (this.#isStarted) {
      if (this.#receivedOf('audio') + this.#receivedOf('video') > 0) this.#heard(atMs);
      return;
    }
    this.#isStarted = true;
    this.#startMs = atMs;
    this.#openStreams();
  }

  /** Reports the first packet of any stream, once. */
  #heard(atMs: number): void {
    const tell = this.#onFirstPacket;
    this.#onFirstPacket = () => {};
    tell(atMs);
  }

  setMuted(isMuted: boolean): void {
    this.#isMuted = isMuted;
    this.#direct();
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Sets local hold: nothing is sent, and incoming media is neither measured nor expected. */
  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.#direct();
  }

  press(digits: string): number | null {
    const audio = this.#streams.get('audio');
    return audio === undefined || audio.agreed.dtmfPayloadType === null ? null : audio.stream.sendDtmf(digits);
  }

  sendKeyframe(kind: MediaKind): void {
    this.#streams.get(kind)?.stream.sendKeyframe();
  }

  /** Content streams are never required to deliver packets. */
  expectsPackets(): boolean {
    return !this.#isHeld && (this.#agreed === null || this.#expects('audio') || this.#expects('video'));
  }

  #expects(kind: MediaKind): boolean {
    return this.#agreed?.some((each) => each.kind === kind && each.isReceiving && !this.#isHeldByPeer(each)) === true;
  }

  /** If each direction is negotiated separately, closing the outgoing one does not imply a hold. */
  #isHeldByPeer({ kind, isSending, incoming }: AgreedStream): boolean {
    return !isSending && incoming === undefined && this.#wasTwoWay.has(kind);
  }

  /** Video does not substitute for audio, because an overloaded bridge may forward video while its audio mixer is dead. */
  packetsReceived(): number {
    return this.#receivedOf(this.#expects('audio') ? 'audio' : 'video');
  }

  #receivedOf(kind: MediaKind): number {
    return this.#streams.get(kind)?.stream.totals().packetsReceived ?? 0;
  }

  markLost(forMsMax: number): void {
    for (const { stream } of this.#streams.values()) stream.markLost(forMsMax);
  }

  silenceClue(): string | null {
    const stranger = this.#ports.audio?.stranger() ?? this.#ports.video?.stranger() ?? null;
    return stranger ?? (this.#expects('audio') && this.#receivedOf('video') > 0 ? 'video is arriving, but audio is not' : null);
  }

  leave(): void {
    this.#end((stream) => stream.sendBye());
  }

  close(): void {
    this.#end((stream) => void stream.close());
    this.#streams.clear();
  }

  #end(end: (stream: MediaStream) => void): void {
    for (const { stream, agreed } of this.#streams.values()) {
      // Silence from a peer that keeps the call on hold until the end is not an outage.
      if (this.#isHeldByPeer(agreed)) stream.setReceiving(false);
      end(stream);
    }
  }

  /** Opens streams that are new or have a different encoding, retargets those whose address changed, and closes those that were removed. */
  #openStreams(): void {
    const agreed = this.#agreed ?? [];
    for (const [kind, { stream, agreed: before }] of this.#streams) {
      if (agreed.some((each) => each.kind === kind && isCodedAs(each, before))) continue;
      stream.close();
      this.#streams.delete(kind);
    }
    for (const each of agreed) {
      const open = this.#streams.get(each.kind);
      if (open === undefined) this.#streams.set(each.kind, { stream: this.#openStream(each), agreed: each });
      else {
        // An SDP hold may carry no address. A separately negotiated direction always has one.
        if (each.isSending || each.incoming !== undefined) open.stream.retarget(each.remote);
        if (!isReceivedAs(each, open.agreed)) open.stream.recode(this.#receiveOf(each), each.dtmfPayloadType);
        // Silence during the peer's hold does not count as a gap.
        if (this.#isHeldByPeer(open.agreed) && !this.#isHeldByPeer(each)) open.stream.setReceiving(false);
        open.agreed = each;
      }
    }
    this.#direct();
  }

  #receiveOf({ kind, codec, incoming, ptimeMs, receivePayloadTypes }: AgreedStream): NonNullable<MediaStreamInit['receive']> {
    const { name, clockRateHz } = incoming?.codec ?? codec;
    const script = (this.#group[kind] as KindMedia).scriptFor(name, ptimeMs);
    return {
      payloadTypes: receivePayloadTypes,
      clockRateHz,
      codec: kind === 'audio' ? (incoming?.scoredAs ?? name) : null,
      // An Opus sender chooses its own bitrate.
      expectedBitsPerSecond: script === null || script.codec === 'opus' ? null : scriptBitsPerSecond(script),
      expectedPacketsPerSecond: script !== null && kind === 'audio' ? scriptPacketsPerSecond(script) : undefined,
    };
  }

  #openStream(agreed: AgreedStream): MediaStream {
    const { kind, codec, ptimeMs, remote, sendPayloadType, dtmfPayloadType, srtp } = agreed;
    const { scriptFor, series } = this.#group[kind] as KindMedia;
    const { rng, mile } = this.#caller;
    const script = scriptFor(codec.name, ptimeMs);
    const spacingMs = script === null ? 0 : script.cycleMs / script.packets.length;
    return this.#group.engine.openStream({
      port: this.#ports[kind] as MediaPort,
      remote,
      // Each presentation needs a new SSRC, because the previous one has sent an RTCP BYE.
      ssrc: kind === 'content' ? rng.uint32() : this.ssrcs[kind],
      firstSequence: rng.below(0x10000),
      firstTimestamp: rng.uint32(),
      cname: this.cname,
      script,
      sendPayloadType,
      // A random phase keeps calls that were answered in the same millisecond from sending in lockstep.
      startAtMs: this.#startMs + rng.float() * spacingMs,
      receive: this.#receiveOf(agreed),
      dtmfPayloadType,
      srtp,
      series,
      mile,
      onMos: (mos) => this.#caller.scored?.('audio', mos),
      onFirstPacket: (atMs) => this.#heard(atMs),
    });
  }

  /** Applies the negotiated direction, mute and hold to every stream. */
  #direct(): void {
    for (const { stream, agreed } of this.#streams.values()) {
      stream.setSending(agreed.isSending && !this.#isMuted && !this.#isHeld);
      stream.setReceiving(agreed.isReceiving && !this.#isHeld);
    }
  }
}

/** A change of codec, payload type or SRTP key requires a new stream. */
const isCodedAs = (one: AgreedStream, other: AgreedStream): boolean =>
  one.codec.name === other.codec.name && one.sendPayloadType === other.sendPayloadType && keysOf(one) === keysOf(other);

const isReceivedAs = (one: AgreedStream, other: AgreedStream): boolean =>
  one.incoming?.codec.name === other.incoming?.codec.name &&
  one.receivePayloadTypes[0] === other.receivePayloadTypes[0] &&
  one.dtmfPayloadType === other.dtmfPayloadType;

const keysOf = ({ srtp }: AgreedStream): string =>
  srtp === null ? '' : [srtp.send, srtp.receive].map(({ keyAndSalt }) => Buffer.from(keyAndSalt).toString('base64')).join(' ');
