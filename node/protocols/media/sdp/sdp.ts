// Types, parser and serializer for session descriptions (SDP, RFC 8866), limited to what RTP offer/answer needs; other
// lines are skipped. sdp-transform splits the lines, and this module validates what it lets through (ports above
// 65,535, addresses with a TTL or count, unreadable m-lines), so malformed input returns a failure and never throws.
// Serialization uses string concatenation, which is twice as fast as the library's writer and runs twice per call.
// Negotiation is in sdp-negotiate.ts.

import { type MediaDescription as SplitMedia, parse as splitLines } from 'sdp-transform';
import { bufferOf } from '../../../base/byte-source.ts';

export type Direction = 'sendrecv' | 'sendonly' | 'recvonly' | 'inactive';

export interface SdpCodec {
  readonly payloadType: number;
  /** As written. Compared case-insensitively. */
  readonly name: string;
  readonly clockRateHz: number;
  /** Defaults to 1. */
  readonly channels?: number;
  /** Format parameters (a=fmtp) as written. */
  readonly fmtp?: string;
}

/** A telephone-event format (RFC 4733), one for each clock rate that the audio formats have. */
export interface DtmfFormat {
  readonly payloadType: number;
  readonly clockRateHz: number;
}

/** One a=crypto line (RFC 4568) that has one inline key. */
export interface SdpCrypto {
  readonly tag: number;
  readonly suite: string;
  /** Master key and salt. */
  readonly keyAndSalt: Uint8Array;
  /** The peer asks for a master key identifier, or for a parameter such as UNENCRYPTED_SRTP. Neither is ever written. */
  readonly changesPacketFormat?: true;
}

export interface MediaDescription {
  /** 'audio', 'video', or any other media type, which is kept so that it can be rejected in position. */
  readonly kind: string;
  /** 0 if the line is rejected or no longer used. */
  readonly port: number;
  /** RTP/AVP, RTP/SAVP, RTP/AVPF ... */
  readonly protocol: string;
  /** The m-line's formats as written. An answer repeats them when it rejects the line. */
  readonly formats: string;
  /** From the media-level or session-level c= line, with IPv6 unbracketed. '0.0.0.0' is the legacy hold. Empty only on a rejected line. */
  readonly host: string;
  /** a=rtcp (RFC 3605). Null means the RTP port + 1. */
  readonly rtcp: { readonly port: number; readonly host: string | null } | null;
  /** a=rtcp-mux (RFC 5761). */
  readonly isMuxed: boolean;
  readonly direction: Direction;
  /** In order of preference, excluding telephone-event and formats without a name. */
  readonly codecs: readonly SdpCodec[];
  readonly dtmf: readonly DtmfFormat[];
  readonly ptimeMs: number | null;
  /** The first a=ssrc (RFC 5576). */
  readonly ssrc: number | null;
  readonly cname: string | null;
  readonly crypto: readonly SdpCrypto[];
  /** a=mid (RFC 5888), repeated by an answer. */
  readonly mid: string | null;
  /** The entries of VIDEO_FEEDBACK that a=rtcp-fb lists. */
  readonly feedback?: readonly string[] | undefined;
  /** b=AS, or b=TIAS of the peer. */
  readonly bandwidthKbps?: number | undefined;
  /** a=framerate, rounded up. */
  readonly framesPerSecond?: number | undefined;
}

/** The RTCP messages that request a keyframe (RFC 4585, RFC 5104). */
export const KEYFRAME_FEEDBACK = ['nack pli', 'ccm fir'];
/** Adds requests for retransmission (RFC 4585, 6.2.1). */
export const VIDEO_FEEDBACK = ['nack', ...KEYFRAME_FEEDBACK];

export interface SessionDescription {
  readonly originUser: string;
  /** A decimal string, because peers use 64-bit values. */
  readonly sessionId: string;
  readonly sessionVersion: string;
  /** From the session-level c= line, or else from o=. */
  readonly host: string;
  readonly media: readonly MediaDescription[];
}

/** `no-media` means that there is no m-line, and `bad-media` that one cannot be parsed. */
export type SdpFailureKind =
  'too-large' | 'garbage' | 'origin' | 'no-media' | 'too-many-media' | 'bad-media' | 'bad-port' | 'bad-connection';

