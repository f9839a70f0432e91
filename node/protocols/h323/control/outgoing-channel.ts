// Manages the outgoing logical channel of one media kind (H.245, C.4). Many peers need the same codec both ways, so it
// prefers the codec that the peer already sends, then the master's first choice (C.4.1.3), and tries the next after a
// rejection. The session decides when the channel is needed.

import type { H323Address } from '../addresses.ts';
import type { OpenLogicalChannelAck } from '../codec/h245-channels.ts';
import {
  commonFormat,
  type H245Codec,
  type H245Format,
  H264,
  isSameCodec,
  macroblockRateMaxOf,
  macroblocksMaxOf,
  payloadTypeOf,
} from './formats.ts';
import type { IncomingChannels } from './incoming-channels.ts';
import type { PeerCapabilities } from './peer-capabilities.ts';
import { type ChannelProposal, readAddress, rtcpAddressFor, SESSION_IDS, writeProposal } from './proposal.ts';
import type { H245Context } from './session-context.ts';
import type { ChannelKind, LogicalChannel } from './types.ts';

/** Each kind cycles through a separate range of channel numbers, above those of the Fast Connect proposals. */
const FIRST_NUMBERS = { audio: 101, video: 1101, content: 2101 } as const;
const NUMBERS_PER_KIND = 1000;
/** A peer that counts G.722 frames in tens of milliseconds must not receive a packet every 2 ms. */
const PTIME_MS_MIN = 10;

export class OutgoingChannel {
  readonly kind: ChannelKind;
  /** The channel that is open or requested. It has the peer's addresses once it is open. */
  proposal: ChannelProposal | null = null;
  /** Why no channel can be opened. Cleared when the peer sends new capabilities. */
  failure: { readonly rejection: string; readonly detail: string } | null = null;
  /** Number of the last closed channel, until the close is acknowledged. */
  closingNumber: number | null = null;
  readonly #context: H245Context;
  #openedCount = 0;
  #sessionId = 0;
  #rejected: readonly { readonly codec: H245Codec; readonly cause: string }[] = [];
  #requestedCodec: H245Codec | null = null;
  #flowBitsPerSecond = Infinity;

  constructor(context: H245Context, kind: ChannelKind) {
    this.#context = context;
    this.kind = kind;
  }

  isOpen(): boolean {
    return this.proposal !== null && this.proposal.rtp !== null;
  }

