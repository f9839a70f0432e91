// Schema of `behavior:` for groups with `type: rtp`: plain streams to and from addresses given by the scenario or a
// meeting. It suits media servers that are configured through an API, and network tests with RTP alone.

import { z } from 'zod';
import { durationSchema } from '../../plan/option-schemas.ts';
import { audioSchema, expectReportsSchema, videoSchema } from '../../protocols/media/stream-options.ts';

const keySchema = z.string().regex(/^(\$\{[^{}]+\}|[A-Za-z0-9+/]{40})$/, 'expected 30 bytes as base64 (40 characters), or ${...}');

const streamSchema = z
  .strictObject({
    to: z.string().min(1).describe("host:port, e.g. 10.0.0.6:40000 or '${meeting.host}:${meeting.port}'."),
    rtcpTo: z.string().optional().describe('RTCP destination, host:port. Default: the RTP port if multiplexed, otherwise the next port.'),
    audio: audioSchema.optional(),
    video: videoSchema.optional(),
    receive: z.boolean().default(true).describe('Expect and measure a return stream.'),
    payloadType: z
      .int()
      .min(0)
      .max(127)
      .optional()
      .describe('Default: 0 PCMU, 8 PCMA, 9 G722, 18 G729, 111 opus, 96 VP8, 97 H264, 98 VP9, 99 AV1.'),
    srtp: z.strictObject({ send: keySchema, receive: keySchema }).optional().describe('AES_CM_128_HMAC_SHA1_80 master keys and salts.'),
  })
  .refine(({ audio, video }) => (audio === undefined || audio === false) !== (video === undefined || video === false), {
    message: 'a stream must have exactly one of audio and video',
  });

export const optionsSchema = z.strictObject({
  streams: z.array(streamSchema).min(1).max(4),
  ports: z
    .enum(['shared', 'own'])
    .default('shared')
    .describe('Use one local port for all endpoints of a worker (shared), or one per stream (own).'),
  rtcpMux: z.boolean().default(true),
  joinedWhen: z
    .enum(['sending', 'media'])
    .default('sending')
    .describe('When the endpoint counts as joined: as soon as it sends, or at the first packet received.'),
  firstPacketWithin: durationSchema.default(5000).describe('A stream fails with media-silent if no first packet arrives within this time.'),
  silenceMax: durationSchema.default(10_000).describe('A running stream fails with media-lost if no packet arrives for this long.'),
  expectReports: expectReportsSchema,
});

export type RtpOptions = z.output<typeof optionsSchema>;
export type RtpStreamOptions = RtpOptions['streams'][number];
