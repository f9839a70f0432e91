// Schemas for `publish` and `subscribe`, and the media profiles, stream counts and load estimates derived from them.

import * as z from 'zod';
import { bitrateSchema, durationSchema } from '../../plan/option-schemas.ts';
import { audioFileSchema, videoFileSchema } from '../../protocols/media/clip/options.ts';
import type { ClipSummary } from '../../protocols/media/clip/types.ts';
import { type RtcVideoCodec, VIDEO_PAYLOAD_BYTES } from '../../protocols/media/codec/video/types.ts';
import type { AudioOptions } from '../../protocols/media/stream-options.ts';
import { AUDIO_CODECS, PUBLISH_PROFILES, type PublishProfileName } from '../../protocols/webrtc/profiles.ts';
import type { AudioProfile, PublishProfile, RtcMediaKind, VideoProfile } from '../../protocols/webrtc/types.ts';

export const TRACK_KINDS = ['audio', 'video'] as const;
export const SIMULCAST_LAYERS = ['low', 'medium', 'high'] as const;
/** Each publisher takes two m-lines, and the size of a description is limited. */
export const PUBLISHERS_MAX = 50;

const profileSchema = z.enum(Object.keys(PUBLISH_PROFILES) as PublishProfileName[]);

const publishAudioSchema = z.strictObject({
  codec: z
    .enum(AUDIO_CODECS)
    .optional()
    .describe(
      'The only codec to offer. By default, all are offered, and the first that the server ' +
        'accepts is sent. G.722 and G.711 always send 64 kbit/s, without DTX.',
    ),
  rate: bitrateSchema
    .refine((bps) => bps >= 6_000 && bps <= 400_000, { message: 'must be 6kbit to 400kbit' })
    .optional()
    .describe('Bit rate of Opus, from 6kbit to 400kbit. With it, no other codec is offered.'),
  file: audioFileSchema.optional(),
  dtx: z.boolean().optional().describe('Discontinuous transmission: send almost nothing while silent.'),
});

const publishVideoSchema = z.strictObject({
  codec: z.enum(['VP8', 'VP9', 'H264', 'AV1']).optional().describe('The only codec to offer. By default, all are offered.'),
  file: z
    .union([videoFileSchema, z.array(videoFileSchema).min(1).max(SIMULCAST_LAYERS.length).describe('One file for each simulcast layer.')])
    .optional()
    .describe(
      'Encoded video to loop: `builtin`, `builtin-marked`, an MP4, WebM, IVF or Annex B file relative to the scenario, ' +
        'or one file of the same codec for each simulcast layer. It cannot be combined with `rate` or ' +
        '`keyFrameEvery`. Without it, the video is a still picture.',
    ),
  rate: bitrateSchema
    .refine((bps) => bps >= 10_000 && bps <= 20e6, { message: 'must be 10kbit to 20Mbit' })
    .optional()
    .describe('Bit rate of the largest layer, from 10kbit to 20Mbit. The other layers scale proportionally.'),
  height: z.literal([180, 360, 720, 1080]).optional().describe('Height of the largest layer.'),
  frameRate: z.int().min(1).max(60).optional().describe('Frames per second.'),
  adaptive: z.boolean().optional().describe('Lower the bitrate when the link or the server requires it.'),
  temporalLayers: z.boolean().optional().describe('Send three temporal layers (L1T3).'),
  keyFrameEvery: durationSchema
    .refine((ms) => ms >= 100, { message: 'at least 100ms' })
    .optional()
    .describe('Interval between periodic keyframes, at least 100ms.'),
});

export const publishSchema = z.union([
  profileSchema,
  z.strictObject({
    profile: profileSchema.optional().describe('The publishing profile that `audio` and `video` modify.'),
    audio: z
      .union([z.literal(false), publishAudioSchema])
      .optional()
      .describe('Overrides the audio of the profile. `false` publishes none.'),
    video: z
      .union([z.literal(false), publishVideoSchema])
      .optional()
      .describe('Overrides the video of the profile. `false` publishes none.'),
  }),
]);

export type PublishOverrides = Exclude<z.output<typeof publishSchema>, string>;

/** The resolved files of `publish`. The video layers are smallest first. */
export interface PublishedClips {
  readonly audio?: ClipSummary;
  /** Present if G.711 or G.722 is converted, or if each endpoint has its own file. */
  readonly audioStream?: AudioOptions;
  readonly video: readonly ClipSummary[];
}

const publishersSchema = z.int().min(0).max(PUBLISHERS_MAX);

export const subscribeSchema = z.union([
  publishersSchema,
  z.strictObject({
    publishers: publishersSchema.optional().describe('Number of publishers to subscribe to.'),
    only: z.enum(TRACK_KINDS).optional().describe('Subscribes to only this kind of track.'),
    layer: z.enum(SIMULCAST_LAYERS).optional().describe('Simulcast layer to request. By default the server chooses.'),
  }),
]);

export interface Subscription {
  readonly publishers: number;
  readonly kinds: readonly RtcMediaKind[];
  /** Simulcast layer, where 0 is the smallest. */
  readonly layer: number | undefined;
}

/** The payload bitrate of G.711 and G.722. */
const TELEPHONY_BPS = 64_000;
const CAMERA = PUBLISH_PROFILES['camera-360p'];