export type SdpParseResult =
  | { readonly ok: true; readonly description: SessionDescription }
  | { readonly ok: false; readonly failure: { readonly kind: SdpFailureKind; readonly detail: string } };

/** Browsers with many candidates write 10 kB. This limits the cost of a malicious body to about 10 ms. */
export const SDP_CHARACTERS_MAX = 32_768;
/** A forwarding bridge offers a line for each participant. Every one must be answered, so the limit bounds amplification. */
export const SDP_MEDIA_MAX = 128;

/** Static payload types, which need no rtpmap (RFC 3551, section 6). G722 is signaled as 8,000 Hz although it samples at 16,000. */
const STATIC_FORMATS: ReadonlyMap<number, { readonly name: string; readonly clockRateHz: number }> = new Map(
  [
    [0, 'PCMU', 8000] as const,
    [3, 'GSM', 8000] as const,
    [4, 'G723', 8000] as const,
    [8, 'PCMA', 8000] as const,
    [9, 'G722', 8000] as const,
    [13, 'CN', 8000] as const,
    [15, 'G728', 8000] as const,
    [18, 'G729', 8000] as const,
    [26, 'JPEG', 90_000] as const,
    [31, 'H261', 90_000] as const,
    [34, 'H263', 90_000] as const,
  ].map(([payloadType, name, clockRateHz]) => [payloadType, { name, clockRateHz }]),
);

/** `25070/1` means one port (RFC 8866, 5.14), which the library's grammar does not support. */
const ONE_PORT = /^(m=\w+ \d+)\/1(?= )/gm;

const HOST = /^[A-Za-z0-9.:_-]{1,255}$/;

/** Thrown during parsing and caught in parseSdp. */
class SdpError extends Error {
  readonly kind: SdpFailureKind;
  constructor(kind: SdpFailureKind, detail: string) {
    super(detail);
    this.kind = kind;
  }
}

/** Returns an integer from 0 to `max`, or null. sdp-transform converts digits to a number, but leaves overlong ones as a string. */
export function parseSdpInteger(value: unknown, max: number): number | null {
  const number = typeof value === 'number' ? value : typeof value === 'string' && /^\d{1,10}$/.test(value) ? Number(value) : -1;
  return Number.isInteger(number) && number >= 0 && number <= max ? number : null;
}

/**
 * Parses a session description and never throws. Unknown lines and formats are skipped, and m-lines of any kind are
 * kept. It fails if v=0 is not first, o= or m= is missing, an m-line is unreadable, a port exceeds 65,535, or a line
 * that is not rejected has no address or one with a TTL or count.
 */
export function parseSdp(text: string): SdpParseResult {
  try {
    return { ok: true, description: readDescription(text) };
  } catch (error) {
    if (!(error instanceof SdpError)) throw error;
    return { ok: false, failure: { kind: error.kind, detail: error.message } };
  }
}

function readDescription(text: string): SessionDescription {
  if (text.length > SDP_CHARACTERS_MAX) throw new SdpError('too-large', `${text.length} characters`);
  if (!/^v=0[\r\n]/.test(text)) throw new SdpError('garbage', `does not begin with v=0: ${JSON.stringify(text.slice(0, 40))}`);
  const { origin, connection, direction = 'sendrecv', media } = splitLines(text.replace(ONE_PORT, '$1'));
  const sessionId = String(origin?.sessionId ?? '');
  const sessionVersion = String(origin?.sessionVersion ?? '');
  if (!/^\d{1,20}$/.test(sessionId) || !/^\d{1,20}$/.test(sessionVersion)) throw new SdpError('origin', 'no valid o= line');
  if (media.length === 0) throw new SdpError('no-media', 'no m= line');
  if (media.length > SDP_MEDIA_MAX) throw new SdpError('too-many-media', `${media.length} m= lines`);
  const host = readHost(connection?.ip) ?? readHost(origin.address) ?? '';
  return {
    originUser: String(origin.username),
    sessionId,
    sessionVersion,
    host,
    media: media.map((lines) => readMedia(lines, readHost(connection?.ip), direction)),
  };
}

