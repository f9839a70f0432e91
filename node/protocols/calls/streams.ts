// Maps the negotiated media of one call to streams of the packet engine, one per media kind. Streams open with the
// call, follow renegotiation, and obey hold and mute. Negotiation itself belongs to the endpoint type's signaling. RTP
// is sent only to the run's allowed targets, whatever address the peer signals.

import type { EndpointContext } from '../../api/endpoint.ts';
import { addressText } from '../../base/host-port.ts';
import type { ExampleWriter } from '../../base/trace/session-history.ts';
import { allowsSilence } from '../../stats/delivery-account.ts';
import { callStatsOf, mergeTotals, NOTHING_RECEIVED } from '../clients/call-stats.ts';
import type { CallStats } from '../clients/types.ts';
import { QUALITY_INTERVAL_MS } from '../media/emodel.ts';
import type { MediaPort, MediaStream, MediaStreamInit, StreamDirection } from '../media/engine/engine-types.ts';
import { audioListenerOf, mediaHistoryOf } from '../media/history/media-history.ts';
import { randomStart, scriptBitsPerSecond, scriptPacketsPerSecond } from '../media/packet-script.ts';
import { SendStamps } from '../media/send-stamp.ts';
import { describeClip, describeExcess } from '../media/sources-clips.ts';
import { stampableScriptOf } from '../media/stamp-filler.ts';
import type { MeetingMember } from '../meetings/member.ts';
import type { CallExpectations } from './call-expectations.ts';
import { DeclinedStreams, REQUESTED_KINDS } from './declined-streams.ts';
import { describeSilence } from './error-reporting.ts';
import { ForwardedVideos } from './forwarded-videos.ts';
import type { MediaGroup, MediaKindResources, MediaPorts } from './media-group.ts';
import type { MediaKind } from './media-options.ts';
import { allowsComfortNoise, hasSameEncoding, hasSameReceiveFormat, type NegotiatedStream } from './negotiated-stream.ts';
import { identifyStream } from './stream-identity.ts';
import type { CallMedia, UnmeasuredReason } from './types.ts';

/** The cause of the generator's error if `describeUnsendable` finds a reason. */
export const UNSENDABLE_FILE = 'media-file-unsendable';
/** The cause for `describeDeclined`. A peer may decline video for reasons of its own, so this error is the target's. */
export const DECLINED_FILE = 'media-file-declined';

/** Ten seconds of audio in 20 ms packets, which is two RTCP intervals. */
const UNREPORTED_PACKETS_MAX = 500;

/** The endpoint that owns the call. */
export type CallOwner = Pick<EndpointContext, 'rng' | 'runStartMs' | 'impairedLink' | 'reportScore' | 'streamPolicy' | 'expect' | 'fail'> &
  Partial<Pick<EndpointContext, 'endpointIndex' | 'stopAtMs'>>;

interface OpenStream {
  readonly stream: MediaStream;
  negotiated: NegotiatedStream;
  /** Where packets go. During a hold, this can differ from the negotiated address. */
  destination: NegotiatedStream['remote'];
  /** Whether the stream is in the delivery account now. */
  isExpected: boolean;
}

