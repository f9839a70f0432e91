// Scenario options for an HLS stream and its player. Endpoint types that play a stream include these fields in their
// own schemas.

import { z } from 'zod';
import { linkFields } from '../../plan/http-call-schema.ts';
import { bitrateSchema, durationSchema, headersSchema, percentageSchema, thinkSchema } from '../../plan/option-schemas.ts';

export const streamFields = {
  url: z.string().min(1).describe('URL of the playlist (.m3u8). May contain ${...}.'),
  headers: headersSchema.default({}).describe('Sent with every request.'),
  ...linkFields,
  http2: z.boolean().default(true).describe('Offer HTTP/2 to https:// targets, as browsers do.'),
  quality: z
    .enum(['auto', 'buffer', 'highest', 'lowest'])
    .default('auto')
    .describe(
      'Rendition selection. auto: ABR by bandwidth and buffer, as in hls.js; buffer: by buffer level only; highest or lowest: fixed.',
    ),
  lowLatency: z.boolean().default(true).describe('Uses Low-Latency HLS partial segments if the stream has them.'),
  buffer: durationSchema
    .optional()
    .describe('Maximum forward buffer. The default is that of browsers: 60 MB or 30 s, whichever is longer.'),
  audio: z
    .string()
    .min(1)
    .optional()
    .describe("Language or name of an alternate audio rendition. Defaults to the stream's default rendition."),
  subtitles: z.string().min(1).optional().describe('Language or name of a subtitle rendition. By default, no subtitles are loaded.'),
  keepQuery: z.boolean().default(false).describe('Appends the query of `url` to every request, as some players do with tokens.'),
  lines: z
    .array(
      z.strictObject({
        share: percentageSchema.describe('Fraction of the viewers that have this link.'),
        down: bitrateSchema.optional().describe('Downstream bandwidth of the link.'),
        delay: durationSchema.optional().describe('Latency added to each request.'),
      }),
    )
    .max(20)
    .refine((lines) => lines.reduce((sum, { share }) => sum + share, 0) <= 1 + 1e-9, {
      message: 'the percentages add up to more than 100%',
    })
    .optional()
    .describe('Slow network links for fractions of the viewers. The other viewers are not throttled.'),
  verify: z
    .boolean()
    .default(false)
    .describe('One viewer in a hundred verifies that its segments are media, have the declared duration and leave no gaps.'),
  seek: thinkSchema.optional().describe('Interval between seeks to a random position in the stream.'),
  repeat: z.boolean().default(false).describe('Replays an on-demand stream when it ends.'),
  timeout: durationSchema
    .default(20_000)
    .describe(
      'Timeout for playlists and keys. A segment may take six times as long, but its first byte must arrive within half of this time.',
    ),
  restart: thinkSchema.optional().describe('Wait before a player restarts after a fatal error. Default: 3s.'),
};

export type HlsStreamOptions = z.output<z.ZodObject<typeof streamFields>>;
