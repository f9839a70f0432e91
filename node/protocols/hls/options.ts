// Scenario options for an HLS stream and its player. Endpoint types that play a stream include these fields in their
// own schemas.

import * as z from 'zod';
import { linkFields } from '../../plan/http-call-schema.ts';
import { bitrateSchema, durationSchema, headersSchema, percentageSchema, thinkSchema } from '../../plan/option-schemas.ts';

export const streamFields = {
  url: z.string().min(1).describe('The `http://` or `https://` URL of the playlist.'),
  headers: headersSchema.default({}).describe('Headers sent with every request.'),
  ...linkFields,
  http2: z.boolean().default(true).describe('Offers HTTP/2 to `https://` targets.'),
  quality: z
    .enum(['auto', 'buffer', 'highest', 'lowest'])
    .default('auto')
    .describe(
      'Rendition selection. `auto` uses bandwidth and buffer level, `buffer` uses the ' +
        'buffer level only, and `highest` and `lowest` disable ABR.',
    ),
  lowLatency: z.boolean().default(true).describe('Uses Low-Latency HLS partial segments if the stream has them.'),
  buffer: durationSchema
    .optional()
    .describe('Maximum forward buffer. The default is that of browsers: 60 MB or 30 s, whichever is longer.'),
  audio: z
    .string()
    .min(1)
    .optional()
    .describe("Language or name of an alternative audio track. Without it, the stream's default track is played."),
  subtitles: z.string().min(1).optional().describe('Language or name of a subtitle track. Without it, no subtitles are loaded.'),
  keepQuery: z
    .boolean()
    .default(false)
    .describe('Appends the query string of `url` to every request, as some players do with access tokens.'),
  networks: z
    .array(
      z.strictObject({
        percentage: percentageSchema.describe('Percentage of the viewers that have this connection.'),
        down: bitrateSchema.optional().describe('Download bandwidth.'),
        delay: durationSchema.optional().describe('Latency added to each request.'),
      }),
    )
    .max(20)
    .refine((networks) => networks.reduce((sum, { percentage }) => sum + percentage, 0) <= 1 + 1e-9, {
      message: 'the percentages add up to more than 100%',
    })
    .optional()
    .describe('Slow connections for some viewers, which then use HTTP/1.1. The other viewers are not throttled.'),
  verify: z
    .boolean()
    .default(false)
    .describe(
      'One viewer in a hundred inspects its segments. The results are recorded in `checks`, as the ' +
        'checks `segment is media`, `segment length` and `segment goes on` (continuity).',
    ),
  seek: thinkSchema.optional().describe('Interval between seeks to a random position.'),
  repeat: z.boolean().default(false).describe('Plays a VOD stream again when it ends. Without it, the viewer leaves and the load drops.'),
  timeout: durationSchema
    .default(20_000)
    .describe(
      'Time limit for playlists and keys. A segment may take six times as long, but ' +
        'its first byte must arrive within half of this time.',
    ),
  restart: thinkSchema
    .optional()
    .describe(
      'Delay before a failed player restarts. The default is 3 s. The delay doubles each time, up ' +
        'to one minute. The time until playback resumes counts as rebuffering.',
    ),
};

export type HlsStreamOptions = z.output<z.ZodObject<typeof streamFields>>;
