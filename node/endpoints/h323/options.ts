// What a person writes under `behavior:` of a group with `type: h323`: a room system that registers with a gatekeeper,
// calls into a meeting or answers calls. Keys that mean what they mean for `sip` have its names; what people do in calls,
// and most of `media:`, is the same for every calling type (node/calls).

import { z } from 'zod';
import { callMediaOptions } from '../../calls/media-options.ts';
import { callOptions, stepsShape, TALK_ON } from '../../calls/options.ts';
import { audioShapeOf, bitrateShape, videoKeys } from '../../media/stream-options.ts';
import { durationShape, thinkShape } from '../../plan/option-shapes.ts';

const contentStep = z.strictObject({ content: thinkShape.describe('Present for so long (H.239), and talk meanwhile.') });
const roundTripStep = z.strictObject({ roundTrip: z.literal(true).describe("Send H.245's round-trip request and wait for the answer.") });
export type H323Step = z.output<typeof contentStep> | z.output<typeof roundTripStep>;

const videoCodec = z.enum(['H264', 'H263']);
export const pictureShape = z.strictObject({
  codec: videoCodec.default('H264'),
  accept: z.array(videoCodec).max(2).optional().describe('A further codec offered.'),
  ...videoKeys,
});
const videoShape = z.union([
  z.literal(false).describe('None.'),
  z.literal('video-150k').describe('H.264, 15 frames/s, 150 kbit/s on the wire.'),
  pictureShape,
]);

const mediaShape = z.strictObject({
  ...callMediaOptions,
  audio: audioShapeOf(['PCMA', 'G722', 'G7221', 'opus']).default('audio-80k'),
  ports: callMediaOptions.ports.unwrap().optional().describe('Of a worker, or of each endpoint. Default: own for who waits, else shared.'),
  video: videoShape.default(false),
  content: videoShape.default(false).describe("H.239: others' presentations are received, and the step `content` sends this."),
  dtmf: z.enum(['rfc4733', 'h245']).default('rfc4733').describe('Keys in the audio where the peer takes them, or as userInputIndication.'),
});

/** Of a gatekeeper, and of a user in H.235. */
export const IDENTIFIER_LENGTH_MAX = 128;
const ALIASES_MAX = 8;
const aliasShape = z.string().min(1);
const timeoutShape = durationShape.refine((ms) => ms > 0, 'expected more than 0').optional();

export const optionsShape = z.strictObject({
  server: z.string().min(1).describe('h323:HOST[:PORT] of the bridge or gateway; with `register`, of the gatekeeper.'),
  from: z
    .union([aliasShape, z.array(aliasShape).min(1).max(ALIASES_MAX)])
    .optional()
    .describe('Own alias, or several: a number or a name. Default: ${endpoint.id}.'),
  displayName: z.string().optional(),
  auth: z
    .strictObject({
      user: z.string().min(1).max(IDENTIFIER_LENGTH_MAX).optional().describe('Default: the first alias.'),
      password: z.string(),
    })
    .optional()
    .describe('For the gatekeeper: H.235.1.'),
  register: z
    .strictObject({
      gatekeeper: z.string().optional().describe('HOST[:PORT] of RAS; default: the server, with 1719 for 1720.'),
      id: z
        .string()
        .min(1)
        .max(IDENTIFIER_LENGTH_MAX)
        .optional()
        .describe("The gatekeeper's identifier, where one address has several zones."),
      discover: z.boolean().default(true).describe('A gatekeeper request (GRQ) comes first.'),
      expires: durationShape.default(600_000),
    })
    .optional()
    .describe('Register before anything else, renew in time, ask for admission of each call, unregister on leave.'),
  call: aliasShape
    .optional()
    .describe('Whom to call: ALIAS, h323:ALIAS@HOST, HOST##ALIAS or h323:HOST. Without it the endpoint waits for calls.'),
  listenPort: z.int().min(1).max(65_535).optional().describe("Where the group's first endpoint takes calls; the next one a port higher."),
  ...callOptions,
  do: stepsShape(contentStep, roundTripStep).default(TALK_ON),
  media: mediaShape.prefault({}),
  bandwidth: bitrateShape
    .optional()
    .describe("The call's rate in one direction, as peer and gatekeeper are told. Default: what media take."),
  fastConnect: z.boolean().default(true).describe('Channels are proposed in the Setup.'),
  tunnelling: z.boolean().default(true).describe("H.245 within the call's connection; otherwise on one of its own."),
  earlyH245: z.boolean().default(false).describe('H.245 begins before the answer.'),
  role: z.enum(['terminal', 'mcu']).default('terminal').describe('An MCU wins the master-slave determination against terminals.'),
  timeouts: z
    .strictObject({ connect: timeoutShape, setup: timeoutShape, control: timeoutShape, ras: timeoutShape })
    .optional()
    .describe('For a connection, the first answer to a Setup, an answer of H.245, and one of the gatekeeper.'),
  userAgent: z.string().min(1).max(64).default('quilt-swarm').describe('The product that peers are told.'),
});

export type H323Options = z.output<typeof optionsShape>;
