// Builds session descriptions from a LocalSession: an offer, a re-offer (hold, resume, new address), or the skeleton of
// an answer. Re-offers preserve m-line order, payload types and keys (RFC 3264, section 8), and the o= version
// increases only if something changed. sdp-negotiate.ts answers offers and applies answers.

import type { SrtpKey } from '../codec/srtp.ts';
import type { Direction, DtmfFormat, MediaDescription, SdpCodec, SdpCrypto, SessionDescription } from './sdp.ts';
import { KEYFRAME_FEEDBACK, VIDEO_FEEDBACK, writeSdp } from './sdp.ts';

/** The local capabilities for one m-line. */
export interface LocalMedia {
  readonly kind: 'audio' | 'video';
  /** In order of preference, with the payload types to offer. */
  readonly codecs: readonly SdpCodec[];
  readonly port: number;
  /** Null means `port` + 1, or `port` itself if multiplexed. */
  readonly rtcpPort: number | null;
  /** Whether to offer and accept rtcp-mux (RFC 5761). */
  readonly isMuxed: boolean;
  readonly direction: Direction;
  /** Signaled in a=ssrc, with the CNAME that RTCP will carry. Null omits the attribute. */
  readonly ssrc: number | null;
  readonly cname?: string | null;
  /** The sending key, or null for plain RTP. */
  readonly srtp: SrtpKey | null;
  /** Offer and accept telephone-event at the clock rates of the codecs. */
  readonly dtmf: boolean;
  /** Offer and accept comfort noise (RFC 3389) for codecs at 8,000 Hz. */
  readonly comfortNoise?: boolean;
  /** Accepts an additional line on which the peer only sends. It must follow the main medium of its kind. */
  readonly isForwarded?: boolean;
  /** Offer and accept NACKs for video. */
  readonly retransmits?: boolean;
  readonly ptimeMs?: number | null;
  readonly bandwidthKbps?: number | undefined;
}

export interface LocalSession {
  /** Decimal digits, random for each session. */
  readonly sessionId: string;
  /** The local address for receiving media. */
  readonly host: string;
  /** At most one of each kind besides forwarded ones, so that m-lines stay identifiable across re-offers. */
  readonly media: readonly LocalMedia[];
}

const CN: SdpCodec = { payloadType: 13, name: 'CN', clockRateHz: 8000 };

export const isComfortNoise = ({ name }: SdpCodec): boolean => name.toUpperCase() === CN.name;
export const hasComfortNoise = ({ codecs }: MediaDescription): boolean =>
  codecs.some((codec) => codec.payloadType === CN.payloadType && isComfortNoise(codec));
export const withComfortNoise = (codecs: readonly SdpCodec[]): readonly SdpCodec[] =>
  codecs.some(({ clockRateHz }) => clockRateHz === CN.clockRateHz) ? [...codecs, CN] : codecs;

export const sends = (direction: Direction): boolean => direction === 'sendrecv' || direction === 'sendonly';
export const receives = (direction: Direction): boolean => direction === 'sendrecv' || direction === 'recvonly';

export function directionFrom(isSending: boolean, isReceiving: boolean): Direction {
  if (isSending) return isReceiving ? 'sendrecv' : 'sendonly';
  return isReceiving ? 'recvonly' : 'inactive';
}

/**
 * Returns the session with every line on hold: this side stops receiving but keeps sending, as with music on hold. The
 * re-offer is `makeOffer(withHold(local), previous)`.
 */
export function withHold(local: LocalSession): LocalSession {
  return { ...local, media: local.media.map((media) => ({ ...media, direction: directionFrom(sends(media.direction), false) })) };
}

/**
 * Builds an offer for all of `local.media`. For a re-offer, `previous` is the last description that this side sent
 * (offer or answer). The re-offer has exactly its lines, formats and keys (RFC 3264, 8), and rejected lines stay
 * rejected. Address, port and direction come from `local`, and the version increases if anything changes. Hold is
 * `makeOffer(withHold(local), previous)`, and resume is `makeOffer(local, previous)`.
 */
