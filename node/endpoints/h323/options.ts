// Schema of `behavior:` for groups with `type: h323`: room systems that register with a gatekeeper and place or answer
// calls. Keys have the same names as in `sip` where they mean the same. The in-call steps and most of `media:` are
// common to all calling types.

import * as z from 'zod';
import { durationSchema, thinkSchema } from '../../plan/option-schemas.ts';
import { callMediaOptions } from '../../protocols/calls/media-options.ts';
import { callOptions, DEFAULT_CALL_STEPS, stepsSchema } from '../../protocols/calls/options.ts';
import { audioSchemaOf, fileVideoSchemaOf, streamBitrateSchema, videoKeys } from '../../protocols/media/stream-options.ts';

const contentStep = z.strictObject({
  content: thinkSchema.describe(
    'Acquires the H.239 token and sends `media.content` as an additional stream, for this long or until another participant presents.',
  ),
});
const roundTripStep = z.strictObject({
  roundTrip: z.literal(true).describe('Sends an H.245 round-trip delay request and waits for the response.'),
});
export type H323Step = z.output<typeof contentStep> | z.output<typeof roundTripStep>;

const videoCodec = z.enum(['H264', 'H263']);
export const h323VideoSchema = z.strictObject({
  codec: videoCodec
    .default('H264')
    .describe("Codec of the synthetic stream. Whatever the peer's capabilities, H.264 has level 3.1, and H.263 is a CIF image."),
  accept: z.array(videoCodec).max(2).optional().describe('Additional codec to offer.'),
  ...videoKeys,
});
const videoSchema = z.union([
  z.literal(false).describe('None.'),
  z.literal('video-150k').describe('H.264, 15 frames/s, 150 kbit/s on the wire.'),
  fileVideoSchemaOf(['H264']),
  h323VideoSchema,
]);

const mediaSchema = z.strictObject({
  ...callMediaOptions,
  audio: audioSchemaOf(['PCMA', 'G722', 'G7221', 'opus'])
    .default('audio-80k')
    .describe(
      'The audio stream. `audio-80k` is PCMU in 20 ms packets. `G7221` is G.722.1 at 32 kbit/s. Opus is ' +
        'offered under a nonstandard identifier that some peers do not recognize.',
    ),
  ports: callMediaOptions.ports
    .unwrap()
    .optional()
    .describe(
      'Whether local port pairs are shared within a worker or dedicated to each endpoint. The ' +
        'default is `own` for endpoints that wait for calls and `shared` otherwise.',
    ),
  video: videoSchema
    .default(false)
    .describe('The video stream. `video-150k` is synthetic H.264 at 150 kbit/s. A file must have the Baseline profile of H.264.'),
  content: videoSchema
    .default(false)
    .describe(
      'Enables receiving presentations and defines the stream that the `content` step sends. It has the same form as `video`. ' +
        'Presentations have the tag `media:content`. They have no gap or bitrate metric, and never cause `media-lost`.',
    ),
  dtmf: z
    .enum(['rfc4733', 'h245'])
    .default('rfc4733')
    .describe('Sends DTMF digits in the audio stream if the peer supports that (`rfc4733`), or always as userInputIndication (`h245`).'),
});

/** Maximum length of a gatekeeper identifier and of an H.235 user name. */
export const IDENTIFIER_LENGTH_MAX = 128;
const ALIASES_MAX = 8;
const aliasSchema = z.string().min(1);
const timeoutSchema = durationSchema.refine((ms) => ms > 0, 'expected more than 0').optional();

export const optionsSchema = z.strictObject({
  server: z
    .string()
    .min(1)
    .describe(
      '`h323:HOST[:PORT]` of the bridge or gateway or, with `register`, of the gatekeeper. ' +
        'With `listenPort` and no gatekeeper, it names the calling host.',
    ),
  from: z
    .union([aliasSchema, z.array(aliasSchema).min(1).max(ALIASES_MAX)])
    .optional()
    .describe("The endpoint's own numbers and names. The default is `${endpoint.id}`."),
  displayName: z.string().optional().describe('Display name. The default is the first alias.'),
  auth: z
    .strictObject({
      user: z.string().min(1).max(IDENTIFIER_LENGTH_MAX).optional().describe('User name. The default is the first alias.'),
      password: z.string().describe('Password.'),
    })
    .optional()
    .describe('H.235.1 credentials for the gatekeeper.'),
  register: z
    .strictObject({
      gatekeeper: z.string().optional().describe('HOST[:PORT] for RAS. Default: the server, with port 1719 instead of 1720.'),
      id: z.string().min(1).max(IDENTIFIER_LENGTH_MAX).optional().describe('Gatekeeper identifier, if one address serves several zones.'),
      discover: z.boolean().default(true).describe('Send a gatekeeper request (GRQ) before registering.'),
      expires: durationSchema
        .default(600_000)
        .describe('Lifetime of the registration to request. The endpoint renews it before it expires.'),
    })
    .optional()
    .describe(
      'Registers with a gatekeeper, and requests admission for every call. A failed registration is retried after 15 to 30 s, with ' +
        'exponential backoff. Each registered endpoint uses two sockets. Alternate gatekeepers are not followed.',
    ),
  call: aliasSchema
    .optional()
    .describe(
      'The destination. Digits, a name or `room@example.com` are an alias that is called through `server` or the gatekeeper. ' +
        "`h323:ALIAS@HOST[:PORT]`, `HOST##ALIAS` and `h323:HOST[:PORT]` go to HOST if it is an IP address or the server's name. " +
        'Quote numbers, because YAML reads `0800` as 800. Without it, the endpoint waits for calls.',
    ),
  listenPort: z
    .int()
    .min(1)
    .max(65_535)
    .optional()
    .describe(
      "Listening port of the group's first endpoint. Each further endpoint takes the next port. " +
        'By default, a free port is chosen and registered with the gatekeeper.',
    ),
  ...callOptions,
  do: stepsSchema(contentStep, roundTripStep)
    .default(DEFAULT_CALL_STEPS)
    .describe('Steps that run in order after the call is answered and the PIN has been sent. Each step has one key.'),
  media: mediaSchema.prefault({}).describe('The media that the endpoint sends and expects.'),
  bandwidth: streamBitrateSchema
    .optional()
    .describe(
      'One-way call rate announced to the peer and the gatekeeper. The default is the sum of audio and video. It does ' +
        'not limit the media. For a call without video, it is announced only to the gatekeeper.',
    ),
  fastConnect: z.boolean().default(true).describe('Proposes media channels in the Setup message (Fast Connect).'),
  tunnelling: z
    .boolean()
    .default(true)
    .describe('Tunnels H.245 in the call signaling connection. With `false`, H.245 uses a separate connection.'),
  earlyH245: z.boolean().default(false).describe('Starts H.245 before the call is answered.'),
  role: z
    .enum(['terminal', 'mcu'])
    .default('terminal')
    .describe('Terminal type. An MCU wins master-slave determination against a terminal.'),
  timeouts: z
    .strictObject({
      connect: timeoutSchema.describe('Time limit for opening the TCP connection.'),
      setup: timeoutSchema.describe('Time limit for the first response to Setup.'),
      control: timeoutSchema.describe('Time limit for an H.245 procedure.'),
      ras: timeoutSchema.describe('Time limit for each attempt of a gatekeeper request.'),
    })
    .optional()
    .describe('Time limits of the signaling.'),
  userAgent: z.string().min(1).max(64).default('quilt-swarm').describe('Product name announced to peers.'),
});

export type H323Options = z.output<typeof optionsSchema>;
