// Offer/answer for a peer connection (RFC 8829) on parsed m-lines: builds offers and answers, and computes the
// negotiated result. A participant sends at most one audio and one video track, each on the first m-line that accepts
// it, and receives on any number of m-lines. The functions are pure; sdp-webrtc.ts handles the text.

import { type ExtensionIds, NO_EXTENSIONS } from '../media/codec/rtp-extensions.ts';
import { VIDEO_PAYLOAD_FORMATS } from '../media/codec/video/formats.ts';
import type { RtcVideoCodec } from '../media/codec/video/types.ts';
import type { DtmfFormat, RtcCodec, RtcSection, RtcSource } from '../media/sdp/sdp-webrtc.ts';
import type { LocalParty, PublishProfile, ReceiveParameters, RtcMediaKind } from './types.ts';

export type { LocalParty, ReceiveParameters };

export const RTC_MEDIA_KINDS = ['audio', 'video'] as const;
export const RIDS: readonly string[] = ['q', 'h', 'f'];

/** Audio uses the party's first SSRC, and each video layer the next two. */
export const videoSource = ({ ssrc }: LocalParty, layer: number): { readonly ssrc: number; readonly repairSsrc: number } => ({
  ssrc: ssrc + 1 + 2 * layer,
  repairSsrc: ssrc + 2 + 2 * layer,
});

const FEEDBACK = { audio: ['transport-cc'], video: ['goog-remb', 'transport-cc', 'ccm fir', 'nack', 'nack pli'] } as const;
const AUDIO_IDS: ExtensionIds = { ...NO_EXTENSIONS, level: 1, sendTime: 2, transport: 3, mid: 4 };
const VIDEO_IDS: ExtensionIds = { ...AUDIO_IDS, level: 0, rid: 10, repairedRid: 11, dependencies: 12 };

const telephonyCodec = (payloadType: number, name: string): RtcCodec => ({
  payloadType,
  name,
  clockRateHz: 8_000,
  feedback: [],
  repairType: null,
});
function video(payloadType: number, name: string, fmtp = VIDEO_PAYLOAD_FORMATS[name as RtcVideoCodec].fmtp): RtcCodec {
  const codec = { payloadType, name, clockRateHz: 90_000, feedback: FEEDBACK.video, repairType: payloadType + 1 };
  return fmtp === undefined ? codec : { ...codec, fmtp };
}
const H264_BASELINE = 0x42;
const H264_CONSTRAINT_SET_1 = 0x40;
/** Level 3.1, which browsers offer. */
const H264_LEVEL_MIN = 0x1f;
const h264 = (profile: string): string => `level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=${profile}`;
/** Profile 1 is Main, and 2 is Main 10. Level 6 covers every picture size, since nothing is decoded. */
const h265 = (profile: number): string => `level-id=180;profile-id=${profile};tier-flag=0;tx-mode=SRST`;

/** All codecs that can be received. The first entry of each name is the one that is sent. */
const CODECS: Readonly<Record<RtcMediaKind, readonly RtcCodec[]>> = {
  audio: [
    {
      payloadType: 111,
      name: 'opus',
      clockRateHz: 48_000,
      channels: 2,
      fmtp: 'minptime=10;useinbandfec=1',
      feedback: FEEDBACK.audio,
      repairType: null,
    },
    telephonyCodec(9, 'G722'),
    telephonyCodec(0, 'PCMU'),
    telephonyCodec(8, 'PCMA'),
  ],
  video: [
    video(96, 'VP8'),
    video(98, 'H264'),
    video(100, 'VP9'),
    video(102, 'AV1'),
    video(104, 'H264', h264('42001f')),
    video(106, 'H264', h264('4d001f')),
    video(108, 'H264', h264('64001f')),
    video(112, 'H265', h265(1)),
    video(114, 'H265', h265(2)),
  ],
};

const INTERNED_MAX = 256;
const interned = new Map<string, unknown>();

/** Connections to one server negotiate the same codecs and extensions. Every packet reads them, and one copy stays in the CPU's cache. */
function intern<Value extends ExtensionIds | SendParameters | readonly RtcCodec[]>(value: Value): Value {
  const key = JSON.stringify(value);
  if (interned.size === INTERNED_MAX) interned.clear();
  if (!interned.has(key)) interned.set(key, value);
  return interned.get(key) as Value;
}

const isNamed = ({ name }: RtcCodec, wanted: string): boolean => name.toUpperCase() === wanted.toUpperCase();
export const isRtcMediaKind = (kind: string): kind is RtcMediaKind => kind === 'audio' || kind === 'video';
export const sentCodecs = (sends: PublishProfile, kind: RtcMediaKind): readonly string[] => sends[kind]?.codecs ?? [];
export const receivedCodecs = (kind: RtcMediaKind): string[] => [...new Set(CODECS[kind].map(({ name }) => name))];

