// Converts the supported codecs to and from H.245 capabilities, and computes what two sides with a common codec can
// send. G.722.1 follows its Annex A, H.264 follows H.241, and content follows H.239. Payloads are opaque, so picture
// size matters only in that a channel must not claim more than its receiver offered.

import { h241LevelOf, macroblockRateOfH241Level, macroblocksOfH241Level } from '../../media/codec/video/h264-levels.ts';
import type { AudioCapability, VideoCapability } from '../codec/h245-capabilities.ts';
import type { DataType, ModeElement } from '../codec/h245-channels.ts';
import { type GenericCapability, genericParameter, genericParameterValue } from '../codec/h245-common.ts';
import type { ChannelKind, LocalStream, LogicalChannel } from './types.ts';

/** There is one object per codec, so codecs are compared by identity. */
export type H245Codec = LogicalChannel['codec'];

export interface H245Format {
  readonly kind: ChannelKind;
  readonly codec: H245Codec;
  /** For audio, milliseconds per packet. For H.264, the H.241 level number. For H.263, an index into `PICTURE_FORMATS`. */
  readonly size: number;
  /** Video only. */
  readonly bitsPerSecond?: number;
  /** H.264 only: CustomMaxFS, a picture size above that of the level, in units of 256 macroblocks. */
  readonly customFrameSize?: number | undefined;
  /** H.264 only: CustomMaxMBPS, in units of 500 macroblocks per second. */
  readonly customRate?: number | undefined;
  /** H.263 only: the minimum picture interval for each supported entry of `PICTURE_FORMATS`, in units of 1/29.97 s. */
  readonly intervals?: readonly (number | undefined)[];
}

const PCMU: H245Codec = { name: 'PCMU', clockRateHz: 8000 };
const PCMA: H245Codec = { name: 'PCMA', clockRateHz: 8000 };
const G722: H245Codec = { name: 'G722', clockRateHz: 8000 };
const G7221: H245Codec = { name: 'G7221', clockRateHz: 16_000 };
const OPUS: H245Codec = { name: 'opus', clockRateHz: 48_000 };
const H263: H245Codec = { name: 'H263', clockRateHz: 90_000 };
export const H264: H245Codec = { name: 'H264', clockRateHz: 90_000 };

const PAYLOAD_TYPES: Readonly<Record<string, number>> = { PCMU: 0, PCMA: 8, G722: 9, H263: 34, H264: 97, G7221: 102, opus: 111 };
export const EVENTS_PAYLOAD_TYPE = 101;
export const payloadTypeOf = (codec: H245Codec): number => PAYLOAD_TYPES[codec.name]!;

export const OIDS = {
  g7221: '0.0.7.7221.1.0',
  /** A private OID for 48 kHz mono, as used by an open-source codec plug-in. A peer that uses another OID appears not to support Opus. */
  opus: '1.3.6.1.4.1.17091.1.10.48',
  h264: '0.0.8.241.0.0.1',
  singleNalUnit: '0.0.8.241.0.0.0.0',
  nonInterleaved: '0.0.8.241.0.0.0.1',
  h239Control: '0.0.8.239.1.1',
  h239Video: '0.0.8.239.1.2',
  h239Message: '0.0.8.239.2',
} as const;

const PARAMETER = { framesPerPacket: 1, roleLabel: 1, customRate: 3, customFrameSize: 4, profile: 41, level: 42 } as const;
const PRESENTATION_ROLE = 1;
const BASELINE_PROFILE = 64;
const LEVEL_3_1 = 71;
const FRAME_MS = 20;
/** A peer may send a 32-bit parameter that is returned in 16 bits. */
const UNSIGNED_MAX = 65535;
/** Unlike other generic capabilities, G.722.1 gives its rate in bit/s. Some peers use units of 100 bit/s anyway. */
const G7221_RATE = 32_000;
const H263_RATE_MAX = 19_240_000;
const PICTURE_FORMATS = ['sqcifMPI', 'qcifMPI', 'cifMPI', 'cif4MPI'] as const;