export function publishProfileOf(
  configured: z.output<typeof publishSchema> | undefined,
  fallback: PublishProfileName,
  clips?: PublishedClips,
): PublishProfile {
  if (typeof configured !== 'object') return PUBLISH_PROFILES[configured ?? fallback];
  const { audio, video }: PublishProfile = PUBLISH_PROFILES[configured.profile ?? fallback];
  return {
    audio: configured.audio === undefined ? audio : audioOf(configured.audio, audio ?? CAMERA.audio, clips?.audio),
    video: configured.video === undefined ? video : videoOf(configured.video, video ?? CAMERA.video, clips?.video),
  };
}

function audioOf(configured: z.output<typeof publishAudioSchema> | false, base: AudioProfile, clip?: ClipSummary): AudioProfile | null {
  if (configured === false) return null;
  const { codec, rate, dtx } = configured;
  if (codec !== undefined && codec !== 'opus') return { codecs: [codec], rateBps: TELEPHONY_BPS, hasDtx: false };
  if (clip !== undefined)
    return { codecs: ['opus'], rateBps: clip.rateBps, hasDtx: dtx ?? base.hasDtx, packetsPerSecond: clip.framesPerSecond };
  // Only Opus can have the requested bitrate.
  return { codecs: (codec ?? rate) === undefined ? base.codecs : ['opus'], rateBps: rate ?? base.rateBps, hasDtx: dtx ?? base.hasDtx };
}

function videoOf(
  configured: z.output<typeof publishVideoSchema> | false,
  base: VideoProfile,
  clips: readonly ClipSummary[] = [],
): VideoProfile | null {
  if (configured === false) return null;
  const isAdaptive = configured.adaptive ?? base.isAdaptive;
  if (clips.length > 0) return { ...clipVideoOf(clips), isLayered: false, keyEveryMs: null, isAdaptive };
  const largest = base.layers.reduce((_, layer) => layer);
  const { height = largest.height, rate = largest.rateBps } = configured;
  const smaller = base.layers.slice(0, -1).filter((layer) => layer.height < height);
  return {
    codecs: configured.codec === undefined ? base.codecs : [configured.codec],
    layers: [
      ...smaller.map((layer) => ({ ...layer, rateBps: Math.round((layer.rateBps * rate) / largest.rateBps) })),
      { height, rateBps: rate },
    ],
    framesPerSecond: configured.frameRate ?? base.framesPerSecond,
    isLayered: configured.temporalLayers ?? base.isLayered,
    keyEveryMs: configured.keyFrameEvery ?? base.keyEveryMs,
    isAdaptive,
  };
}

function clipVideoOf(clips: readonly ClipSummary[]): Pick<VideoProfile, 'codecs' | 'layers' | 'framesPerSecond' | 'profileLevelId'> {
  const { codec, framesPerSecond } = clips.at(-1) as ClipSummary;
  // The layers share one payload type, which must cover the highest profile and the highest level among them.
  const ids = clips.flatMap(({ profileLevelId }) => profileLevelId ?? []).sort();
  const level = ids
    .map((id) => id.slice(4))
    .sort()
    .at(-1);
  return {
    codecs: [codec as RtcVideoCodec],
    layers: clips.map(({ width, height, rateBps, framesPerSecond }) => ({ width, height, rateBps, framesPerSecond })),
    framesPerSecond,
    profileLevelId: ids
      .at(-1)
      ?.slice(0, 4)
      .concat(level ?? ''),
  };
}

export function subscriptionOf(configured: z.output<typeof subscribeSchema> | undefined, fallback: number): Subscription {
  if (typeof configured !== 'object') return { publishers: configured ?? fallback, kinds: TRACK_KINDS, layer: undefined };
  const { publishers = fallback, only, layer } = configured;
  return {
    publishers,
    kinds: only === undefined ? TRACK_KINDS : [only],
    layer: layer === undefined ? undefined : SIMULCAST_LAYERS.indexOf(layer),
  };
}

export const publishedKindsOf = (profile: PublishProfile): RtcMediaKind[] => TRACK_KINDS.filter((kind) => profile[kind] !== null);

export const receiveCountsOf = ({ publishers, kinds }: Pick<Subscription, 'publishers' | 'kinds'>): Record<RtcMediaKind, number> => ({
  audio: kinds.includes('audio') ? publishers : 0,
  video: kinds.includes('video') ? publishers : 0,
});

const AUDIO_PACKETS_PER_S = 50;

/** Packets per second for each layer. */
const videoPacketRates = (video: VideoProfile | null): number[] =>
  video?.layers.map(
    ({ rateBps, framesPerSecond = video.framesPerSecond }) =>
      framesPerSecond * Math.ceil(rateBps / 8 / framesPerSecond / VIDEO_PAYLOAD_BYTES),
  ) ?? [];

export const packetsSentPerS = ({ audio, video }: PublishProfile): number =>
  videoPacketRates(video).reduce((sum, packets) => sum + packets, audio === null ? 0 : (audio.packetsPerSecond ?? AUDIO_PACKETS_PER_S));

/** Assumes that other participants publish the same profile. For a viewer, assumes 720p simulcast. */
export function packetsReceivedPerS(sends: PublishProfile, subscription: Subscription): number {
  const layers = videoPacketRates((publishedKindsOf(sends).length === 0 ? PUBLISH_PROFILES['camera-720p-simulcast'] : sends).video);
  const { audio, video } = receiveCountsOf(subscription);
  return audio * AUDIO_PACKETS_PER_S + video * (layers.at(subscription.layer ?? -1) ?? layers.at(-1) ?? 0);
}