function canSend(sends: PublishProfile, kind: RtcMediaKind, codec: RtcCodec): boolean {
  // Other H.264 packetization modes, and VP9 and AV1 profiles with other color formats, are different formats under the
  // same name.
  const isOtherFormat = /packetization-mode=[02]|\bprofile(-id)?=[1-9]/.test(codec.fmtp ?? '');
  return !isOtherFormat && sentCodecs(sends, kind).some((name) => isNamed(codec, name));
}

/** Video follows the peer's preference. Audio follows the profile's, so that telephony codecs are only a fallback. */
function codecToSend(sends: PublishProfile, kind: RtcMediaKind, accepted: readonly RtcCodec[]): RtcCodec | undefined {
  const usable = accepted.filter((codec) => canSend(sends, kind, codec));
  if (kind === 'audio') return sentCodecs(sends, kind).flatMap((name) => usable.filter((codec) => isNamed(codec, name)))[0];
  // A server that only forwards may answer with one H.264 profile for all, so a file's profile is not required.
  const profile = signaledProfileOf(sends)?.slice(0, 4);
  return usable.find(({ fmtp }) => profile !== undefined && fmtp?.toLowerCase().includes(`profile-level-id=${profile}`)) ?? usable[0];
}

/** Returns the profile-level-id of H.264 files as browsers spell it, because many servers compare the text. */
function signaledProfileOf({ video }: PublishProfile): string | undefined {
  if (video?.profileLevelId === undefined) return undefined;
  const [profile = 0, constraints = 0, level = 0] = Buffer.from(video.profileLevelId, 'hex');
  const isConstrainedBaseline = profile === H264_BASELINE && (constraints & H264_CONSTRAINT_SET_1) !== 0;
  return Buffer.of(profile, isConstrainedBaseline ? 0xe0 : 0, Math.max(level, H264_LEVEL_MIN)).toString('hex');
}

/** Returns the codecs that the participant offers to send, in order of preference. */
export function offeredCodecs(sends: PublishProfile, kind: RtcMediaKind): RtcCodec[] {
  const profile = kind === 'video' ? signaledProfileOf(sends) : undefined;
  const codecs = sentCodecs(sends, kind).flatMap((name) => CODECS[kind].find((codec) => isNamed(codec, name)) ?? []);
  return profile === undefined ? codecs : codecs.map((codec) => ({ ...codec, fmtp: h264(profile) }));
}

export const sourceOf = (party: LocalParty, kind: RtcMediaKind, codecs: readonly RtcCodec[]): RtcSource => {
  if (kind === 'audio') return { ssrc: party.ssrc, repairSsrc: null };
  const source = videoSource(party, 0);
  return codecs.some(({ repairType }) => repairType !== null) ? source : { ...source, repairSsrc: null };
};

const EMPTY_SECTION: RtcSection = {
  kind: 'application',
  mid: '',
  protocol: 'UDP/DTLS/SCTP',
  formats: 'webrtc-datachannel',
  isRejected: false,
  sends: false,
  receives: false,
  codecs: [],
  extensions: NO_EXTENSIONS,
  source: null,
  stream: null,
  simulcast: null,
  rateBpsMax: null,
};

/** Returns the formats that a profile can send, or with null those that can be received. */
export const localFormats = (kind: RtcMediaKind, sends: PublishProfile | null): Pick<RtcSection, 'codecs' | 'extensions'> => ({
  codecs: sends === null ? CODECS[kind] : offeredCodecs(sends, kind),
  extensions: kind === 'audio' ? AUDIO_IDS : VIDEO_IDS,
});

export function offerSections(party: LocalParty, receives: Readonly<Record<RtcMediaKind, number>>): RtcSection[] {
  const sections: RtcSection[] = [];
  for (const kind of RTC_MEDIA_KINDS) {
    const extensions = kind === 'audio' ? AUDIO_IDS : VIDEO_IDS;
    const line = { ...EMPTY_SECTION, kind, protocol: 'UDP/TLS/RTP/SAVPF', receives: receives[kind] > 0, codecs: CODECS[kind], extensions };
    const codecs = offeredCodecs(party.sends, kind);
    if (codecs.length > 0) {
      const rids = kind === 'video' ? RIDS.slice(0, party.sends.video?.layers.length) : [];
      const sending = { ...line, sends: true, codecs, stream: party.name };
      sections.push(
        rids.length > 1 ? { ...sending, simulcast: { direction: 'send', rids } } : { ...sending, source: sourceOf(party, kind, codecs) },
      );
    }
    for (let count = codecs.length > 0 ? 1 : 0; count < receives[kind]; count++) sections.push(line);
  }
  if (party.hasChannels) sections.push(EMPTY_SECTION);
  return sections.map((section, index) => ({ ...section, mid: String(index) }));
}