export function makeOffer(local: LocalSession, previous?: SessionDescription): SessionDescription {
  const { host, media: wanted } = local;
  if (previous === undefined)
    return buildDescription(
      local,
      wanted.map((media) => offerLine(media, host)),
    );
  const queue = [...wanted];
  const lines = previous.media.map((line) => {
    const at = line.port === 0 ? -1 : queue.findIndex(({ kind }) => kind === line.kind);
    if (at < 0) return rejectedLine(line);
    const media = queue.splice(at, 1)[0] as LocalMedia;
    const { port, ssrc, cname = null, direction } = media;
    return { ...line, host, port, rtcp: rtcpOf(media), ssrc, cname, direction };
  });
  return buildDescription(local, lines, previous);
}

/** Builds a local description from these lines. If it replaces `previous` and differs from it, it gets the next version. */
export function buildDescription(local: LocalSession, media: MediaDescription[], previous?: SessionDescription): SessionDescription {
  const { sessionId, host } = local;
  const description = { originUser: '-', sessionId, sessionVersion: '1', host, media };
  if (previous === undefined) return description;
  const sameVersion = { ...description, sessionId: previous.sessionId, sessionVersion: previous.sessionVersion };
  if (writeSdp(sameVersion) === writeSdp(previous)) return sameVersion;
  return { ...sameVersion, sessionVersion: String(BigInt(previous.sessionVersion) + 1n) };
}

/** Returns the m-line that offers all local capabilities. */
export function offerLine(media: LocalMedia, host: string): MediaDescription {
  const { kind, port, isMuxed, direction, ssrc, cname = null, srtp, ptimeMs = null } = media;
  const codecs = media.comfortNoise === true ? withComfortNoise(media.codecs) : media.codecs;
  const videoFeedback = media.retransmits === true ? VIDEO_FEEDBACK : KEYFRAME_FEEDBACK;
  const dtmf = media.dtmf ? dtmfFormats(codecs) : [];
  return {
    kind,
    port,
    protocol: srtp === null ? 'RTP/AVP' : 'RTP/SAVP',
    formats: formatsOf(codecs, dtmf),
    host,
    rtcp: rtcpOf(media),
    isMuxed,
    direction,
    codecs,
    dtmf,
    ptimeMs,
    ssrc,
    cname,
    crypto: srtp === null ? [] : [cryptoLine(srtp, 1)],
    mid: null,
    feedback: kind === 'video' ? videoFeedback : undefined,
    bandwidthKbps: media.bandwidthKbps,
  };
}

const rtcpOf = ({ port, rtcpPort }: LocalMedia): MediaDescription['rtcp'] =>
  rtcpPort === null || rtcpPort === port + 1 ? null : { port: rtcpPort, host: null };

export const formatsOf = (codecs: readonly SdpCodec[], dtmf: readonly DtmfFormat[]): string =>
  [...codecs, ...dtmf].map(({ payloadType }) => payloadType).join(' ');

/** Uses the conventional payload type 101 for the lowest clock rate, and the next free ones for the others. */
function dtmfFormats(codecs: readonly SdpCodec[]): DtmfFormat[] {
  const usedTypes = new Set(codecs.map(({ payloadType }) => payloadType));
  let payloadType = 100;
  const rates = [...new Set(codecs.map(({ clockRateHz }) => clockRateHz))].sort((a, b) => a - b);
  return rates.map((clockRateHz) => {
    do payloadType++;
    while (usedTypes.has(payloadType));
    return { payloadType, clockRateHz };
  });
}

export const cryptoLine = ({ suite, keyAndSalt }: SrtpKey, tag: number): SdpCrypto => ({ tag, suite, keyAndSalt });

/** Returns a rejected m-line: port 0, with only the formats repeated (RFC 3264, 6). */
export const rejectedLine = ({ kind, protocol, formats, mid }: MediaDescription): MediaDescription => ({
  kind,
  port: 0,
  protocol,
  formats,
  host: '',
  rtcp: null,
  isMuxed: false,
  direction: 'inactive',
  codecs: [],
  dtmf: [],
  ptimeMs: null,
  ssrc: null,
  cname: null,
  crypto: [],
  mid,
});
