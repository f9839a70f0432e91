// SDP offer/answer (RFC 3264) for audio and video over RTP: builds answers and derives the negotiated parameters. Each
// m-line is answered in position, and an unacceptable one gets port 0 and a reason. Our answers select one codec (plus
// telephone-event) with the offerer's payload types, but answers that list several codecs or renumber them are
// understood. Security is never downgraded: a local line with a key requires SAVP. Offers are built in sdp-offer.ts.

import type { SrtpKey } from '../codec/srtp.ts';
import { macroblockRateOfLevel, macroblocksOfLevel, parseProfileLevelId } from '../codec/video/h264-levels.ts';
import type { RateLimits, ReceiverLimits } from '../codec/video/types.ts';
import type { Direction, DtmfFormat, MediaDescription, SdpCodec, SdpCrypto, SessionDescription } from './sdp.ts';
import {
  buildDescription,
  cryptoLine,
  directionFrom,
  formatsOf,
  hasComfortNoise,
  isComfortNoise,
  type LocalMedia,
  type LocalSession,
  offerLine,
  receives,
  rejectedLine,
  sends,
  withComfortNoise,
} from './sdp-offer.ts';

/** Why an m-line is not used. `unused`: port 0 already in the offer. `declined`: port 0 in the answer. */
export type MediaRejectReason = 'unused' | 'declined' | 'kind' | 'protocol' | 'codec' | 'security';

export interface RejectedMedia {
  readonly isRejected: true;
  readonly kind: string;
  readonly index: number;
  readonly reason: MediaRejectReason;
}

export interface AcceptedMedia {
  readonly isRejected: false;
  readonly kind: 'audio' | 'video';
  /** Position of the m-line. */
  readonly index: number;
  /** Index into LocalSession.media. */
  readonly localIndex: number;
  /** The local direction: whether this side may send, and may expect to receive. */
  readonly direction: Direction;
  readonly codec: SdpCodec;
  readonly sendPayloadType: number;
  /** Payload types of all negotiated codecs that have the clock rate of `codec`, beginning with its own. */
  readonly receivePayloadTypes: readonly number[];
  /** Payload types for sending and receiving DTMF, or null if not negotiated. */
  readonly dtmfPayloadType: number | null;
  readonly dtmfReceivePayloadType: number | null;
  /**
   * `host` is '0.0.0.0' during a legacy hold, in which case `direction` does not send. `rtcpPort` is null if RTCP is
   * multiplexed. RTCP goes to `host` even if a=rtcp names another, so that load goes to one address.
   */
  readonly remote: { readonly host: string; readonly port: number; readonly rtcpPort: number | null; readonly ssrc: number | null };
  readonly isMuxed: boolean;
  readonly srtp: { readonly send: SrtpKey; readonly receive: SrtpKey } | null;
  /** The packet time that the peer requested. */
  readonly ptimeMs: number | null;
  /** Video only. */
  readonly rateLimits?: RateLimits | undefined;
  /** Whether the peer has agreed to picture loss indications (RFC 4585, 4.2). */
  readonly acceptsPli?: boolean | undefined;
}

export type SdpMediaOutcome = RejectedMedia | AcceptedMedia;

/**
 * Why a whole exchange fails. For an offer, it is the reason of its first line (respond with 488). An answer can also
 * fail to match the offer.
 */
export type SdpRejection = MediaRejectReason | 'media-count' | 'media-kind';

export type SdpAnswerResult =
  | { readonly ok: true; readonly answer: SessionDescription; readonly agreed: readonly SdpMediaOutcome[] }
  | { readonly ok: false; readonly rejection: SdpRejection };

export type ApplyAnswerResult =
  { readonly ok: true; readonly agreed: readonly SdpMediaOutcome[] } | { readonly ok: false; readonly rejection: SdpRejection };

const SUITE = 'AES_CM_128_HMAC_SHA1_80';
const SUITE_KEY_BYTES = 30;
/** Supported profiles. AVPF (RFC 4585) only permits more RTCP. */
const PROTOCOLS: ReadonlyMap<string, { readonly isSecure: boolean }> = new Map([
  ['RTP/AVP', { isSecure: false }],
  ['RTP/AVPF', { isSecure: false }],
  ['RTP/SAVP', { isSecure: true }],
  ['RTP/SAVPF', { isSecure: true }],
]);