export class CallStreams implements CallMedia {
  /** Stream identifiers that can be signaled to the peer in advance. */
  readonly cname: string;
  readonly ssrcs: Readonly<Record<'audio' | 'video', number>>;
  /** Asks the peer for a keyframe through signaling. */
  requestFastUpdate: (() => void) | null = null;
  readonly #group: MediaGroup;
  readonly #ports: MediaPorts;
  readonly #owner: CallOwner;
  readonly #streams = new Map<MediaKind, OpenStream>();
  /** Null until the first negotiation completes. */
  #negotiated: readonly NegotiatedStream[] | null = null;
  /**
   * Media kinds that have been bidirectional. If the peer later switches one to send-only, it has put the call on hold
   * and need not send at all.
   */
  readonly #wasTwoWay = new Set<MediaKind>();
  readonly #declined: DeclinedStreams;
  #forwardedLines: readonly NegotiatedStream[] = [];
  /** Null unless the peer has offered additional videos. */
  #forwarded: ForwardedVideos | null = null;
  #isCaller = false;
  #hasPeerReported = false;
  #hasEmptyAudioReport = false;
  /** Media kinds of which a usable interval has arrived. */
  readonly #begun = new Set<MediaKind>();
  /** Describes the peer's streams that this side has rejected. */
  readonly #rejections: Partial<Record<MediaKind, string>> = {};
  /** Null until the call is established. */
  #expectations: CallExpectations | null = null;
  #onError: (cause: string, detail: string) => void = () => {};
  /** The video packets received by the previous check, or null if video has not been expected ever since. */
  #videoPacketsAtCheck: number | null = null;
  #hasReportedVideo = false;
  /** The totals of the streams that have been closed. */
  #closed = NOTHING_RECEIVED;
  #mos: number | null = null;
  #isMuted = false;
  /** Null unless the caller takes turns. */
  #isTalking: boolean | null = null;
  #member: MeetingMember | null = null;
  #isHeld = false;
  #isLost = false;
  #isStarted = false;
  #startMs = 0;
  #onFirstPacket: (atMs: number) => void = () => {};

  constructor(group: MediaGroup, ports: MediaPorts, owner: CallOwner) {
    const { rng } = owner;
    this.#group = group;
    this.#ports = ports;
    this.#owner = owner;
    this.#declined = new DeclinedStreams(group);
    this.cname = rng.uint32().toString(36);
    this.ssrcs = { audio: rng.uint32(), video: rng.uint32() };
  }

