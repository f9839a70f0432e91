// Named media profiles for publishing. The bitrates are close to those that browsers and SFU clients choose for these
// resolutions.

import type { AudioProfile, PublishProfile, VideoLayer, VideoProfile } from './types.ts';

export const AUDIO_CODECS = ['opus', 'G722', 'PCMU', 'PCMA'] as const;
export const VIDEO_CODECS = ['VP8', 'H264', 'VP9', 'AV1'] as const;

const voice: AudioProfile = { codecs: AUDIO_CODECS, rateBps: 32_000, hasDtx: true };

const video = (framesPerSecond: number, ...layers: VideoLayer[]): VideoProfile => ({
  codecs: VIDEO_CODECS,
  layers,
  framesPerSecond,
  isLayered: layers.length > 1,
  keyEveryMs: null,
  isAdaptive: true,
});

const SMALL: VideoLayer = { height: 180, rateBps: 150_000 };
const MEDIUM: VideoLayer = { height: 360, rateBps: 500_000 };
const LARGE: VideoLayer = { height: 720, rateBps: 1_400_000 };

export const PUBLISH_PROFILES = {
  audio: { audio: { ...voice, hasDtx: false }, video: null },
  talker: { audio: voice, video: null },
  'camera-360p': { audio: voice, video: video(30, MEDIUM) },
  'camera-720p': { audio: voice, video: video(30, LARGE) },
  'camera-720p-simulcast': { audio: voice, video: video(30, SMALL, MEDIUM, LARGE) },
  screen: { audio: null, video: video(5, { height: 1080, rateBps: 800_000 }) },
  viewer: { audio: null, video: null },
} as const satisfies Record<string, PublishProfile>;

export type PublishProfileName = keyof typeof PUBLISH_PROFILES;
