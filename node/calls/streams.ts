// The media of one call as streams of the packet engine, one for each kind that was agreed on: opened when the call
// opens, moved and closed as agreements change, directed by hold and mute. How an agreement comes about is the type's
// signalling. RTP goes only where the run's targets allow, whatever a peer says.

import { uriHost } from '../base/host-port.ts';
import type { EndpointContext } from '../endpoints/endpoint.ts';
import type { MediaPort, MediaStream, MediaStreamInit, RemoteMedia, SrtpKey } from '../media/engine-types.ts';
import { scriptBitsPerSecond, scriptPacketsPerSecond } from '../media/packet-script.ts';
import type { KindMedia, MediaGroup, MediaPorts } from './media-group.ts';
import type { MediaKind } from './media-options.ts';
import type { CallMedia } from './types.ts';

/** What was agreed on with the peer for one kind of media. */
export interface AgreedStream {
  readonly kind: MediaKind;
  /** Ours: may we send, may we expect to receive. */
  readonly isSending: boolean;
  readonly isReceiving: boolean;
  readonly codec: { readonly name: string; readonly clockRateHz: number };
  /** Where each direction is agreed on by itself: what comes in, and the codec whose figures its MOS takes. */
  readonly incoming?: { readonly codec: AgreedStream['codec']; readonly scoredAs: string };
  readonly sendPayloadType: number;
  readonly receivePayloadTypes: readonly number[];
  /** Of telephone-event (RFC 4733); null: the peer does not take it. */
  readonly dtmfPayloadType: number | null;
  readonly remote: RemoteMedia;
  /** How long the peer wants our packets to be; null: it does not say. */
  readonly ptimeMs: number | null;
  readonly srtp: { readonly send: SrtpKey; readonly receive: SrtpKey } | null;
}

/** The endpoint whose call it is. */
export type Caller = Pick<EndpointContext, 'rng' | 'mile' | 'scored'>;

interface OpenStream {
  readonly stream: MediaStream;
  agreed: AgreedStream;
}

export class CallStreams implements CallMedia {
  /** What peers may be told of our streams beforehand. */
  readonly cname: string;
  readonly ssrcs: Readonly<Record<'audio' | 'video', number>>;
  readonly #group: MediaGroup;
  readonly #ports: MediaPorts;
  readonly #caller: Caller;
  readonly #streams = new Map<MediaKind, OpenStream>();
  /** Null before anything was agreed on. */
  #agreed: readonly AgreedStream[] | null = null;
  /** Kinds that went both ways once: when the peer then only sends, it holds, and need not even do that. */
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
   * Takes over what was agreed, first or again, each kind once; or says why RTP may not go where the peer wants it.
   * Streams that are new in a running call begin at `atMs`.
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

  /** Of whichever stream is first. */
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

  /** Held by us: nothing is sent, and what comes in is neither measured nor missed. */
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

  /** Content is never missed. */
  expectsPackets(): boolean {
    return !this.#isHeld && (this.#agreed === null || this.#expects('audio') || this.#expects('video'));
  }

  #expects(kind: MediaKind): boolean {
    return this.#agreed?.some((each) => each.kind === kind && each.isReceiving && !this.#isHeldByPeer(each)) === true;
  }

  /** Where each direction is agreed on by itself, the end of ours says nothing of the other. */
  #isHeldByPeer({ kind, isSending, incoming }: AgreedStream): boolean {
    return !isSending && incoming === undefined && this.#wasTwoWay.has(kind);
  }

  /** Pictures do not make up for sound: an overloaded bridge may forward them while its mixer is dead. */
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
    return stranger ?? (this.#expects('audio') && this.#receivedOf('video') > 0 ? 'it is the audio that is missed' : null);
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
      // Whoever holds the call to its end did not fall silent.
      if (this.#isHeldByPeer(agreed)) stream.setReceiving(false);
      end(stream);
    }
  }

  /** Opens what is new or coded otherwise than before, moves what has moved, closes what is gone. */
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
        // Who holds by SDP may name no address; a direction that is agreed on by itself always has one.
        if (each.isSending || each.incoming !== undefined) open.stream.retarget(each.remote);
        if (!isReceivedAs(each, open.agreed)) open.stream.recode(this.#receiveOf(each), each.dtmfPayloadType);
        // The silence of a peer that held is no gap.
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
      // What a peer makes of opus is its own choice.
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
      // Each presentation is a source of its own: the one before has said goodbye.
      ssrc: kind === 'content' ? rng.uint32() : this.ssrcs[kind],
      firstSequence: rng.below(0x10000),
      firstTimestamp: rng.uint32(),
      cname: this.cname,
      script,
      sendPayloadType,
      // Calls that were answered in the same millisecond must not send in the same millisecond for ever.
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

  /** What every stream sends and measures now. */
  #direct(): void {
    for (const { stream, agreed } of this.#streams.values()) {
      stream.setSending(agreed.isSending && !this.#isMuted && !this.#isHeld);
      stream.setReceiving(agreed.isReceiving && !this.#isHeld);
    }
  }
}

/** Another codec, number or key makes it another stream. */
const isCodedAs = (one: AgreedStream, other: AgreedStream): boolean =>
  one.codec.name === other.codec.name && one.sendPayloadType === other.sendPayloadType && keysOf(one) === keysOf(other);

const isReceivedAs = (one: AgreedStream, other: AgreedStream): boolean =>
  one.incoming?.codec.name === other.incoming?.codec.name &&
  one.receivePayloadTypes[0] === other.receivePayloadTypes[0] &&
  one.dtmfPayloadType === other.dtmfPayloadType;

const keysOf = ({ srtp }: AgreedStream): string =>
  srtp === null ? '' : [srtp.send, srtp.receive].map(({ keyAndSalt }) => Buffer.from(keyAndSalt).toString('base64')).join(' ');
