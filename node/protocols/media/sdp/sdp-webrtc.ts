// Parses and serializes WebRTC session descriptions (RFC 8829): transports, and m-lines with feedback,
// header extensions, retransmission streams and simulcast. Lines and formats are parsed as in sdp.ts, but addresses and
// ports are ignored. Malformed input returns a failure and never throws. Negotiation is in protocols/webrtc/negotiation.ts.

import { type MediaDescription as SplitMedia, parse as splitLines } from 'sdp-transform';
import { EXTENSIONS, type ExtensionIds, type ExtensionName, NO_EXTENSIONS } from '../codec/rtp-extensions.ts';
import type { DtmfFormat } from './sdp.ts';
import { parseSdpInteger, readFormats, type SdpCodec, writeCodec } from './sdp.ts';

type SplitSession = ReturnType<typeof splitLines>;

export interface RtcCodec extends SdpCodec {
  /** `nack`, `nack pli`, `ccm fir`, `goog-remb`, `transport-cc`. */
  readonly feedback: readonly string[];
  /** Payload type of its retransmissions (RFC 4588). */
  readonly repairType: number | null;
}

export type { DtmfFormat };

export interface RtcSource {
  readonly ssrc: number;
  readonly repairSsrc: number | null;
}

/** An m-line, from its author's point of view. */
export interface RtcSection {
  readonly kind: string;
  readonly mid: string;
  readonly protocol: string;
  /** The format list of a line without codecs: data channels, or a rejected line. */
  readonly formats: string;
  readonly isRejected: boolean;
  readonly sends: boolean;
  readonly receives: boolean;
  readonly codecs: readonly RtcCodec[];
  /** The formats of telephone-events (RFC 4733). */
  readonly dtmf?: readonly DtmfFormat[] | undefined;
  readonly extensions: ExtensionIds;
  readonly source: RtcSource | null;
  /** From a=msid, or else the CNAME. */
  readonly stream: string | null;
  /** `paused` lists the RIDs that are negotiated but must not be sent yet (RFC 8853, 5.1). */
  readonly simulcast: { readonly direction: 'send' | 'recv'; readonly rids: readonly string[]; readonly paused?: readonly string[] } | null;
  /** b=TIAS or b=AS. */
  readonly rateBpsMax: number | null;
}

export interface RtcTransport {
  readonly ufrag: string;
  readonly password: string;
  /** As in SDP: `sha-256`, and hex pairs with colons. */
  readonly fingerprints: readonly { readonly algorithm: string; readonly value: string }[];
  readonly setup: 'actpass' | 'active' | 'passive';
  readonly isLite: boolean;
  /** Set on parsed descriptions. False if there is no accepted application line, in which case SCTP is not started. */
  readonly hasChannels?: boolean;
}

/** One side of a transport. */
export interface RtcIce {
  readonly transport: RtcTransport;
  /** Without `a=`. */
  readonly candidates: readonly string[];
  readonly hasAllCandidates: boolean;
}

/** The transport of a BUNDLE group, or of an m-line that is in none. */
export interface RtcBundle extends RtcIce {
  /** The positions of its m-lines, in ascending order. */
  readonly indexes: readonly number[];
}

export interface RtcDescription extends RtcIce {
  /** Present if the accepted m-lines do not all share one transport. */
  readonly bundles?: readonly RtcBundle[] | undefined;
  /** Whether reduced-size RTCP is allowed (RFC 5506). */
  readonly hasReducedRtcp: boolean;
  readonly sections: readonly RtcSection[];
}

export interface RtcSdpRejection {
  readonly cause: 'sdp-garbage' | 'sdp-too-large' | 'sdp-refused' | 'sdp-no-ice' | 'sdp-no-fingerprint';
  readonly detail: string;
}