/** Codecs without an H.323 capability are omitted. */
export function h245FormatsOf(kind: ChannelKind, { codecs, bitsPerSecond, ptimeMs = FRAME_MS, h264Level = 0 }: LocalStream): H245Format[] {
  const supported: H245Format[] =
    kind === 'audio'
      ? [PCMU, PCMA, G722, G7221, OPUS].map((codec) => ({ kind, codec, size: Math.min(256, Math.ceil(ptimeMs) || 1) }))
      : [
          { kind, codec: H264, size: Math.max(LEVEL_3_1, h241LevelOf(h264Level)), bitsPerSecond },
          {
            kind,
            codec: H263,
            size: PICTURE_FORMATS.length - 1,
            bitsPerSecond: Math.min(bitsPerSecond, H263_RATE_MAX),
            intervals: [1, 1, 1, 1],
          },
        ];
  return codecs.flatMap((name) => supported.filter(({ codec }) => codec.name === name));
}

export const isSameCodec = (one: H245Format, other: H245Format): boolean => one.kind === other.kind && one.codec === other.codec;

/** Returns the highest settings of one codec that both sides allow. */
export function commonFormat(ours: H245Format, theirs: H245Format): H245Format {
  const size = Math.min(ours.size, theirs.size);
  if (ours.bitsPerSecond === undefined) return size === ours.size ? ours : theirs;
  return { ...theirs, size, bitsPerSecond: Math.min(ours.bitsPerSecond, theirs.bitsPerSecond || Infinity) };
}

/** Returns the largest picture of an H.264 format. */
export const macroblocksMaxOf = ({ size, customFrameSize = 0 }: H245Format): number =>
  Math.max(macroblocksOfH241Level(size), 256 * customFrameSize);

export const macroblockRateMaxOf = ({ size, customRate = 0 }: H245Format): number =>
  Math.max(macroblockRateOfH241Level(size), 500 * customRate);

function audioCapabilityOf({ codec, size }: H245Format): AudioCapability {
  if (codec === PCMU) return { g711Ulaw64k: size };
  if (codec === PCMA) return { g711Alaw64k: size };
  if (codec === G722) return { g722_64k: size };
  if (codec === OPUS) return { genericAudioCapability: { capabilityIdentifier: { standard: OIDS.opus } } };
  const collapsing = [genericParameter(PARAMETER.framesPerPacket, { unsignedMin: Math.ceil(size / FRAME_MS) })];
  return { genericAudioCapability: { capabilityIdentifier: { standard: OIDS.g7221 }, maxBitRate: G7221_RATE, collapsing } };
}

function videoCapabilityOf({ codec, size, bitsPerSecond = 0, intervals = [], customFrameSize }: H245Format): VideoCapability {
  const maxBitRate = Math.max(1, Math.ceil(bitsPerSecond / 100));
  if (codec === H264) {
    const collapsing = [
      genericParameter(PARAMETER.profile, { booleanArray: BASELINE_PROFILE }),
      genericParameter(PARAMETER.level, { unsignedMin: size }),
    ];
    if (customFrameSize)
      collapsing.push(genericParameter(PARAMETER.customFrameSize, { unsignedMin: Math.min(UNSIGNED_MAX, customFrameSize) }));
    return { genericVideoCapability: { capabilityIdentifier: { standard: OIDS.h264 }, maxBitRate, collapsing } };
  }
  const [sqcifMPI, qcifMPI, cifMPI, cif4MPI] = intervals;
  return { h263VideoCapability: { sqcifMPI, qcifMPI, cifMPI, cif4MPI, maxBitRate, ...NO_ANNEXES } };
}

const NO_ANNEXES = {
  unrestrictedVector: false,
  arithmeticCoding: false,
  advancedPrediction: false,
  pbFrames: false,
  temporalSpatialTradeOffCapability: false,
  errorCompensation: false,
};
const PRESENTATION: GenericCapability = {
  capabilityIdentifier: { standard: OIDS.h239Video },
  collapsing: [genericParameter(PARAMETER.roleLabel, { booleanArray: PRESENTATION_ROLE })],
};

export function dataTypeOf(format: H245Format): DataType {
  if (format.kind === 'audio') return { audioData: audioCapabilityOf(format) };
  const video = videoCapabilityOf(format);
  if (format.kind === 'video') return { videoData: video };
  return { videoData: { extendedVideoCapability: { videoCapability: [video], videoCapabilityExtension: [PRESENTATION] } } };
}

