// Schema, validation and resource estimates for the `media:` key of SIP and H.323 endpoints. Each endpoint type adds
// its protocol-specific keys.

import { z } from 'zod';
import type { Problem } from '../base/errors.ts';
import { audioShape, type StreamOptions, videoShape } from '../media/stream-options.ts';
import { checkStreamFiles, type MediaFacts, streamBitsPerSecond, streamPacketsPerSecond } from '../media/stream-scripts.ts';
import { durationShape } from '../plan/option-shapes.ts';

export const callMediaOptions = {
  audio: audioShape.default('audio-80k'),
  video: videoShape.default(false),
  ports: z
    .enum(['shared', 'own'])
    .default('shared')
    .describe('Use one local port for all endpoints of a worker (shared), or a port pair per endpoint (own).'),
  firstPacketWithin: durationShape
    .default(5000)
    .describe('The call fails with media-silent if no packet arrives within this time after the answer.'),
  silenceMax: durationShape.default(10_000).describe('The call fails with media-lost if no packet arrives for this long during the call.'),
};

/** `content` is a presentation stream alongside the camera video. It can start and stop during a call. */
export const MEDIA_KINDS = ['audio', 'video', 'content'] as const;
export type MediaKind = (typeof MEDIA_KINDS)[number];

export interface Streams {
  readonly audio: StreamOptions;
  readonly video: StreamOptions;
  readonly content?: StreamOptions;
}

export function checkCallMedia(media: Streams, facts: MediaFacts, code: Problem['code']): Problem[] {
  const problems: Problem[] = [];
  if (media.audio === false && media.video === false) {
    const hint = 'omit audio to use the default';
    problems.push({ code, message: 'a call needs audio or video', key: 'media', hint });
  }
  for (const kind of MEDIA_KINDS) problems.push(...checkStreamFiles(media[kind] ?? false, `media.${kind}`, facts));
  return problems;
}

/**
 * CPU cost in millicores of one packet per second in each direction, and of an idle call. Measured with `npm run bench
 * -- media-density`.
 */
const MILLICORES_PER_PACKET = 0.009;
const MILLICORES_IDLE = 0.05;
/** Estimate for signaling, which sends about a kilobyte occasionally. */
const SIGNALLING_BPS = 1000;

/** Estimates the CPU cost of one participant whose media runs on the packet engine. */
export function callMillicores({ audio, video, content = false }: Streams): number {
  const packets = streamPacketsPerSecond(audio) + streamPacketsPerSecond(video) + streamPacketsPerSecond(content);
  return MILLICORES_IDLE + packets * MILLICORES_PER_PACKET;
}

export const callUplinkBps = ({ audio, video, content = false }: Streams): number =>
  streamBitsPerSecond(audio) + streamBitsPerSecond(video) + streamBitsPerSecond(content) + SIGNALLING_BPS;