/** Enough for a subscriber to 128 participants. */
export const SECTIONS_MAX = 257;
const CHARACTERS_MAX = 1_048_576;
/** These limits bound the cost of the library's regular expressions. */
const LINES_MAX = 20_000;
const LINE_CHARACTERS_MAX = 1_000;
const CANDIDATES_MAX = 100;
const FINGERPRINTS_MAX = 8;
/** The library tries sixty patterns per line, so it is given only the lines that are needed. */
const RELEVANT_LINE =
  /^(?:[mb]=|a=(?:rtpmap|fmtp|rtcp-fb|rtcp-rsize|extmap:|setup|mid|msid:|send|recv|inactive|ice-|ssrc|rid|simulcast|bundle-only))/;
const EXTENSION_NAMES = new Map(Object.entries(EXTENSIONS).map(([name, uri]) => [uri as string, name as ExtensionName]));

export function readRtcDescription(text: string): RtcDescription | RtcSdpRejection {
  if (text.length > CHARACTERS_MAX) return { cause: 'sdp-too-large', detail: `${text.length} characters` };
  if (!/^\s*v=0[\r\n]/.test(text)) return { cause: 'sdp-garbage', detail: `does not begin with v=0: ${JSON.stringify(text.slice(0, 60))}` };
  const lines = text.split(/[\r\n]+/).filter(({ length }) => length <= LINE_CHARACTERS_MAX);
  if (lines.length > LINES_MAX) return { cause: 'sdp-too-large', detail: `${lines.length} lines` };
  const session = splitLines(lines.filter((line) => RELEVANT_LINE.test(line)).join('\n'));
  const { media } = session;
  if (media.length > SECTIONS_MAX) return { cause: 'sdp-too-large', detail: `${media.length} m-lines, more than ${SECTIONS_MAX}` };
  if (media.length === 0 || media.some(({ type }) => typeof type !== 'string'))
    return { cause: 'sdp-garbage', detail: 'no m-line, or one that is not "media port protocol formats"' };
  const activeMedia = media.filter((each) => !isRejected(each));
  if (activeMedia.length === 0) return { cause: 'sdp-refused', detail: 'every m-line is rejected: does the server support these codecs?' };
  const ice = readIce(activeMedia, lines, session);
  if ('cause' in ice) return ice;
  const bundles = readBundles(lines, session);
  if ('cause' in bundles) return bundles;
  return {
    ...ice,
    bundles: bundles.length > 1 ? bundles : undefined,
    hasReducedRtcp: activeMedia.some(({ rtcpRsize }) => rtcpRsize !== undefined),
    sections: media.map((each, index) => readSection(each, index, session)),
  };
}

/** Reads the transport that carries at least one m-line. `lines` has its candidates and fingerprints. */
function readIce(carried: readonly SplitMedia[], lines: readonly string[], session: SplitSession): RtcIce | RtcSdpRejection {
  const first = carried.find(({ iceUfrag }) => iceUfrag !== undefined) ?? (carried[0] as SplitMedia);
  const ufrag = String(first.iceUfrag ?? session.iceUfrag ?? '');
  const password = String(first.icePwd ?? session.icePwd ?? '');
  if (ufrag === '' || password === '') return { cause: 'sdp-no-ice', detail: 'no a=ice-ufrag and a=ice-pwd: this is not WebRTC' };
  const distinct = (start: string, max: number): string[] => [...new Set(lines.filter((line) => line.startsWith(start)))].slice(0, max);
  const fingerprints = distinct('a=fingerprint:', FINGERPRINTS_MAX).flatMap((line) => {
    const [, algorithm, value] = /:(\S+) +(\S+)/.exec(line) ?? [];
    return algorithm === undefined || value === undefined ? [] : [{ algorithm: algorithm.toLowerCase(), value }];
  });
  if (fingerprints.length === 0) return { cause: 'sdp-no-fingerprint', detail: 'no a=fingerprint: the peer cannot be authenticated' };
  // The default role is active (RFC 4145, 4).
  const setup = (['actpass', 'passive'] as const).find((each) => each === (first.setup ?? session.setup)) ?? 'active';
  return {
    transport: {
      ufrag,
      password,
      fingerprints,
      setup,
      isLite: lines.includes('a=ice-lite'),
      hasChannels: carried.some(({ type }) => type === 'application'),
    },
    candidates: distinct('a=candidate:', CANDIDATES_MAX).map((line) => line.slice(2)),
    hasAllCandidates: lines.includes('a=end-of-candidates'),
  };
}

