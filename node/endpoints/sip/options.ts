// Schema of `behavior:` for groups with `type: sip`: phones that register and place or answer calls. The in-call steps
// and most of `media:` are common to all calling types.

import { z } from 'zod';
import { durationSchema, headersSchema } from '../../plan/option-schemas.ts';
import { callMediaOptions } from '../../protocols/calls/media-options.ts';
import { callOptions, DEFAULT_CALL_STEPS, stepsSchema } from '../../protocols/calls/options.ts';

const infoStep = z.strictObject({ info: z.strictObject({ type: z.string(), body: z.string() }) });
const optionsStep = z.strictObject({ options: z.literal(true).describe('Send OPTIONS and wait for the response.') });
export type SipStep = z.output<typeof infoStep> | z.output<typeof optionsStep>;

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
    })
    .optional()
    .describe('Register first, refresh the registration, and unregister on leaving.'),
  call: z.string().optional().describe('URI to call, e.g. sip:${meeting.id}@HOST. If omitted, the endpoint waits for calls.'),
  ...callOptions,
  do: stepsSchema(infoStep, optionsStep).default(DEFAULT_CALL_STEPS),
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