/** Rejects anything that is not a plain host, such as an address with a TTL or count, because load goes to one host. */
function readHost(ip: unknown): string | null {
  return typeof ip === 'string' && HOST.test(ip) ? ip : null;
}

function readMedia(lines: SplitMedia, sessionHost: string | null, sessionDirection: Direction): MediaDescription {
  // A line that does not match the library's grammar has no fields at all.
  if (typeof lines.type !== 'string' || lines.payloads === undefined || lines.payloads === '') {
    throw new SdpError('bad-media', 'an m= line that is not "media port protocol formats"');
  }
  const port = parseSdpInteger(lines.port, 65_535);
  if (port === null) throw new SdpError('bad-port', `m=${lines.type} ${String(lines.port).slice(0, 20)}`);
  const host = lines.connection === undefined ? sessionHost : readHost(lines.connection.ip);
  if (host === null && port !== 0) throw new SdpError('bad-connection', `no unicast address for m=${lines.type}`);
  const ssrc = parseSdpInteger(lines.ssrcs?.[0]?.id, 0xffff_ffff);
  const cname = ssrc === null ? undefined : lines.ssrcs?.find(({ id, attribute }) => id === ssrc && attribute === 'cname')?.value;
  return {
    kind: lines.type,
    port,
    protocol: lines.protocol,
    formats: String(lines.payloads),
    host: host ?? '',
    rtcp: readRtcp(lines.rtcp),
    isMuxed: lines.rtcpMux !== undefined,
    direction: lines.direction ?? sessionDirection,
    ...readFormats(lines),
    ptimeMs: typeof lines.ptime === 'number' && lines.ptime > 0 && lines.ptime <= 1000 ? lines.ptime : null,
    ssrc,
    cname: cname === undefined ? null : String(cname),
    crypto: (lines.crypto ?? []).flatMap(readCrypto),
    mid: lines.mid === undefined ? null : String(lines.mid),
    feedback:
      lines.rtcpFb && VIDEO_FEEDBACK.filter((name) => lines.rtcpFb?.some(({ type, subtype = '' }) => `${type} ${subtype}`.trim() === name)),
    bandwidthKbps: readBandwidthKbps(lines),
    framesPerSecond: parseSdpInteger(Math.ceil(Number(lines.framerate)), 1000) ?? undefined,
  };
}

/** b=AS is in kbit/s, and b=TIAS in bit/s (RFC 3890). */
function readBandwidthKbps({ bandwidth = [] }: SplitMedia): number | undefined {
  const line = bandwidth.find(({ type }) => type === 'AS' || type === 'TIAS');
  const limit = parseSdpInteger(line?.limit, 0xffff_ffff);
  return limit === null ? undefined : Math.ceil(limit / (line?.type === 'AS' ? 1 : 1000));
}

function readRtcp(rtcp: SplitMedia['rtcp']): MediaDescription['rtcp'] {
  if (rtcp === undefined) return null;
  const port = parseSdpInteger(rtcp.port, 65_535);
  if (port === null) throw new SdpError('bad-port', `a=rtcp:${String(rtcp.port).slice(0, 20)}`);
  return { port, host: readHost(rtcp.address) };
}

export function readFormats(lines: SplitMedia): Pick<MediaDescription, 'codecs' | 'dtmf'> {
  const codecs: SdpCodec[] = [];
  const dtmf: DtmfFormat[] = [];
  const seen = new Set<number>();
  for (const token of String(lines.payloads).split(' ')) {
    const payloadType = parseSdpInteger(token, 127);
    if (payloadType === null || seen.has(payloadType)) continue;
    seen.add(payloadType);
    const rtpmap = lines.rtp.find(({ payload }) => payload === payloadType);
    const name = rtpmap === undefined ? STATIC_FORMATS.get(payloadType)?.name : String(rtpmap.codec);
    const clockRateHz = rtpmap === undefined ? STATIC_FORMATS.get(payloadType)?.clockRateHz : parseSdpInteger(rtpmap.rate, 1_000_000);
    if (!name || !clockRateHz) continue;
    if (name.toLowerCase() === 'telephone-event') dtmf.push({ payloadType, clockRateHz });
    else {
      const channels = parseSdpInteger(rtpmap?.encoding, 255) ?? 1;
      const fmtp = lines.fmtp.find(({ payload }) => payload === payloadType)?.config;
      codecs.push({
        payloadType,
        name,
        clockRateHz,
        ...(channels > 1 ? { channels } : {}),
        ...(fmtp === undefined ? {} : { fmtp: String(fmtp) }),
      });
    }
  }
  return { codecs, dtmf };
}