function readAudio(audio: AudioCapability): H245Format[] {
  const kind = 'audio';
  if (audio.g711Ulaw64k) return [{ kind, codec: PCMU, size: audio.g711Ulaw64k }];
  if (audio.g711Alaw64k) return [{ kind, codec: PCMA, size: audio.g711Alaw64k }];
  if (audio.g722_64k) return [{ kind, codec: G722, size: audio.g722_64k }];
  const { capabilityIdentifier, maxBitRate = G7221_RATE, collapsing } = audio.genericAudioCapability ?? {};
  if (capabilityIdentifier?.standard === OIDS.opus) return [{ kind, codec: OPUS, size: FRAME_MS }];
  if (capabilityIdentifier?.standard !== OIDS.g7221 || (maxBitRate !== G7221_RATE && maxBitRate * 100 !== G7221_RATE)) return [];
  return [
    { kind, codec: G7221, size: FRAME_MS * Math.min(UNSIGNED_MAX, genericParameterValue(collapsing, PARAMETER.framesPerPacket) || 1) },
  ];
}

function readVideo(kind: ChannelKind, { h263VideoCapability: h263, genericVideoCapability: generic }: VideoCapability): H245Format[] {
  if (h263) {
    const intervals = PICTURE_FORMATS.map((picture) => h263[picture]);
    const size = intervals.findLastIndex((interval) => interval !== undefined);
    return size < 0 ? [] : [{ kind, codec: H263, size, bitsPerSecond: h263.maxBitRate * 100, intervals }];
  }
  if (generic?.capabilityIdentifier.standard !== OIDS.h264) return [];
  // Room systems list High Profile first, as a separate capability with different limits.
  if (((genericParameterValue(generic.collapsing, PARAMETER.profile) ?? BASELINE_PROFILE) & BASELINE_PROFILE) === 0) return [];
  const size = Math.min(UNSIGNED_MAX, genericParameterValue(generic.collapsing, PARAMETER.level) ?? LEVEL_3_1);
  const customFrameSize = genericParameterValue(generic.collapsing, PARAMETER.customFrameSize);
  const customRate = genericParameterValue(generic.collapsing, PARAMETER.customRate);
  return [{ kind, codec: H264, size, bitsPerSecond: (generic.maxBitRate ?? 0) * 100, customFrameSize, customRate }];
}

/** Returns the supported formats of a data type. Only content can have several. */
export function readH245Formats({ audioData, videoData }: DataType): H245Format[] {
  if (audioData) return readAudio(audioData);
  const extended = videoData?.extendedVideoCapability;
  if (!extended) return videoData ? readVideo('video', videoData) : [];
  const role = extended.videoCapabilityExtension?.find(({ capabilityIdentifier }) => capabilityIdentifier.standard === OIDS.h239Video);
  if (!role || ((genericParameterValue(role.collapsing, PARAMETER.roleLabel) ?? PRESENTATION_ROLE) & PRESENTATION_ROLE) === 0) return [];
  const formats = extended.videoCapability.flatMap((video) => readVideo('content', video));
  return formats.filter((format) => format === formats.find(({ codec }) => codec === format.codec));
}

/** Describes an audio or video data type, whether it is supported or not. Returns null for any other. */
export function describeDataType({ audioData, videoData }: DataType): { readonly of: ChannelKind; readonly format: string } | null {
  const extended = videoData?.extendedVideoCapability;
  const capability = audioData ?? extended?.videoCapability[0] ?? videoData;
  if (capability === undefined) return null;
  const of = audioData ? 'audio' : extended ? 'content' : 'video';
  const generic = audioData?.genericAudioCapability ?? (capability as VideoCapability).genericVideoCapability;
  if (generic === undefined) return { of, format: Object.keys(capability)[0] ?? 'an unknown codec' };
  const oid = generic.capabilityIdentifier.standard;
  const name = Object.entries(OIDS).find(([, each]) => each === oid)?.[0] ?? oid ?? 'a non-standard codec';
  return { of, format: generic.maxBitRate === undefined ? name : `${name} with maxBitRate ${generic.maxBitRate}` };
}

export function codecOfMode({ type: { audioMode, videoMode } }: ModeElement): H245Codec | undefined {
  if (audioMode?.g711Ulaw64k === null) return PCMU;
  if (audioMode?.g711Alaw64k === null) return PCMA;
  if (audioMode?.g722_64k === null) return G722;
  if (audioMode) return readAudio({ genericAudioCapability: audioMode.genericAudioMode })[0]?.codec;
  return videoMode?.h263VideoMode ? H263 : readVideo('video', { genericVideoCapability: videoMode?.genericVideoMode })[0]?.codec;
}