/**
 * Each BUNDLE group has one transport, and so has each m-line outside them (RFC 9143, 7.3). Returns fewer than two if all
 * m-lines share one.
 */
function readBundles(lines: readonly string[], session: SplitSession): RtcBundle[] | RtcSdpRejection {
  const { media } = session;
  const groups = lines.filter((line) => line.startsWith('a=group:BUNDLE')).map((line) => new Set(line.split(/\s+/)));
  const active = media.flatMap((each, index) => (isRejected(each) ? [] : index));
  const groupOf = (index: number): unknown => groups.find((mids) => mids.has(String(media[index]?.mid ?? index))) ?? index;
  const parts = [...Map.groupBy(active, groupOf).values()];
  if (parts.length === 1) return [];
  const starts = lines.flatMap((line, at) => (line.startsWith('m=') ? at : []));
  const sessionLines = lines.slice(0, starts[0]);
  const bundles: RtcBundle[] = [];
  for (const indexes of parts) {
    const carried = indexes.map((index) => media[index] as SplitMedia);
    const ownLines = indexes.flatMap((index) => lines.slice(starts[index], starts[index + 1]));
    const ice = readIce(carried, [...ownLines, ...sessionLines], session);
    const [first] = bundles;
    // A server that bundles may leave an m-line out of its group without giving it another transport.
    if (groups.length > 0 && first !== undefined && ('cause' in ice || isSameTransport(first, ice)))
      bundles[0] = { ...first, indexes: [...first.indexes, ...indexes].sort((one, other) => one - other) };
    else if (!('cause' in ice)) bundles.push({ ...ice, indexes });
    else if (groups.length > 0) return [];
    else return { ...ice, detail: `the ${carried[0]?.type} m-line is not bundled, and has ${ice.detail}` };
  }
  return bundles;
}

function isSameTransport(one: RtcIce, other: RtcIce): boolean {
  const areCandidatesKnown = one.candidates.length > 0 && other.candidates.length > 0;
  const sharesCandidate = one.candidates.some((line) => other.candidates.includes(line));
  return one.transport.ufrag === other.transport.ufrag && (sharesCandidate || !areCandidatesKnown);
}

const isRejected = ({ port, bundleOnly }: SplitMedia): boolean => port === 0 && bundleOnly === undefined;

function readSection(lines: SplitMedia, index: number, session: SplitSession): RtcSection {
  const direction = isRejected(lines) ? 'inactive' : (lines.direction ?? session.direction ?? 'sendrecv');
  const extensions = { ...NO_EXTENSIONS };
  for (const extension of [...(session.ext ?? []).slice(0, 255), ...(lines.ext ?? [])]) {
    const name = EXTENSION_NAMES.get(extension.uri);
    if (name !== undefined && extension['encrypt-uri'] === undefined) extensions[name] = parseSdpInteger(extension.value, 255) ?? 0;
  }
  const limitOf = (wanted: string): number => parseSdpInteger(lines.bandwidth?.find(({ type }) => type === wanted)?.limit, 2 ** 32) ?? 0;
  const stream = lines.msid?.[0]?.id ?? lines.ssrcs?.find(({ attribute }) => attribute === 'cname')?.value;
  const { rids, simulcast } = lines;
  const paused = String(simulcast?.list1).match(/(?<=~)[\w-]+/g) ?? [];
  const { codecs, dtmf } = readFormats(lines);
  return {
    kind: lines.type,
    mid: String(lines.mid ?? index),
    protocol: lines.protocol,
    formats: String(lines.payloads ?? 0),
    isRejected: isRejected(lines),
    sends: direction.includes('send'),
    receives: direction.includes('recv'),
    codecs: readCodecs(lines, codecs),
    dtmf: dtmf.length === 0 ? undefined : dtmf,
    extensions,
    source: readSource(lines),
    stream: stream === undefined ? null : String(stream),
    simulcast:
      rids === undefined
        ? null
        : { direction: rids[0]?.direction === 'send' ? 'send' : 'recv', rids: rids.map(({ id }) => String(id)), paused },
    rateBpsMax: limitOf('TIAS') || limitOf('AS') * 1000 || null,
  };
}