/** RFC 4568, section 9.2: inline:key[|lifetime][|MKI:bytes]. A line with several keys or an unreadable key is ignored. */
function readCrypto(line: NonNullable<SplitMedia['crypto']>[number]): SdpCrypto[] {
  const tag = parseSdpInteger(line.id, 999_999_999);
  const parts = /^inline:([A-Za-z0-9+/]{1,200}={0,2})(?:\|(?:2\^)?\d{1,15})?(\|\d{1,9}:\d{1,3})?$/.exec(String(line.config));
  if (tag === null || parts === null) return [];
  const [, key = '', mki] = parts;
  const crypto = { tag, suite: String(line.suite), keyAndSalt: Uint8Array.from(Buffer.from(key, 'base64')) };
  return [mki === undefined && line.sessionConfig === undefined ? crypto : { ...crypto, changesPacketFormat: true }];
}

const addressOf = (host: string): string => (host.includes(':') ? `IN IP6 ${host}` : `IN IP4 ${host}`);

/**
 * Serializes a description in the line order of RFC 8866, section 5. An m-line gets a c= line only if its host differs
 * from the session's.
 */
export function writeSdp(description: SessionDescription): string {
  const { originUser, sessionId, sessionVersion, host, media } = description;
  const address = addressOf(host);
  let text = `v=0\r\no=${originUser} ${sessionId} ${sessionVersion} ${address}\r\ns=-\r\nc=${address}\r\nt=0 0\r\n`;
  for (const line of media) text += writeMedia(line, host);
  return text;
}

function writeMedia(media: MediaDescription, sessionHost: string): string {
  let text = `m=${media.kind} ${media.port} ${media.protocol} ${media.formats}\r\n`;
  if (media.host !== sessionHost && media.host !== '') text += `c=${addressOf(media.host)}\r\n`;
  if (media.bandwidthKbps !== undefined) text += `b=AS:${media.bandwidthKbps}\r\n`;
  if (media.framesPerSecond !== undefined) text += `a=framerate:${media.framesPerSecond}\r\n`;
  if (media.mid !== null) text += `a=mid:${media.mid}\r\n`;
  for (const codec of media.codecs) {
    text += writeCodec(codec);
    for (const name of media.feedback ?? []) text += `a=rtcp-fb:${codec.payloadType} ${name}\r\n`;
  }
  for (const { payloadType, clockRateHz } of media.dtmf) {
    text += `a=rtpmap:${payloadType} telephone-event/${clockRateHz}\r\na=fmtp:${payloadType} 0-15\r\n`;
  }
  if (media.ptimeMs !== null) text += `a=ptime:${media.ptimeMs}\r\n`;
  for (const line of media.crypto) text += writeCrypto(line);
  if (media.rtcp !== null) text += `a=rtcp:${media.rtcp.port}${media.rtcp.host === null ? '' : ` ${addressOf(media.rtcp.host)}`}\r\n`;
  if (media.isMuxed) text += 'a=rtcp-mux\r\n';
  if (media.ssrc !== null) text += `a=ssrc:${media.ssrc}${media.cname === null ? '' : ` cname:${media.cname}`}\r\n`;
  return `${text}a=${media.direction}\r\n`;
}

export function writeCodec({ payloadType, name, clockRateHz, channels, fmtp }: SdpCodec): string {
  const rtpmap = `a=rtpmap:${payloadType} ${name}/${clockRateHz}${channels === undefined ? '' : `/${channels}`}\r\n`;
  return fmtp === undefined ? rtpmap : `${rtpmap}a=fmtp:${payloadType} ${fmtp}\r\n`;
}

function writeCrypto({ tag, suite, keyAndSalt }: SdpCrypto): string {
  return `a=crypto:${tag} ${suite} inline:${bufferOf(keyAndSalt).toString('base64')}\r\n`;
}
