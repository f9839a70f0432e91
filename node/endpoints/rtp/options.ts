// Schema of `behavior:` for groups with `type: rtp`: plain streams to and from addresses given by the scenario or a
// meeting. It suits media servers that are configured through an API, and network tests with RTP alone.

import * as z from 'zod';
import { durationSchema } from '../../plan/option-schemas.ts';
import { picturesSchema } from '../../protocols/media/pictures/options.ts';
import { audioSchema, expectReportsSchema, videoSchema } from '../../protocols/media/stream-options.ts';

const keySchema = z.string().regex(/^(\$\{[^{}]+\}|[A-Za-z0-9+/]{40})$/, 'expected 30 bytes as base64 (40 characters), or ${...}');

const streamSchema = z
  .strictObject({
    to: z.string().min(1).describe('Destination as `host:port`. It can contain placeholders such as `${meeting.port}`.'),
    rtcpTo: z.string().optional().describe('RTCP destination, host:port. Default: the RTP port if multiplexed, otherwise the next port.'),
    audio: audioSchema.optional().describe('Audio settings, as for `sip`. Set either `audio` or `video`.'),
    video: videoSchema.optional().describe('Video settings, as for `sip`. H.264 files are sent in packetization mode 1.'),
    receive: z.boolean().default(true).describe('Expects media in return and measures it.'),
    payloadType: z
      .int()
      .min(0)
      .max(127)
      .optional()
      .describe(
        'RTP payload type. The defaults are 0 for PCMU, 8 for PCMA, 9 for G722, 18 for G729, ' +
          '111 for Opus, 96 for VP8, 97 for H264, 98 for VP9 and 99 for AV1.',
      ),
    srtp: z
      .strictObject({
        send: keySchema.describe('Master key and salt of the outgoing packets, in Base64.'),
        receive: keySchema.describe('Master key and salt of the incoming packets, in Base64.'),
      })
      .optional()
      .describe('Encrypts the stream with SRTP.'),
  })
  .refine(({ audio, video }) => (audio === undefined || audio === false) !== (video === undefined || video === false), {
    message: 'a stream must have exactly one of audio and video',
  });

export const optionsSchema = z.strictObject({
  streams: z.array(streamSchema).min(1).max(4).describe('The streams of each endpoint. Audio and video need one entry each.'),
  ports: z
    .enum(['shared', 'own'])
    .default('shared')
    .describe(
      '`shared` uses one local port per worker, and `own` uses one per stream. On a shared port, packets from one address ' +
        'are told apart by SSRC, so use `own` for a server that sends its own streams from a single port.',
    ),
  rtcpMux: z.boolean().default(true).describe('Sends RTCP on the RTP port. With `false`, the next higher port is used.'),
  joinedWhen: z
    .enum(['sending', 'media'])
    .default('sending')
    .describe('The endpoint counts as joined immediately (`sending`) or when the first packet arrives (`media`).'),
  firstPacketTimeout: durationSchema.default(5000).describe('Time limit for the first packet. Exceeding it is the error `media-silent`.'),
  idleTimeout: durationSchema
    .default(10_000)
    .describe('Maximum time without packets after the first one. Exceeding it is the error `media-lost`.'),
  expectReports: expectReportsSchema,
  pictures: picturesSchema,
});

export type RtpOptions = z.output<typeof optionsSchema>;
export type RtpStreamOptions = RtpOptions['streams'][number];