function readCodecs(lines: SplitMedia, codecs: readonly SdpCodec[]): RtcCodec[] {
  const isRepair = ({ name }: SdpCodec): boolean => name.toLowerCase() === 'rtx';
  const repairs = new Map(codecs.filter(isRepair).map(({ fmtp = '', payloadType }) => [Number(/apt=(\d+)/.exec(fmtp)?.[1]), payloadType]));
  return codecs
    .filter((codec) => !isRepair(codec))
    .map((codec) => ({
      ...codec,
      feedback: (lines.rtcpFb ?? [])
        .filter(({ payload }) => payload === codec.payloadType || String(payload) === '*')
        .map(({ type, subtype }) => (subtype ? `${type} ${subtype}` : type)),
      repairType: repairs.get(codec.payloadType) ?? null,
    }));
}

function readSource({ ssrcs, ssrcGroups }: SplitMedia): RtcSource | null {
  const [first, second] = String(ssrcGroups?.find(({ semantics }) => semantics === 'FID')?.ssrcs ?? ssrcs?.[0]?.id).split(' ');
  const ssrc = parseSdpInteger(first, 0xffff_ffff);
  return ssrc === null ? null : { ssrc, repairSsrc: parseSdpInteger(second, 0xffff_ffff) };
}

/** In order of the likelihood that they work. */
const DEFAULT_CANDIDATE_TYPES = ['relay', 'srflx', 'host'];
const NO_CANDIDATE = { port: '9', address: 'IP4 0.0.0.0' };

/** Returns the default candidate for m= and c= (RFC 8839, 4.2.1.2). SIP servers take the placeholder address for a hold. */
function defaultCandidateOf(candidates: readonly string[]): typeof NO_CANDIDATE {
  const usable = candidates.flatMap((line) => {
    const [, , protocol, , host = '', port = '', , type = ''] = line.split(' ');
    const family = host.includes(':') ? 6 : 4;
    const rank = protocol === 'udp' ? DEFAULT_CANDIDATE_TYPES.indexOf(type) : DEFAULT_CANDIDATE_TYPES.length;
    return host.endsWith('.local') ? [] : { port, address: `IP${family} ${host}`, rank };
  });
  return usable.sort((one, other) => one.rank - other.rank)[0] ?? NO_CANDIDATE;
}

function writeTransport({ ufrag, password, fingerprints, setup }: RtcTransport): string {
  let text = `a=ice-ufrag:${ufrag}\r\na=ice-pwd:${password}\r\na=ice-options:trickle\r\n`;
  for (const { algorithm, value } of fingerprints) text += `a=fingerprint:${algorithm} ${value}\r\n`;
  return `${text}a=setup:${setup}\r\n`;
}

/**
 * Repeats a bundled transport on every m-line, as browsers do, and the first one carries the candidates. In an offer, so
 * does the first of each kind, for a peer that declines BUNDLE (the policy `balanced` of RFC 8829, 4.1.1).
 */