  nextNumber(): number {
    return FIRST_NUMBERS[this.kind] + (this.#openedCount % NUMBERS_PER_KIND);
  }

  channel(peer: PeerCapabilities | null): LogicalChannel | null {
    if (!this.proposal?.rtp) return null;
    const { format, payloadType, isNonInterleaved, rtp, rtcp } = this.proposal;
    const { kind, codec, size, bitsPerSecond = Infinity } = format;
    const { media } = this.#context.init;
    const limit = Math.min(this.#flowBitsPerSecond, bitsPerSecond < media[kind]!.bitsPerSecond ? bitsPerSecond : Infinity);
    // Without telephone events, DTMF uses H.245. Fast Connect may have chosen the same payload type before the peer
    // signaled its type for events.
    const hasEvents = kind === 'audio' && media.hasTelephoneEvents && limit > 0 && peer?.eventsPayloadType !== payloadType;
    return {
      kind,
      direction: 'send',
      codec,
      payloadType,
      ptimeMs: kind === 'audio' ? Math.max(PTIME_MS_MIN, size) : null,
      dtmfPayloadType: hasEvents ? (peer?.eventsPayloadType ?? null) : null,
      bitsPerSecondMax: limit === Infinity ? undefined : limit,
      limits: codec === H264 ? { isSingleNalUnit: !isNonInterleaved, macroblocksMax: macroblocksMaxOf(format) } : undefined,
      macroblocksPerSecondMax: codec === H264 ? macroblockRateMaxOf(format) : undefined,
      rtp,
      rtcp: rtcp ?? rtcpAddressFor(rtp),
    };
  }

  /** Returns the formats not tried yet, best first. */
  candidates(peer: PeerCapabilities, isMaster: boolean): H245Format[] {
    const pairs: { readonly format: H245Format; readonly peerRank: number }[] = [];
    for (const ours of this.#context.localCapabilities.formats) {
      if (ours.kind !== this.kind || this.#rejected.some(({ codec }) => codec === ours.codec)) continue;
      const peerRank = peer.formats.findIndex((theirs) => isSameCodec(ours, theirs));
      if (peerRank >= 0) pairs.push({ format: commonFormat(ours, peer.formats[peerRank]!), peerRank });
    }
    if (!isMaster) pairs.sort((one, other) => one.peerRank - other.peerRank);
    return pairs.map(({ format }) => format);
  }

  /** Opens a channel, unless one exists or opening has failed. */
  open(peer: PeerCapabilities, isMaster: boolean, receivers: IncomingChannels): void {
    if (this.proposal !== null || this.failure !== null) return;
    const { kind } = this;
    const opposite = receivers.newestOf(kind);
    const candidates = this.candidates(peer, isMaster);
    const preferred = this.#requestedCodec ?? opposite?.channel.codec;
    const format = candidates.find(({ codec }) => codec === preferred) ?? candidates[0];
    if (format === undefined) return this.#failForCodecs(peer);
    const defaultType = payloadTypeOf(format.codec);
    this.proposal = {
      number: this.nextNumber(),
      isReverse: false,
      format,
      sessionId: opposite?.sessionId ?? (isMaster || kind !== 'content' ? SESSION_IDS[kind] : this.#sessionId),
      payloadType: kind === 'audio' && defaultType === peer.eventsPayloadType ? defaultType + 1 : defaultType,
      isNonInterleaved: peer.hasNonInterleaved === true,
      rtp: null,
      rtcp: this.#context.init.media[kind]!.rtcp,
    };
    this.#openedCount++;
    this.#context.expect(kind);
    this.#context.send({ request: { openLogicalChannel: writeProposal(this.proposal) } });
  }

  /** Takes over a channel that Fast Connect opened. */
  adopt(proposal: ChannelProposal & { readonly rtp: H323Address }): void {
    this.proposal = proposal;
    this.#openedCount++;
    this.#context.emitChannels();
  }

  onAck(ack: OpenLogicalChannelAck): void {
    if (this.proposal === null || this.isOpen()) return;
    const parameters = ack.forwardMultiplexAckParameters?.h2250LogicalChannelAckParameters;
    const rtp = readAddress(parameters?.mediaChannel);
    if (!parameters || rtp === null) return this.fail('no-address', 'the acknowledgment has no media address');
    const payloadType = parameters.dynamicRTPPayloadType ?? this.proposal.payloadType;
    this.proposal = { ...this.proposal, payloadType, rtp, rtcp: readAddress(parameters.mediaControlChannel) };
    this.#sessionId = parameters.sessionID ?? this.proposal.sessionId;
    if (parameters.flowControlToZero) this.#flowBitsPerSecond = 0;
    this.#context.settle(this.kind);
    this.#context.emitChannels();
  }

  /** The request stays pending for the next codec, because a resolved conflict is not a failure. */
  onReject(cause: string): void {
    if (this.proposal === null) return;
    this.#rejected = [...this.#rejected, { codec: this.proposal.format.codec, cause }];
    this.#drop();
  }

  /** `peer` is null while paused. The first set need not list what Fast Connect already opened. */
  onCapabilities(peer: PeerCapabilities | null, isFirst: boolean): void {
    const format = this.proposal?.format;
    this.retry();
    if (peer === null) {
      this.#sessionId = 0;
      this.#requestedCodec = null;
      this.close();
    } else if (format && !isFirst && !peer.formats.some((theirs) => isSameCodec(theirs, format))) this.close();
    else if (this.kind === 'audio' && this.isOpen()) this.#context.emitChannels();
  }

  retry(): void {
    this.failure = null;
    this.#rejected = [];
  }

  switchTo(codec: H245Codec): void {
    this.#requestedCodec = codec;
    this.failure = null;
    if (this.proposal?.format.codec !== codec) this.close();
  }

  limit(bitsPerSecond: number): void {
    if (this.isOpen() && bitsPerSecond !== this.#flowBitsPerSecond) this.#context.emitChannels();
    this.#flowBitsPerSecond = bitsPerSecond;
  }

  fail(rejection: string, detail: string): void {
    this.failure = { rejection, detail: `${this.kind}: ${detail}` };
    this.#context.settle(this.kind, rejection);
    this.close(rejection === 'timeout' ? 'lcse' : 'user');
  }

  close(source: 'user' | 'lcse' = 'user'): void {
    this.#context.cancelWait(this.kind);
    if (this.proposal === null) return;
    this.closingNumber = this.proposal.number;
    const closeLogicalChannel = { forwardLogicalChannelNumber: this.closingNumber, source: { [source]: null }, reason: { unknown: null } };
    this.#context.send({ request: { closeLogicalChannel } });
    this.#drop();
  }

  #drop(): void {
    if (this.isOpen()) this.#context.emitChannels();
    this.proposal = null;
    this.#flowBitsPerSecond = Infinity;
  }

  #failForCodecs(peer: PeerCapabilities): void {
    const rejections = this.#rejected.map(({ codec, cause }) => `${codec.name} (${cause})`);
    if (rejections.length > 0) return this.fail('rejected', `the peer rejected ${rejections.join(', ')}`);
    const theirs = new Set(peer.formats.filter(({ kind }) => kind === this.kind).map(({ codec }) => codec.name));
    const ours = this.#context.init.media[this.kind]!.codecs;
    this.fail('no-common-codec', `offered ${ours.join(', ')}, but the peer accepts ${[...theirs].join(', ') || 'no supported codec'}`);
  }
}