  /**
   * Applies the result of a negotiation, with at most one entry per media kind besides forwarded videos. Streams added to a
   * running call start at `atMs`. Returns an error message if a remote address is not an allowed target, and null otherwise.
   */
  applyNegotiated(negotiated: readonly NegotiatedStream[], atMs = this.#group.nowMs()): string | null {
    for (const { isSending, isReceiving, isForwarded, remote } of negotiated) {
      // RTCP is sent to the source of a forwarded video.
      if (!(isForwarded ? isReceiving : isSending)) continue;
      const refusal = this.#describeRefusal(remote);
      if (refusal !== null) return refusal;
    }
    this.#negotiated = negotiated.filter(({ isForwarded }) => !isForwarded);
    this.#forwardedLines = negotiated.filter(({ isForwarded, isReceiving }) => isForwarded && isReceiving);
    this.#declined.recordPromises(negotiated);
    this.#startMs = atMs;
    for (const { kind, isSending, isReceiving } of negotiated) if (isSending && isReceiving) this.#wasTwoWay.add(kind);
    if (this.#isStarted) this.#openStreams();
    return null;
  }

  /** Explains why an address is not an allowed target, or returns null. */
  #describeRefusal(remote: NegotiatedStream['remote']): string | null {
    try {
      this.#group.admitTarget(addressText(remote));
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Explains why the peer cannot receive one of the group's media files as negotiated, or returns null. */
  describeUnsendable(negotiated: readonly NegotiatedStream[]): string | null {
    for (const { kind, isSending, codec, limits } of negotiated) {
      const { clip, scriptFor } = this.#group[kind] as MediaKindResources;
      if (clip === undefined || limits === undefined || !isSending) continue;
      const excess = describeExcess(clip, limits, scriptFor(codec.name, null, limits.isSingleNalUnit) !== null);
      if (excess !== null) return excess;
    }
    return null;
  }

  /** Explains that the negotiation left no video stream for the group's media file. Returns null if there is no such file. */
  describeDeclined(kind: string): string | null {
    const clip = kind === 'video' ? this.#group.video?.clip : undefined;
    if (clip === undefined) return null;
    return `the peer accepts no video for ${describeClip(clip)}; if it lacks that codec or size, send a file that it supports`;
  }

  start(atMs: number, onFirstPacket: (atMs: number) => void): void {
    this.#onFirstPacket = onFirstPacket;
    if (this.#isStarted) {
      if (this.#packetsReceivedOf('audio') + this.#packetsReceivedOf('video') > 0) this.#notifyFirstPacket(atMs);
      return;
    }
    this.#isStarted = true;
    this.#startMs = atMs;
    this.#openStreams();
  }

  expectDelivery(expectations: CallExpectations, onError: (cause: string, detail: string) => void, isCaller = false): void {
    this.#isCaller = isCaller;
    this.#expectations = expectations;
    this.#onError = onError;
    if (this.#expects('video')) this.#videoPacketsAtCheck = this.#packetsReceivedOf('video');
    this.#applyExpectations();
  }

  /** Reports the first packet of any stream, once. */
  #notifyFirstPacket(atMs: number): void {
    const notify = this.#onFirstPacket;
    this.#onFirstPacket = () => {};
    notify(atMs);
  }

  writeHistory(writer: ExampleWriter): void {
    for (const { kind, remote } of this.#negotiated ?? []) {
      const port = this.#ports[kind];
      if (port !== null && kind !== 'content') identifyStream(writer, { port, remote, ssrc: this.ssrcs[kind] });
    }
  }

  setMuted(isMuted: boolean): void {
    this.#isMuted = isMuted;
    this.#applyDirections();
  }

  setTalking(isTalking: boolean): void {
    if (isTalking === this.#isTalking) return;
    this.#isTalking = isTalking;
    this.#applyDirections();
  }

  setMember(member: MeetingMember): boolean {
    if (!this.#isStarted) this.#member = member;
    return !this.#isStarted;
  }

  expectsAudio(): boolean {
    return !this.#isHeld && this.#expects('audio');
  }

  expectsVideo(): boolean {
    return !this.#isHeld && this.#expects('video');
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Sets local hold: nothing is sent, and incoming media is neither measured nor expected. */
  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.#applyDirections();
  }

  sendDtmf(digits: string): number | null {
    const audio = this.#streams.get('audio');
    if (audio === undefined) return null;
    const { dtmfPayloadType, hasInbandDtmf, isSending } = audio.negotiated;
    // The address of a peer that only sends has not been checked yet.
    if (!isSending && this.#describeRefusal(audio.destination) !== null) return null;
    return dtmfPayloadType !== null || (hasInbandDtmf && isSending) ? audio.stream.sendDtmf(digits) : null;
  }

  sendKeyframe(kind: MediaKind): void {
    this.#streams.get(kind)?.stream.sendKeyframe();
  }

  /** Content streams are never required to deliver packets. */
  expectsPackets(): boolean {
    if (this.#isHeld || this.#isMutedEcho(this.#mainKind())) return false;
    return this.#negotiated === null || this.#requires('audio') || this.#requires('video');
  }

  /** Whether the stream is negotiated, and the scenario does not allow it to be silent now. */
  #requires(kind: MediaKind): boolean {
    return this.#expects(kind) && !allowsSilence(this.#owner.streamPolicy?.(`${kind}-in`), this.#begun.has(kind));
  }

  /** Whether a mute has stopped all outgoing packets. */
  #isSilenced(): boolean {
    return this.#isMuted && (this.#group.whenMuted ?? 'nothing') === 'nothing';
  }

  /** An echo has nothing to return until the mute ends. */
  #isMutedEcho(kind: MediaKind): boolean {
    return this.#isSilenced() && this.#streams.get(kind)?.stream.pause() === 'echo';
  }

  /** A forwarding bridge leaves the first video line silent. If that line does carry video, the others may be static slides. */
  #isForwarded(kind: MediaKind): boolean {
    return kind === 'video' && this.#forwarded !== null && !this.#streams.get(kind)?.stream.totals().packetsUsable;
  }

  #expects(kind: MediaKind): boolean {
    if (this.#isForwarded(kind)) return this.#forwardedLines.length > 0;
    return this.#negotiated?.some((each) => each.kind === kind && each.isReceiving && !this.#isHeldByPeer(each)) === true;
  }

  /** If each direction is negotiated separately, closing the outgoing one does not imply a hold. */
  #isHeldByPeer({ kind, isSending, incoming }: NegotiatedStream): boolean {
    return !isSending && incoming === undefined && this.#wasTwoWay.has(kind);
  }

  /** Video does not substitute for audio, because an overloaded bridge may forward video while its audio mixer is dead. */
  #mainKind(): MediaKind {
    return this.#requires('audio') || this.#negotiated === null ? 'audio' : 'video';
  }

  packetsReceived(): number {
    return this.#packetsReceivedOf(this.#mainKind());
  }

  #packetsReceivedOf(kind: MediaKind): number {
    if (this.#isForwarded(kind)) return this.#forwarded?.totals().packetsReceived ?? 0;
    return this.#streams.get(kind)?.stream.totals().packetsUsable ?? 0;
  }

  stats(): CallStats {
    const open = [...this.#streams.values()].map(({ stream }) => stream.totals());
    return callStatsOf([this.#closed, this.#forwarded?.totals() ?? NOTHING_RECEIVED, ...open], this.#mos);
  }

  unmeasured(): UnmeasuredReason[] {
    const reasons: UnmeasuredReason[] = [];
    const audio = this.#streams.get('audio')?.stream;
    const { packetsSent = 0, roundTripMs = null } = audio?.totals() ?? {};
    const isReportDue = this.#hasEmptyAudioReport || packetsSent >= UNREPORTED_PACKETS_MAX;
    const lacksReports = isReportDue && !this.#hasPeerReported && roundTripMs === null;
    if (lacksReports && this.#group.expectsReports !== false) reasons.push('no-rtcp');
    if (audio !== undefined && this.#requires('audio') && this.#isPausedThroughout(audio)) reasons.push('peer-silent');
    const isRefused = ({ kind, isSending }: NegotiatedStream): boolean => kind !== 'content' && !isSending && !this.#wasTwoWay.has(kind);
    if (this.#negotiated?.some(isRefused)) reasons.push('not-sending');
    return reasons;
  }

  /** A dead mixer looks the same, so this is an excuse only in a call that a raised `firstPacketTimeout` has kept alive. */
  #isPausedThroughout(stream: MediaStream): boolean {
    const hasWaited = this.#group.nowMs() - this.#startMs > QUALITY_INTERVAL_MS;
    return hasWaited && stream.pause() === 'peer' && stream.totals().packetsUsable === 0;
  }

  checkDeclined(): void {
    for (const kind of REQUESTED_KINDS) {
      const isAllowed = allowsSilence(this.#owner.streamPolicy?.(`${kind}-in`), this.#begun.has(kind));
      const refusal = isAllowed ? null : this.#declined.takeUnreported(kind);
      if (refusal !== null) this.#onError('media-declined', this.#rejections[kind] ?? refusal);
    }
  }

  markLost(): void {
    this.#isLost = true;
    for (const { stream } of this.#streams.values()) stream.markLost();
  }

  checkVideo(withinMs: number): void {
    const video = this.#streams.get('video');
    const previous = this.#videoPacketsAtCheck;
    const isDue = video?.isExpected && this.#requires('video') && !this.#isMutedEcho('video');
    this.#videoPacketsAtCheck = isDue ? this.#packetsReceivedOf('video') : null;
    if (previous === null || previous !== this.#videoPacketsAtCheck) return;
    video?.stream.markLost();
    if (this.#hasReportedVideo) return;
    this.#hasReportedVideo = true;
    const hint = this.#describeDiscarded('video', withinMs) ?? 'audio is arriving, but video is not';
    this.#onError(previous === 0 ? 'media-silent' : 'media-lost', describeSilence(withinMs, hint));
  }

  silenceHint(withinMs: number): string | null {
    const kind = this.#mainKind();
    const hasVideo = kind === 'audio' && this.#packetsReceivedOf('video') > (this.#videoPacketsAtCheck ?? 0);
    return this.#describeDiscarded(kind, withinMs) ?? (hasVideo ? 'video is arriving, but audio is not' : this.#describePause(kind));
  }

  #describePause(kind: MediaKind): string | null {
    const hasBegun = this.packetsReceived() > 0;
    if (this.#isSilenced() && !hasBegun) return 'the endpoint is muted, and the peer may be waiting for its first packet';
    if (this.#streams.get(kind)?.stream.pause() !== 'peer') return null;
    return hasBegun
      ? 'the peer has paused; if that is intended, raise media.idleTimeout'
      : "the peer's RTCP shows that it has sent none; if it suppresses silence, raise media.firstPacketTimeout";
  }

  #describeDiscarded(kind: MediaKind, withinMs: number): string | null {
    return this.#ports[kind]?.describeDiscarded(this.#group.nowMs() - withinMs) ?? null;
  }

  /** Records that this side has rejected the peer's stream of a kind, or with null that it has accepted one since. */
  setRejection(kind: MediaKind, detail: string | null): void {
    if (detail === null) delete this.#rejections[kind];
    else this.#rejections[kind] = detail;
  }

  rejection(): string | null {
    return this.#rejections[this.#mainKind()] ?? null;
  }

  leave(): void {
    this.#forwarded?.sendBye();
    this.#endStreams((stream) => stream.sendBye());
  }

  close(): void {
    this.#forwarded?.setLines([]);
    this.#endStreams((stream) => this.#closeStream(stream));
    this.#streams.clear();
  }

  #closeStream(stream: MediaStream): void {
    this.#closed = mergeTotals([this.#closed, stream.close()]);
  }

  #endStreams(end: (stream: MediaStream) => void): void {
    for (const { stream, negotiated } of this.#streams.values()) {
      // Silence from a peer that keeps the call on hold until the end is not an outage.
      if (this.#isHeldByPeer(negotiated)) stream.setReceiving(false);
      const wasPausedThroughout = this.#isPausedThroughout(stream);
      end(stream);
      // An echo has had nothing to return to a caller that was muted all along. `firstPacketTimeout` limits that wait.
      const { packetsSent, packetsUsable } = stream.totals();
      if (wasPausedThroughout || (this.#isSilenced() && !this.#isLost && packetsSent + packetsUsable === 0))
        this.#expectations?.setExpecting(negotiated.kind, false);
    }
  }

  /** Opens streams that are new or have a different encoding, retargets those whose address changed, and closes those that were removed. */
  #openStreams(): void {
    const negotiated = this.#negotiated ?? [];
    for (const [kind, { stream, negotiated: previous }] of this.#streams) {
      if (negotiated.some((each) => each.kind === kind && hasSameEncoding(each, previous))) continue;
      this.#closeStream(stream);
      this.#expectations?.setExpecting(kind, false);
      this.#expectations?.measure(kind, 'out', null);
      this.#streams.delete(kind);
    }
    for (const each of negotiated) {
      const open = this.#streams.get(each.kind);
      if (open === undefined)
        this.#streams.set(each.kind, { stream: this.#openStream(each), negotiated: each, destination: each.remote, isExpected: false });
      else {
        // An SDP hold may carry no address. A separately negotiated direction always has one.
        if (each.isSending || each.incoming !== undefined) {
          open.stream.retarget(each.remote);
          open.destination = each.remote;
        }
        if (!hasSameReceiveFormat(each, open.negotiated)) open.stream.setReceiveFormat(this.#receiveConfig(each), each.dtmfPayloadType);
        // Silence during the peer's hold does not count as a gap.
        if (this.#isHeldByPeer(open.negotiated) && !this.#isHeldByPeer(each)) open.stream.setReceiving(false);
        open.negotiated = each;
      }
    }
    this.#openForwarded();
    this.#applyDirections();
  }

  #openForwarded(): void {
    if (this.#forwarded === null && this.#forwardedLines.length === 0) return;
    this.#forwarded ??= new ForwardedVideos({
      openStream: (line, overrides) => this.#openStream(line, { ...overrides, ssrc: this.#owner.rng.uint32() }),
      onUsable: (ratio) => {
        if (this.#isForwarded('video')) this.#onUsable('video', 'in', ratio);
      },
    });
    this.#forwarded.setLines(this.#forwardedLines);
  }

  #receiveConfig(negotiated: NegotiatedStream): NonNullable<MediaStreamInit['receive']> {
    const { kind, codec, incoming, ptimeMs, receivePayloadTypes, dtmfReceivePayloadType } = negotiated;
    const { name, clockRateHz } = incoming?.codec ?? codec;
    const script = (this.#group[kind] as MediaKindResources).scriptFor(name, ptimeMs);
    return {
      payloadTypes: receivePayloadTypes,
      dtmfPayloadType: dtmfReceivePayloadType,
      clockRateHz,
      codec: kind === 'audio' ? (incoming?.scoredAs ?? name) : null,
      videoCodec: kind === 'video' ? name : undefined,
      // An Opus sender chooses its own bitrate.
      expectedBitsPerSecond: script === null || script.codec === 'opus' ? null : scriptBitsPerSecond(script),
      expectedPacketsPerSecond: script !== null && kind === 'audio' ? scriptPacketsPerSecond(script) : undefined,
    };
  }

  #openStream(negotiated: NegotiatedStream, overrides?: Partial<MediaStreamInit>): MediaStream {
    const { kind, codec, ptimeMs, remote, sendPayloadType, dtmfPayloadType, srtp, limits } = negotiated;
    const { scriptFor, series } = this.#group[kind] as MediaKindResources;
    const { rng, runStartMs, impairedLink } = this.#owner;
    const camera = kind === 'video' ? this.#member?.camera : undefined;
    const source = scriptFor(codec.name, ptimeMs, limits?.isSingleNalUnit, this.#owner.endpointIndex);
    const script = source && camera ? stampableScriptOf(source, camera) : source;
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
      ...randomStart(script, this.#startMs, rng),
      receive: this.#receiveConfig(negotiated),
      dtmfPayloadType,
      srtp,
      series,
      impairedLink,
      ...(kind === 'audio' && this.#member && { voice: this.#member.voice, judge: this.#member }),
      listener: kind === 'audio' ? audioListenerOf(this.#owner, this.#member) : undefined,
      stamps: new SendStamps(this.#group.runId, runStartMs),
      ...(kind === 'video' && this.#videoHooks(negotiated)),
      camera,
      onUsable: (direction, ratio) => {
        if (direction === 'out' || !this.#isForwarded(kind)) this.#onUsable(kind, direction, ratio);
      },
      expectsReports: this.#group.expectsReports,
      onEmptyReport: () => {
        this.#hasEmptyAudioReport ||= kind === 'audio';
      },
      onMediaTimeout: (detail) => this.#onError('media-timeout', `outgoing ${kind}: ${detail}`),
      onQuality: (interval) => mediaHistoryOf(this.#owner)?.addQuality(kind === 'audio' ? kind : 'video', interval),
      onMos: (mos) => {
        this.#mos = mos;
        this.#owner.reportScore?.('audio', mos);
      },
      onFirstPacket: (atMs) => {
        if (kind === 'content') this.#expectations?.setExpecting(kind, true);
        if (this.#forwarded !== null) this.#applyExpectations();
        this.#notifyFirstPacket(atMs);
      },
      ...overrides,
    });
  }

  #videoHooks({ acceptsPli }: NegotiatedStream): Partial<MediaStreamInit> {
    const { pictures } = this.#group;
    const viewer = this.#member?.viewer;
    const frameRule = {
      isExcused: () => this.#owner.impairedLink?.isLossy === true || viewer?.hasLossySender === true,
      onIncomplete: (detail: string) => this.#requires('video') && this.#owner.fail('video-incomplete', detail),
    };
    return {
      sampleVideo: pictures?.of(this.#owner),
      watchVideo: viewer?.watchVideo,
      frameRule: pictures?.isRequired || viewer?.hasView ? frameRule : undefined,
      // A peer that has not agreed to PLI still gets it, because some follow it regardless.
      requestFastUpdate: acceptsPli ? undefined : () => this.requestFastUpdate?.(),
    };
  }

  #onUsable(kind: MediaKind, direction: StreamDirection, ratio: number | null): void {
    if (direction === 'out' || kind === 'content' || this.#streams.get(kind)?.isExpected)
      this.#expectations?.measure(kind, direction, ratio);
    this.#hasPeerReported ||= direction === 'out' && ratio !== null;
    if (direction === 'out' || !ratio || this.#begun.has(kind)) return;
    this.#begun.add(kind);
    if (!this.#requires(kind)) this.#setRequired(kind, false);
  }

  /** Sets whether silence counts as loss. */
  #setRequired(kind: MediaKind, isRequired: boolean): void {
    const isForwarded = this.#isForwarded(kind);
    this.#streams.get(kind)?.stream.setExpecting(isRequired && !isForwarded);
    if (kind === 'video') this.#forwarded?.setExpecting(isRequired && isForwarded);
  }

  /** Applies the negotiated direction, mute and hold to every stream. */
  #applyDirections(): void {
    const { whenMuted = 'nothing' } = this.#group;
    const sendsSilence = this.#isTalking === false || (this.#isMuted && whenMuted !== 'nothing');
    if (!this.expectsAudio()) this.#member?.interrupt();
    for (const { stream, negotiated } of this.#streams.values()) {
      stream.setSending(negotiated.isSending && !this.#isSilenced() && !this.#isHeld);
      const silence = whenMuted === 'comfort-noise' && allowsComfortNoise(negotiated) ? whenMuted : 'silence';
      if (negotiated.kind === 'audio' && (whenMuted !== 'nothing' || this.#isTalking !== null))
        stream.setSilence(sendsSilence ? silence : null);
      stream.setReceiving(negotiated.isReceiving && !this.#isHeld);
    }
    this.#applyExpectations();
  }

  /** Content is measured while it arrives but is never overdue, because a slide can be static for minutes. */
  #applyExpectations(): void {
    for (const [kind, open] of this.#streams) {
      const isExpected = this.#expectations !== null && kind !== 'content' && !this.#isHeld && this.#expects(kind);
      this.#setRequired(kind, isExpected && this.#requires(kind));
      if (isExpected !== open.isExpected) this.#expectations?.setExpecting(kind, isExpected);
      if (kind === 'content' && (this.#isHeld || !this.#expects(kind))) this.#expectations?.setExpecting(kind, false);
      if (kind === 'video' && !isExpected) this.#videoPacketsAtCheck = null;
      open.isExpected = isExpected;
    }
    this.#expectDeclined();
  }

  #expectDeclined(): void {
    const state = { negotiated: this.#negotiated, isRequesting: this.#isCaller && !this.#isHeld, expectsAudio: this.#expects('audio') };
    for (const kind of REQUESTED_KINDS) {
      const wasDeclined = this.#declined.has(kind);
      this.#declined.update(kind, state);
      if (this.#declined.has(kind)) this.#expectations?.setExpecting(kind, true);
      else if (wasDeclined) this.#expectations?.setExpecting(kind, this.#streams.get(kind)?.isExpected === true);
    }
  }
}
