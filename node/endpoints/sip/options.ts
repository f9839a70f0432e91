// Schema of `behavior:` for groups with `type: sip`: phones that register and place or answer calls. The in-call steps
// and most of `media:` are common to all calling types.

import { z } from 'zod';
import { durationSchema, headersSchema, percentageSchema, thinkSchema } from '../../plan/option-schemas.ts';
import { callMediaOptions } from '../../protocols/calls/media-options.ts';
import { callOptions, DEFAULT_CALL_STEPS, stepsSchema } from '../../protocols/calls/options.ts';

const infoStep = z.strictObject({ info: z.strictObject({ type: z.string(), body: z.string() }) });
const optionsStep = z.strictObject({ options: z.literal(true).describe('Send OPTIONS and wait for the response.') });
const transferStep = z.strictObject({
  transfer: z
    .strictObject({
      to: z.string().min(1).describe('URI of the transfer target.'),
      consult: thinkSchema.optional().describe('Makes the transfer attended: first talk to the target for this long.'),
    })
    .describe('Transfer the peer with REFER, which ends the call if it succeeds.'),
});
export type SipStep = z.output<typeof infoStep> | z.output<typeof optionsStep> | z.output<typeof transferStep>;

const rejectionSchema = z.union([z.int().min(400).max(699), z.literal('no-answer')]);

const mediaSchema = z.strictObject({
  ...callMediaOptions,
  rtcpMux: z.boolean().default(true).describe('Offer RTCP on the RTP port (RFC 5761).'),
  srtp: z.enum(['off', 'sdes']).default('off').describe('sdes: RTP/SAVP with AES_CM_128_HMAC_SHA1_80 (RFC 4568).'),
});

export const optionsSchema = z.strictObject({
  server: z.string().min(1).describe('Registrar, proxy or bridge that receives all requests: sip:HOST[:PORT][;transport=udp|tcp|tls].'),
  from: z.string().optional().describe("Address of record. Default: sip:${endpoint.id}@HOST, with the server's host."),
  displayName: z.string().optional(),
  auth: z
    .strictObject({ user: z.string().min(1), password: z.string() })
    .optional()
    .describe('Digest credentials for 401 and 407 challenges (MD5 or SHA-256).'),
  register: z
    .strictObject({
      registrar: z.string().optional().describe('Request-URI; default: sip:DOMAIN of `from`.'),
      expires: durationSchema.default(600_000),
      keepAlive: z
        .strictObject({
          method: z.enum(['crlf', 'options', 'stun']).default('crlf'),
          every: durationSchema.refine((ms) => ms >= 100, { message: 'at least 100ms' }).default(29_000),
        })
        .optional()
        .describe('Keep-alives that each phone sends. Default: over UDP, CRLF CRLF once for each socket.'),
    })
    .optional()
    .describe('Register first, refresh the registration, and unregister on leaving.'),
  call: z.string().optional().describe('URI to call, e.g. sip:${meeting.id}@HOST. If omitted, the endpoint waits for calls.'),
  ...callOptions,
  reject: z
    .array(z.strictObject({ share: percentageSchema, status: rejectionSchema.default(486) }))
    .min(1)
    .optional()
    .describe('Shares of the incoming calls to reject with a status, or to let ring (no-answer).'),
  expectRejections: z
    .array(rejectionSchema)
    .min(1)
    .optional()
    .describe('Final statuses of an outgoing call, or no-answer, that do not count as failures.'),
  do: stepsSchema(infoStep, optionsStep, transferStep).default(DEFAULT_CALL_STEPS),
  media: mediaSchema.prefault({}),
  headers: headersSchema.default({}).describe('Additional INVITE headers. Values may contain ${...}.'),
  sessionExpires: durationSchema.optional().describe('Session interval to request (RFC 4028), at least 90 s.'),
  reliableProvisional: z.boolean().default(false).describe('Offer and use 100rel (RFC 3262).'),
  localPort: z
    .enum(['shared', 'own'])
    .default('shared')
    .describe('Use one local SIP port for all endpoints of a worker (shared), or one per endpoint (own).'),
  insecureTls: z.boolean().default(false),
  t1: durationSchema
    .default(500)
    .describe('Round-trip estimate T1 (RFC 3261, 17.1.1.1). Retransmissions start after T1 and stop after 64 times T1.'),
  userAgent: z.string().default('quilt-swarm'),
});

export type SipOptions = z.output<typeof optionsSchema>;
