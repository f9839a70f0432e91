// What a scenario may say about a stream and how it is watched. Endpoint types that watch one build their own options
// from these keys.

import { z } from 'zod';
import { linkFields } from '../plan/call-shape.ts';
import { bitrateShape, durationShape, headersShape, shareShape, thinkShape } from '../plan/option-shapes.ts';

export const streamFields = {
  url: z.string().min(1).describe('Of the playlist (.m3u8); may hold ${...}.'),
  headers: headersShape.default({}).describe('Sent with every request.'),
  ...linkFields,
  http2: z.boolean().default(true).describe('Offer HTTP/2 to https:// targets, as browsers do.'),
  quality: z
    .enum(['auto', 'buffer', 'highest', 'lowest'])
    .default('auto')
    .describe('Which rendition: by line and buffer, as hls.js chooses; by the buffer alone; or always the same.'),
  lowLatency: z.boolean().default(true).describe('Play parts of segments, where the stream has them.'),
  buffer: durationShape.optional().describe('Loaded ahead at most. Default: as browsers do, 60 MB or 30 s, whichever is longer.'),
  audio: z.string().min(1).optional().describe('Language or name of another sound; default: that of the stream.'),
  subtitles: z.string().min(1).optional().describe('Language or name; default: none.'),
  keepQuery: z.boolean().default(false).describe("Put the url's own query behind everything that is loaded, as some pages do with tokens."),
  lines: z
    .array(
      z.strictObject({
        share: shareShape.describe('Of the viewers.'),
        down: bitrateShape.optional().describe('What their line carries.'),
        delay: durationShape.optional().describe('So much longer each request takes.'),
      }),
    )
    .max(20)
    .refine((lines) => lines.reduce((sum, { share }) => sum + share, 0) <= 1 + 1e-9, { message: 'the shares are more than 100% together' })
    .optional()
    .describe('Viewers behind slow lines. The others have what the generator has.'),
  verify: z
    .boolean()
    .default(false)
    .describe('One viewer in a hundred looks into its segments: are they media, as long as said, without gaps.'),
  seek: thinkShape.optional().describe('So often the viewer jumps to anywhere in the stream.'),
  repeat: z.boolean().default(false).describe('A recording that is over is watched again; a live stream that ends is an error.'),
  timeout: durationShape
    .default(20_000)
    .describe('For playlists and keys; segments may take six times as long, and must begin in half of it.'),
  restart: thinkShape.optional().describe('How long a viewer whose player gave up waits before it begins anew. Default: 3s.'),
};

export type StreamOptions = z.output<z.ZodObject<typeof streamFields>>;
