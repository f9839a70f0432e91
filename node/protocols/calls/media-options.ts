// Schema, validation and resource estimates for the `media:` key of SIP and H.323 endpoints. Each endpoint type adds
// its protocol-specific keys.

import * as z from 'zod';
import type { DerivedFiles } from '../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { durationSchema } from '../../plan/option-schemas.ts';
import { picturesSchema } from '../media/pictures/options.ts';
import { resolveStream, streamWarnings, type VideoSupport } from '../media/resolve-stream.ts';
import { audioSchema, expectReportsSchema, type StreamOptions, videoSchema } from '../media/stream-options.ts';
import { checkStream, type MediaFileAccess, streamPacketsPerSecond } from '../media/stream-scripts.ts';

export const callMediaOptions = {
  audio: audioSchema
    .default('audio-80k')
    .describe(
      'The audio stream. `audio-80k` is PCMU in 20 ms packets, which is 80 kbit/s on the wire. Without a file, ' +
        'G.711 carries a tone, and the other codecs carry a pattern that decodes to noise.',
    ),
  video: videoSchema
    .default(false)
    .describe(
      'The video stream. `video-150k` is VP8 at 15 frames per second and 150 kbit/s on the wire. Without a file, the video is a ' +
        'gray image that is padded to the bit rate: 180p, or 360p from 256 kbit/s, or 720p from 768 kbit/s.',
    ),
  ports: z
    .enum(['shared', 'own'])
    .default('shared')
    .describe(
      '`shared` uses one local port pair per worker. `own` gives each endpoint its own ' +
        'ports, for peers that identify callers by source address.',
    ),
  firstPacketTimeout: durationSchema
    .default(5000)
    .describe('Time limit from the answer to the first packet. Exceeding it is the error `media-silent`.'),
  idleTimeout: durationSchema
    .default(10_000)
    .describe('Maximum time without packets after the first one. Exceeding it is the error `media-lost`.'),
  whenMuted: z
    .enum(['nothing', 'silence', 'comfort-noise'])
    .optional()
    .describe(
      'What a muted endpoint sends. `nothing`, the default, stops audio and video but not RTCP. ' +
        '`silence` is encoded at the full packet rate. `comfort-noise` is a CN packet (RFC 3389) or an ' +
        'Opus DTX frame every 400 ms, or else `silence` if the peer accepts neither.',
    ),
  expectReports: expectReportsSchema,
  pictures: picturesSchema,
};

/** `content` is a presentation stream alongside the camera video. It can start and stop during a call. */
export const MEDIA_KINDS = ['audio', 'video', 'content'] as const;
export type MediaKind = (typeof MEDIA_KINDS)[number];

export type WhenMuted = z.output<typeof callMediaOptions.whenMuted>;

export interface CallStreamOptions {
  readonly audio: StreamOptions;
  readonly video: StreamOptions;
  readonly content?: StreamOptions;
}

/** Whether a group of any type is one of phones that wait for calls and have no video. */
export function answersWithoutVideo(behavior: unknown): boolean {
  const { call, media } = (behavior ?? {}) as { readonly call?: unknown; readonly media?: Partial<CallStreamOptions> };
  return call === undefined && media?.video === false;
}

/** For `EndpointType.resolve`: adds the summaries of the media files. */
export function resolveCallMedia<Options extends { readonly media: CallStreamOptions }>(
  options: Options,
  environment: DerivedFiles,
  videoSupport?: VideoSupport,
): Result<Options> {
  const media = { ...options.media };
  const problems: Problem[] = [];
  for (const kind of MEDIA_KINDS) {
    const stream = resolveStream(media[kind], `media.${kind}`, environment, videoSupport);
    if (!stream.ok) problems.push(...stream.problems);
    else if (stream.value !== undefined) media[kind] = stream.value;
  }
  return problems.length > 0 ? fail(...problems) : ok({ ...options, media });
}

export const callMediaWarnings = (media: CallStreamOptions, files: MediaFileAccess): Problem[] =>
  MEDIA_KINDS.flatMap((kind) => streamWarnings(media[kind], `media.${kind}`, files));

export function checkCallMedia(media: CallStreamOptions, files: MediaFileAccess, code: Problem['code']): Problem[] {
  const problems: Problem[] = [];
  if (media.audio === false && media.video === false) {
    const hint = 'omit audio to use the default';
    problems.push({ code, message: 'a call needs audio or video', key: 'media', hint });
  }
  for (const kind of MEDIA_KINDS) problems.push(...checkStream(media[kind] ?? false, `media.${kind}`, files));
  return problems;
}

/**
 * CPU cost in millicores of one packet per second in each direction, and of an idle call. Measured with `npm run bench
 * -- media-density`.
 */
const MILLICORES_PER_PACKET = 0.009;
const MILLICORES_IDLE = 0.05;

/** Estimates the CPU cost of one participant whose media runs on the packet engine. */
export function callMillicores({ audio, video, content = false }: CallStreamOptions): number {
  const packets = streamPacketsPerSecond(audio) + streamPacketsPerSecond(video) + streamPacketsPerSecond(content);
  return MILLICORES_IDLE + packets * MILLICORES_PER_PACKET;
}