/** c=0.0.0.0 is the legacy hold of RFC 2543. Nothing may be sent to it (RFC 3264, 8.4). */
const isLegacyHold = (media: MediaDescription): boolean => media.host === '0.0.0.0' || media.host === '::';

/** Derives the local direction from the desired one and the peer's m-line. */
function ourDirection(wanted: Direction, other: MediaDescription): Direction {
  const maySend = receives(other.direction) && !isLegacyHold(other);
  return directionFrom(sends(wanted) && maySend, receives(wanted) && sends(other.direction));
}

/**
 * Answers an offer. The first acceptable m-line of each kind gets the local medium of that kind. Fails only if lines
 * were offered and none is acceptable. For a re-offer, `previous` is the last description that this side sent.
 */
export function answerOffer(offer: SessionDescription, local: LocalSession, previous?: SessionDescription): SdpAnswerResult {
  const lines: MediaDescription[] = [];
  const outcomes: SdpMediaOutcome[] = [];
  const unassigned = new Set(local.media.keys());
  for (const [index, offered] of offer.media.entries()) {
    const matched = offered.port === 0 ? 'unused' : matchOffer(offered, local, unassigned);
    if (typeof matched === 'string') {
      lines.push(rejectedLine(offered));
      outcomes.push({ isRejected: true, kind: offered.kind, index, reason: matched });
      continue;
    }
    unassigned.delete(matched.localIndex);
    const line = answerLine(offered, matched, local.host);
    lines.push(line);
    outcomes.push(toAcceptedMedia(index, matched, line, offered));
  }
  const rejection = rejectionOf(outcomes);
  return rejection === null ? { ok: true, answer: buildDescription(local, lines, previous), agreed: outcomes } : { ok: false, rejection };
}

/** Returns null if any line was accepted or none was requested. */
function rejectionOf(outcomes: readonly SdpMediaOutcome[]): MediaRejectReason | null {
  if (outcomes.some(({ isRejected }) => !isRejected)) return null;
  for (const media of outcomes) if (media.isRejected && media.reason !== 'unused') return media.reason;
  return null;
}

interface Match {
  readonly localIndex: number;
  readonly media: LocalMedia;
  /** As the peer wrote it. */
  readonly codec: SdpCodec;
  readonly sdes: SdpCrypto | null;
}

function matchOffer(offered: MediaDescription, local: LocalSession, unassigned: ReadonlySet<number>): Match | MediaRejectReason {
  const localIndex = [...unassigned].find((index) => local.media[index]?.kind === offered.kind);
  if (localIndex === undefined) return 'kind';
  const media = local.media[localIndex] as LocalMedia;
  if (media.isForwarded === true && receives(offered.direction)) return 'kind';
  const protocol = PROTOCOLS.get(offered.protocol);
  if (protocol === undefined) return 'protocol';
  const sdes = protocol.isSecure ? (offered.crypto.find(isSupportedCrypto) ?? null) : null;
  if (protocol.isSecure ? media.srtp === null || sdes === null : media.srtp !== null) return 'security';
  const codec = media.codecs.map((ours) => bestMatch(ours, offered.codecs)).find((found) => found !== undefined);
  return codec === undefined ? 'codec' : { localIndex, media, codec, sdes };
}

/** Prefers the H.264 profile that this side sends. */
function bestMatch(ours: SdpCodec, offered: readonly SdpCodec[]): SdpCodec | undefined {
  const matches = offered.filter((theirs) => isSameCodec(ours, theirs));
  return matches.find((theirs) => profileLevelOf(theirs)?.profile === profileLevelOf(ours)?.profile) ?? matches[0];
}

/** MKIs and session parameters change the packet format, and are not supported. */
const isSupportedCrypto = ({ suite, keyAndSalt, changesPacketFormat }: SdpCrypto): boolean =>
  suite === SUITE && keyAndSalt.length === SUITE_KEY_BYTES && !changesPacketFormat;