export function writeRtcDescription(description: RtcDescription, sessionId: number, version: number): string {
  const { transport, sections, bundles } = description;
  const activeMedia = sections.filter((section) => !section.isRejected);
  const { port, address } = defaultCandidateOf(description.candidates);
  const bundledLines = writeTransport(transport);
  const isOffer = transport.setup === 'actpass';
  let text = `v=0\r\no=- ${sessionId} ${version} IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\n${transport.isLite ? 'a=ice-lite\r\n' : ''}`;
  const groups = bundles?.flatMap(({ indexes }) => (indexes.length > 1 ? [sections.filter((_, index) => indexes.includes(index))] : []));
  for (const group of groups ?? [activeMedia]) text += `a=group:BUNDLE ${group.map(({ mid }) => mid).join(' ')}\r\n`;
  text += 'a=extmap-allow-mixed\r\na=msid-semantic: WMS *\r\n';
  for (const [index, section] of sections.entries()) {
    const own = bundles?.find(({ indexes }) => indexes.includes(index));
    const { kind, mid, protocol, formats, codecs, dtmf = [] } = section;
    const types = codecs.flatMap(({ payloadType, repairType }) => (repairType === null ? [payloadType] : [payloadType, repairType]));
    types.push(...dtmf.map(({ payloadType }) => payloadType));
    text += `m=${kind} ${section.isRejected ? 0 : port} ${protocol} ${types.join(' ') || formats}\r\nc=IN ${address}\r\n`;
    if (section.rateBpsMax !== null) text += `b=TIAS:${section.rateBpsMax}\r\n`;
    text += `a=mid:${mid}\r\n${own === undefined ? bundledLines : writeTransport(own.transport)}`;
    if (section.isRejected) text += 'a=inactive\r\n';
    else if (kind === 'application') text += 'a=sctp-port:5000\r\na=max-message-size:262144\r\n';
    else text += `a=rtcp-mux\r\n${description.hasReducedRtcp ? 'a=rtcp-rsize\r\n' : ''}${writeMedia(section)}`;
    const withCandidates =
      own === undefined ? activeMedia.find((each) => !isOffer || each.kind === kind) : sections[own.indexes[0] as number];
    if (section !== withCandidates) continue;
    const { candidates, hasAllCandidates } = own ?? description;
    for (const line of candidates) text += `a=${line}\r\n`;
    if (hasAllCandidates) text += 'a=end-of-candidates\r\n';
  }
  return text;
}

function writeMedia({ kind, sends, receives, codecs, dtmf = [], extensions, source, stream, simulcast }: RtcSection): string {
  let text = `a=${sends ? (receives ? 'sendrecv' : 'sendonly') : receives ? 'recvonly' : 'inactive'}\r\n`;
  for (const [uri, name] of EXTENSION_NAMES) if (extensions[name] !== 0) text += `a=extmap:${extensions[name]} ${uri}\r\n`;
  for (const codec of codecs) {
    const { payloadType, repairType, clockRateHz } = codec;
    text += writeCodec(codec);
    for (const feedback of codec.feedback) text += `a=rtcp-fb:${payloadType} ${feedback}\r\n`;
    if (repairType !== null) text += writeCodec({ payloadType: repairType, name: 'rtx', clockRateHz, fmtp: `apt=${payloadType}` });
  }
  for (const format of dtmf) text += writeCodec({ ...format, name: 'telephone-event' });
  const msid = `msid:${stream} ${stream}-${kind}\r\n`;
  if (stream !== null) text += `a=${msid}`;
  if (stream !== null && source !== null) {
    const ssrcs = source.repairSsrc === null ? [source.ssrc] : [source.ssrc, source.repairSsrc];
    if (ssrcs.length > 1) text += `a=ssrc-group:FID ${ssrcs.join(' ')}\r\n`;
    for (const ssrc of ssrcs) text += `a=ssrc:${ssrc} cname:${stream}\r\na=ssrc:${ssrc} ${msid}`;
  }
  if (simulcast === null) return text;
  for (const rid of simulcast.rids) text += `a=rid:${rid} ${simulcast.direction}\r\n`;
  const ridList = simulcast.rids.map((rid) => (simulcast.paused?.includes(rid) ? `~${rid}` : rid));
  return `${text}a=simulcast:${simulcast.direction} ${ridList.join(';')}\r\n`;
}
