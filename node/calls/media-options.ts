// What a person writes under `media:` of a calling endpoint type, and what follows from it before anything runs: what is
// wrong with it, and what one participant costs. A type adds the keys that only its protocol has.

import { z } from 'zod';
import type { Problem } from '../base/errors.ts';
import { audioShape, type StreamOptions, videoShape } from '../media/stream-options.ts';
import { checkStreamFiles, type MediaFacts, streamBitsPerSecond, streamPacketsPerSecond } from '../media/stream-scripts.ts';
import { durationShape } from '../plan/option-shapes.ts';

export const callMediaOptions = {
  audio: audioShape.default('audio-80k'),
  video: videoShape.default(false),
  ports: z.enum(['shared', 'own']).default('shared').describe('One local port for all endpoints of a worker, or a pair for each.'),
  firstPacketWithin: durationShape.default(5000).describe('No packet for this long after the answer is the failure media-silent.'),
  silenceMax: durationShape.default(10_000).describe('Nothing received for this long during a call is the failure media-lost.'),
};

/** `content` is a presentation beside the camera's video; it comes and goes within a call. */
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
    const hint = 'leave audio out for the default';
    problems.push({ code, message: 'a call needs audio or video', key: 'media', hint });
  }
  for (const kind of MEDIA_KINDS) problems.push(...checkStreamFiles(media[kind] ?? false, `media.${kind}`, facts));
  return problems;
}

/**
 * Measured with `npm run bench -- media-density`: thousandths of a core for one packet a second sent and one received,
 * and for a silent call.
 */
const MILLICORES_PER_PACKET = 0.009;
const MILLICORES_IDLE = 0.05;
/** Signalling is a kilobyte now and then. */
const SIGNALLING_BPS = 1000;

/** Of a participant whose packets the engine of node/media sends and receives. */
export function callMillicores({ audio, video, content = false }: Streams): number {
  const packets = streamPacketsPerSecond(audio) + streamPacketsPerSecond(video) + streamPacketsPerSecond(content);
  return MILLICORES_IDLE + packets * MILLICORES_PER_PACKET;
}

export const callUplinkBps = ({ audio, video, content = false }: Streams): number =>
  streamBitsPerSecond(audio) + streamBitsPerSecond(video) + streamBitsPerSecond(content) + SIGNALLING_BPS;
