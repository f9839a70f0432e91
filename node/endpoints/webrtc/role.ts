// Schemas for `publish` and `subscribe`, and the media profiles, stream counts and load estimates derived from them.

import { z } from 'zod';
import { bitrateShape, durationShape } from '../../plan/option-shapes.ts';
import { PROFILES, type ProfileName } from '../../webrtc/profiles.ts';
import type { AudioProfile, MediaKind, Profile, VideoProfile } from '../../webrtc/types.ts';
import { PICTURE_PAYLOAD_BYTES } from '../../wire/pictures/types.ts';

export const KINDS = ['audio', 'video'] as const;
export const LAYERS = ['low', 'medium', 'high'] as const;
/** Each publisher takes two m-lines, and the size of a description is limited. */
export const PUBLISHERS_MAX = 50;

const profileShape = z.enum(Object.keys(PROFILES) as ProfileName[]);

const audioShape = z.strictObject({
  rate: bitrateShape.refine((bps) => bps >= 6_000 && bps <= 400_000, { message: 'must be 6kbit to 400kbit' }).optional(),
  dtx: z.boolean().optional().describe('Discontinuous transmission: send almost nothing while silent.'),
});

const videoShape = z.strictObject({
  codec: z.enum(['VP8', 'VP9', 'H264', 'AV1']).optional().describe('By default all codecs are offered.'),
  rate: bitrateShape.refine((bps) => bps >= 10_000 && bps <= 20e6, { message: 'must be 10kbit to 20Mbit' }).optional(),
  height: z.literal([180, 360, 720, 1080]).optional().describe('Height of the largest layer.'),
  frameRate: z.int().min(1).max(60).optional(),
  adaptive: z.boolean().optional().describe('Lower the bitrate when the link or the server requires it.'),
  temporalLayers: z.boolean().optional().describe('Send three temporal layers (L1T3).'),
  keyFrameEvery: durationShape.refine((ms) => ms >= 100, { message: 'at least 100ms' }).optional(),
});

export const publishShape = z.union([
  profileShape,
  z.strictObject({
    profile: profileShape.optional(),
    audio: z.union([z.literal(false), audioShape]).optional(),
    video: z.union([z.literal(false), videoShape]).optional(),
  }),
]);

const publishersShape = z.int().min(0).max(PUBLISHERS_MAX);

export const subscribeShape = z.union([
  publishersShape,
  z.strictObject({
    publishers: publishersShape.optional(),
    only: z.enum(KINDS).optional(),
    layer: z.enum(LAYERS).optional().describe('Simulcast layer to request. By default the server chooses.'),
  }),
]);

export interface Subscription {
  readonly publishers: number;
  readonly kinds: readonly MediaKind[];
  /** Simulcast layer, where 0 is the smallest. */
  readonly layer: number | undefined;
}

const CAMERA = PROFILES['camera-360p'];

export function profileOf(written: z.output<typeof publishShape> | undefined, usual: ProfileName): Profile {
  if (typeof written !== 'object') return PROFILES[written ?? usual];
  const { audio, video }: Profile = PROFILES[written.profile ?? usual];
  return {
    audio: written.audio === undefined ? audio : audioOf(written.audio, audio ?? CAMERA.audio),
    video: written.video === undefined ? video : videoOf(written.video, video ?? CAMERA.video),
  };
}

const audioOf = (written: z.output<typeof audioShape> | false, base: AudioProfile): AudioProfile | null =>
  written === false ? null : { rateBps: written.rate ?? base.rateBps, hasDtx: written.dtx ?? base.hasDtx };

function videoOf(written: z.output<typeof videoShape> | false, base: VideoProfile): VideoProfile | null {
  if (written === false) return null;
  const largest = base.layers.reduce((_, layer) => layer);
  const { height = largest.height, rate = largest.rateBps } = written;
  const smaller = base.layers.slice(0, -1).filter((layer) => layer.height < height);
  return {
    codecs: written.codec === undefined ? base.codecs : [written.codec],
    layers: [
      ...smaller.map((layer) => ({ ...layer, rateBps: Math.round((layer.rateBps * rate) / largest.rateBps) })),
      { height, rateBps: rate },
    ],
    framesPerSecond: written.frameRate ?? base.framesPerSecond,
    isLayered: written.temporalLayers ?? base.isLayered,
    keyEveryMs: written.keyFrameEvery ?? base.keyEveryMs,
    isAdaptive: written.adaptive ?? base.isAdaptive,
  };
}

export function subscriptionOf(written: z.output<typeof subscribeShape> | undefined, usual: number): Subscription {
  if (typeof written !== 'object') return { publishers: written ?? usual, kinds: KINDS, layer: undefined };
  const { publishers = usual, only, layer } = written;
  return { publishers, kinds: only === undefined ? KINDS : [only], layer: layer === undefined ? undefined : LAYERS.indexOf(layer) };
}

export const kindsOf = (profile: Profile): MediaKind[] => KINDS.filter((kind) => profile[kind] !== null);

export const streamsOf = ({ publishers, kinds }: Pick<Subscription, 'publishers' | 'kinds'>): Record<MediaKind, number> => ({
  audio: kinds.includes('audio') ? publishers : 0,
  video: kinds.includes('video') ? publishers : 0,
});

const AUDIO_PACKETS_PER_S = 50;
/** IP, UDP, RTP with its extensions, SRTP. */
const HEADER_BYTES = 70;

/** Packets per second for each layer. */
const videoPackets = (video: VideoProfile | null): number[] =>
  video?.layers.map(({ rateBps }) => video.framesPerSecond * Math.ceil(rateBps / 8 / video.framesPerSecond / PICTURE_PAYLOAD_BYTES)) ?? [];

export const packetsSentPerS = ({ audio, video }: Profile): number =>
  videoPackets(video).reduce((sum, packets) => sum + packets, audio === null ? 0 : AUDIO_PACKETS_PER_S);

/** Assumes that other participants publish the same profile. For a viewer, assumes 720p simulcast. */
export function packetsReceivedPerS(sends: Profile, subscription: Subscription): number {
  const layers = videoPackets((kindsOf(sends).length === 0 ? PROFILES['camera-720p-simulcast'] : sends).video);
  const { audio, video } = streamsOf(subscription);
  return audio * AUDIO_PACKETS_PER_S + video * (layers.at(subscription.layer ?? -1) ?? layers.at(-1) ?? 0);
}

export const sentBps = (sends: Profile): number =>
  (sends.video?.layers ?? []).reduce((sum, { rateBps }) => sum + rateBps, sends.audio?.rateBps ?? 0) +
  packetsSentPerS(sends) * HEADER_BYTES * 8;
