// Schema of `behavior:` for groups with `type: h323`: room systems that register with a gatekeeper and place or answer
// calls. Keys have the same names as in `sip` where they mean the same. The in-call steps and most of `media:` are
// common to all calling types.

import { z } from 'zod';
import { durationSchema, thinkSchema } from '../../plan/option-schemas.ts';
import { callMediaOptions } from '../../protocols/calls/media-options.ts';
import { callOptions, DEFAULT_CALL_STEPS, stepsSchema } from '../../protocols/calls/options.ts';
import { audioSchemaOf, fileVideoSchemaOf, streamBitrateSchema, videoKeys } from '../../protocols/media/stream-options.ts';

const contentStep = z.strictObject({ content: thinkSchema.describe('Present content (H.239) for this long while talking.') });
const roundTripStep = z.strictObject({
  roundTrip: z.literal(true).describe('Send an H.245 round-trip delay request and wait for the response.'),
});
export type H323Step = z.output<typeof contentStep> | z.output<typeof roundTripStep>;

const videoCodec = z.enum(['H264', 'H263']);
export const h323VideoSchema = z.strictObject({
  codec: videoCodec.default('H264'),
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
  audio: audioSchemaOf(['PCMA', 'G722', 'G7221', 'opus']).default('audio-80k'),
  ports: callMediaOptions.ports
    .unwrap()
    .optional()
    .describe('One local port per worker (shared) or per endpoint (own). Default: own for callees, shared for callers.'),
  video: videoSchema.default(false),
  content: videoSchema
    .default(false)
    .describe('H.239 content: the endpoint receives presentations, and the `content` step sends this stream.'),
  dtmf: z
    .enum(['rfc4733', 'h245'])
    .default('rfc4733')
    .describe('Send DTMF in the audio stream if the peer supports it (rfc4733), or as userInputIndication (h245).'),
});

/** Maximum length of a gatekeeper identifier and of an H.235 user name. */
export const IDENTIFIER_LENGTH_MAX = 128;
const ALIASES_MAX = 8;
const aliasSchema = z.string().min(1);
const timeoutSchema = durationSchema.refine((ms) => ms > 0, 'expected more than 0').optional();

export const optionsSchema = z.strictObject({
  server: z.string().min(1).describe('h323:HOST[:PORT] of the bridge or gateway, or of the gatekeeper if `register` is set.'),
  from: z
    .union([aliasSchema, z.array(aliasSchema).min(1).max(ALIASES_MAX)])
    .optional()
    .describe('Local alias or list of aliases, each a number or a name. Default: ${endpoint.id}.'),
  displayName: z.string().optional(),
  auth: z
    .strictObject({
      user: z.string().min(1).max(IDENTIFIER_LENGTH_MAX).optional().describe('Default: the first alias.'),
      password: z.string(),
    })
    .optional()
    .describe('H.235.1 credentials for the gatekeeper.'),
  register: z
    .strictObject({
      gatekeeper: z.string().optional().describe('HOST[:PORT] for RAS. Default: the server, with port 1719 instead of 1720.'),
      id: z.string().min(1).max(IDENTIFIER_LENGTH_MAX).optional().describe('Gatekeeper identifier, if one address serves several zones.'),
      discover: z.boolean().default(true).describe('Send a gatekeeper request (GRQ) before registering.'),
      expires: durationSchema.default(600_000),
    })
    .optional()
    .describe('Register first, renew the registration, request admission for each call, and unregister on leaving.'),
  call: aliasSchema
    .optional()
    .describe('Destination to call: ALIAS, h323:ALIAS@HOST, HOST##ALIAS or h323:HOST. If omitted, the endpoint waits for calls.'),
  listenPort: z
    .int()
    .min(1)
    .max(65_535)
    .optional()
    .describe("Port on which the group's first endpoint accepts calls. Each further endpoint uses the next port."),
  ...callOptions,
  do: stepsSchema(contentStep, roundTripStep).default(DEFAULT_CALL_STEPS),
  media: mediaSchema.prefault({}),
  bandwidth: streamBitrateSchema
    .optional()
    .describe('Call rate in one direction, as signaled to the peer and the gatekeeper. Default: the rate of the media.'),
  fastConnect: z.boolean().default(true).describe('Propose logical channels in the Setup (Fast Connect).'),
  tunnelling: z.boolean().default(true).describe('Tunnel H.245 in the call signaling connection instead of using a separate one.'),
  earlyH245: z.boolean().default(false).describe('Start H.245 before the call is answered.'),
  role: z.enum(['terminal', 'mcu']).default('terminal').describe('An MCU wins the master-slave determination against terminals.'),
  timeouts: z
    .strictObject({ connect: timeoutSchema, setup: timeoutSchema, control: timeoutSchema, ras: timeoutSchema })
    .optional()
    .describe('Timeouts for the TCP connection, the first response to a Setup, an H.245 response, and a RAS response.'),
  userAgent: z.string().min(1).max(64).default('quilt-swarm').describe('Product name sent to peers.'),
});

export type H323Options = z.output<typeof optionsSchema>;