/** H.264 must also match in packetization-mode (RFC 6184, 8.2.2). Any profile and level can be received, because nothing is decoded. */
function isSameCodec(a: SdpCodec, b: SdpCodec): boolean {
  if (a.clockRateHz !== b.clockRateHz || (a.channels ?? 1) !== (b.channels ?? 1)) return false;
  const name = a.name.toUpperCase();
  return name === b.name.toUpperCase() && (name !== 'H264' || packetizationMode(a) === packetizationMode(b));
}

const packetizationMode = ({ fmtp = '' }: SdpCodec): string => /(?:^|;)\s*packetization-mode\s*=\s*(\d)/i.exec(fmtp)?.[1] ?? '0';

function profileLevelOf({ fmtp = '' }: SdpCodec): ReturnType<typeof parseProfileLevelId> | undefined {
  const id = /(?:^|;)\s*profile-level-id\s*=\s*([0-9a-f]{6})/i.exec(fmtp)?.[1];
  return id === undefined ? undefined : parseProfileLevelId(id);
}

/** Returns 0 if the format lacks the parameter. */
const numericParameter = ({ fmtp = '' }: SdpCodec, name: string): number =>
  Number(new RegExp(`(?:^|;)\\s*${name}\\s*=\\s*(\\d+)`, 'i').exec(fmtp)?.[1] ?? 0);

/** In H.264, max-mbps extends the level (RFC 6184, 8.1). VP8 and VP9 have max-fr. */
export function rateLimitsOf(codec: SdpCodec, { bandwidthKbps = 0, framesPerSecond }: MediaDescription): RateLimits {
  const level = profileLevelOf(codec)?.level;
  return {
    bitsPerSecondMax: 1000 * bandwidthKbps,
    framesPerSecondMax: numericParameter(codec, 'max-fr') || framesPerSecond,
    macroblocksPerSecondMax: Math.max(numericParameter(codec, 'max-mbps'), level === undefined ? 0 : macroblockRateOfLevel(level)),
  };
}

/** Reads the limits of a peer's video format. In H.264, max-fs extends the level (RFC 6184, 8.1). */
export function receiverLimitsOf(codec: SdpCodec): ReceiverLimits {
  const profileLevel = profileLevelOf(codec);
  const frameSize = numericParameter(codec, 'max-fs');
  return {
    isSingleNalUnit: codec.name.toUpperCase() === 'H264' && packetizationMode(codec) === '0',
    profile: profileLevel?.profile,
    macroblocksMax: Math.max(frameSize, profileLevel === undefined ? 0 : macroblocksOfLevel(profileLevel.level)) || undefined,
  };
}

function answerLine(offered: MediaDescription, { media, codec, sdes }: Match, host: string): MediaDescription {
  const line = offerLine(media, host);
  const isMuxed = offered.isMuxed && media.isMuxed;
  const event = media.dtmf ? dtmfFor(codec, offered.dtmf) : undefined;
  const codecs = media.comfortNoise === true && hasComfortNoise(offered) ? withComfortNoise([codec]) : [codec];
  const dtmf = event === undefined ? [] : [event];
  return {
    ...line,
    protocol: offered.protocol,
    formats: formatsOf(codecs, dtmf),
    rtcp: isMuxed ? null : line.rtcp,
    isMuxed,
    direction: ourDirection(media.direction, offered),
    codecs,
    dtmf,
    crypto: sdes === null || media.srtp === null ? [] : [cryptoLine(media.srtp, sdes.tag)],
    mid: offered.mid,
    feedback: line.feedback && offered.feedback?.filter((name) => line.feedback?.includes(name)),
  };
}

/** Events use the audio's clock rate (RFC 4733, 2.1). If only the usual 8,000 Hz is offered, that is used as a fallback. */
const dtmfFor = (codec: SdpCodec, dtmf: readonly DtmfFormat[]): DtmfFormat | undefined =>
  dtmf.find(({ clockRateHz }) => clockRateHz === codec.clockRateHz) ?? dtmf.find(({ clockRateHz }) => clockRateHz === 8000);