export function answerSections(party: LocalParty, offered: readonly RtcSection[]): RtcSection[] {
  const sentKinds = new Set<RtcMediaKind>();
  return offered.map((theirs) => {
    const { kind, mid, protocol, formats, extensions } = theirs;
    const line = { ...EMPTY_SECTION, kind, mid, protocol, formats };
    if (theirs.isRejected) return { ...line, isRejected: true };
    if (!isRtcMediaKind(kind)) return { ...line, isRejected: kind !== 'application' || !party.hasChannels };
    const supported = theirs.codecs
      .filter((codec) => CODECS[kind].some(({ name }) => isNamed(codec, name)))
      .map((codec) => ({ ...codec, feedback: FEEDBACK[kind].filter((each) => codec.feedback.includes(each)) }));
    // An inactive m-line may have no formats, and may be reused later.
    if (supported.length === 0) return { ...line, isRejected: theirs.sends || theirs.receives };
    const receiving = { ...line, receives: theirs.sends, codecs: supported, extensions };
    const sendable = supported.filter((codec) => canSend(party.sends, kind, codec));
    // Some servers receive only the first codec of an answer.
    const chosen = codecToSend(party.sends, kind, sendable);
    const codecs = chosen === undefined ? [] : [chosen, ...sendable.filter((codec) => codec !== chosen)];
    if (!theirs.receives || sentKinds.has(kind) || codecs.length === 0) return receiving;
    sentKinds.add(kind);
    const sending = { ...receiving, sends: true, codecs, stream: party.name };
    const rids = kind === 'video' ? requestedRids(theirs).slice(0, party.sends.video?.layers.length) : [];
    if (rids.length <= 1) return { ...sending, source: sourceOf(party, kind, codecs) };
    return { ...sending, simulcast: { direction: 'send', rids, paused: theirs.simulcast?.paused ?? [] } };
  });
}

/** Maximum length of a value in a one-byte header extension. */
export const ID_CHARACTERS_MAX = 16;

const requestedRids = ({ simulcast, extensions }: RtcSection): readonly string[] =>
  simulcast?.direction === 'recv' && extensions.rid !== 0 ? simulcast.rids.filter(({ length }) => length <= ID_CHARACTERS_MAX) : [];

/** The negotiated parameters for sending one media kind. */
export interface SendParameters {
  readonly mid: string;
  readonly codec: RtcCodec;
  /** Present if both sides support telephone-events. */
  readonly dtmf?: DtmfFormat | undefined;
  readonly extensions: ExtensionIds;
  /** RIDs by layer, null for one that the peer declined or paused. Empty without simulcast. */
  readonly rids: readonly (string | null)[];
  readonly rateBpsMax: number | null;
}

export interface NegotiatedMedia {
  readonly sending: Readonly<Record<RtcMediaKind, SendParameters | null>>;
  readonly receiving: readonly ReceiveParameters[];
}

export function negotiateMedia({ sends }: LocalParty, ours: readonly RtcSection[], theirs: readonly RtcSection[]): NegotiatedMedia {
  const sending: Record<RtcMediaKind, SendParameters | null> = { audio: null, video: null };
  const receiving: ReceiveParameters[] = [];
  for (const [index, ourSection] of ours.entries()) {
    const { kind, mid } = ourSection;
    const theirSection = theirs.find((section) => section.mid === mid && section.kind === kind) ?? theirs[index];
    if (!isRtcMediaKind(kind) || theirSection?.kind !== kind) continue;
    const { source, stream, rateBpsMax } = theirSection;
    const extensions = intern(theirSection.extensions);
    const common = intern(theirSection.codecs.filter((codec) => ourSection.codecs.some(({ name }) => isNamed(codec, name))));
    // A peer that renumbers formats should send with the offered payload types (RFC 3264, 6.1), but may use its own.
    if (ourSection.receives && theirSection.sends && common.length > 0)
      receiving.push({ kind, mid, codecs: [...common, ...ourSection.codecs], dtmf: ourSection.dtmf, extensions, source, stream });
    const codec = codecToSend(sends, kind, common);
    if (!ourSection.sends || !theirSection.receives || codec === undefined) continue;
    const rids = (ourSection.simulcast?.rids ?? []).map((rid) => (requestedRids(theirSection).includes(rid) ? rid : null));
    const activeRids = rids.map((rid) => (rid !== null && theirSection.simulcast?.paused?.includes(rid) ? null : rid));
    // As in browsers, events at another clock rate are a fallback. Many servers support only 8 kHz, even with Opus.
    const events = ourSection.dtmf && theirSection.dtmf;
    const dtmf = events?.find(({ clockRateHz }) => clockRateHz === codec.clockRateHz) ?? events?.[0];
    sending[kind] = intern({ mid, codec, dtmf, extensions, rids: rids.some((rid) => rid !== null) ? activeRids : [], rateBpsMax });
  }
  return { sending, receiving };
}