/** `ours` is the m-line that was sent, and `theirs` the one that was received. */
function toAcceptedMedia(
  index: number,
  { localIndex, media, codec, sdes }: Match,
  ours: MediaDescription,
  theirs: MediaDescription,
): AcceptedMedia {
  const isMuxed = ours.isMuxed && theirs.isMuxed;
  const send = dtmfFor(codec, theirs.dtmf);
  const receive = send === undefined ? undefined : ours.dtmf.find(({ clockRateHz }) => clockRateHz === send.clockRateHz);
  const rtcpPort = isMuxed ? null : (theirs.rtcp?.port ?? (theirs.port < 65_535 ? theirs.port + 1 : null));
  return {
    isRejected: false,
    kind: media.kind,
    index,
    localIndex,
    direction: ourDirection(ours.direction, theirs),
    codec,
    sendPayloadType: codec.payloadType,
    receivePayloadTypes: ours.codecs
      .filter((ourCodec) => ourCodec.clockRateHz === codec.clockRateHz && theirs.codecs.some((other) => isSameCodec(ourCodec, other)))
      .sort((one, other) => Number(isSameCodec(other, codec)) - Number(isSameCodec(one, codec)))
      .map(({ payloadType }) => payloadType),
    dtmfPayloadType: receive === undefined ? null : (send?.payloadType ?? null),
    dtmfReceivePayloadType: receive?.payloadType ?? null,
    remote: { host: theirs.host, port: theirs.port, rtcpPort, ssrc: theirs.ssrc },
    isMuxed,
    srtp: sdes === null || media.srtp === null ? null : { send: media.srtp, receive: { suite: SUITE, keyAndSalt: sdes.keyAndSalt } },
    ptimeMs: theirs.ptimeMs,
    rateLimits: media.kind === 'video' ? rateLimitsOf(codec, theirs) : undefined,
    acceptsPli: theirs.feedback?.includes('nack pli'),
  };
}

/**
 * Returns the media negotiated by an answer to our `offer`, which was built from `local`. The answer's first codec is
 * used for sending, and codecs that were not offered are ignored. Fails if the lines do not match the offer or none is
 * accepted.
 */
export function applyAnswer(offer: SessionDescription, answer: SessionDescription, local: LocalSession): ApplyAnswerResult {
  if (answer.media.length !== offer.media.length) return { ok: false, rejection: 'media-count' };
  const outcomes: SdpMediaOutcome[] = [];
  const unassigned = new Set(local.media.keys());
  for (const [index, ours] of offer.media.entries()) {
    const theirs = answer.media[index] as MediaDescription;
    if (theirs.kind !== ours.kind) return { ok: false, rejection: 'media-kind' };
    const localIndex = [...unassigned].find((at) => ours.port !== 0 && local.media[at]?.kind === ours.kind);
    if (localIndex !== undefined) unassigned.delete(localIndex);
    const matched = localIndex === undefined ? 'unused' : matchAnswer(ours, theirs, localIndex, local);
    if (typeof matched === 'string') outcomes.push({ isRejected: true, kind: ours.kind, index, reason: matched });
    else outcomes.push(toAcceptedMedia(index, matched, ours, theirs));
  }
  const rejection = rejectionOf(outcomes);
  return rejection === null ? { ok: true, agreed: outcomes } : { ok: false, rejection };
}

function matchAnswer(ours: MediaDescription, theirs: MediaDescription, localIndex: number, local: LocalSession): Match | MediaRejectReason {
  if (theirs.port === 0) return 'declined';
  const isSecure = PROTOCOLS.get(ours.protocol)?.isSecure ?? false;
  if (PROTOCOLS.get(theirs.protocol)?.isSecure !== isSecure) return 'protocol';
  const sdes = theirs.crypto.find((line) => isSupportedCrypto(line) && ours.crypto.some(({ tag }) => tag === line.tag)) ?? null;
  if (isSecure && sdes === null) return 'security';
  const codec = theirs.codecs.find((other) => !isComfortNoise(other) && ours.codecs.some((ourCodec) => isSameCodec(ourCodec, other)));
  if (codec === undefined) return 'codec';
  return { localIndex, media: local.media[localIndex] as LocalMedia, codec, sdes: isSecure ? sdes : null };
}
