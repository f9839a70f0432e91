// Schema of `behavior:` for groups with `type: sip`: phones that register and place or answer calls. The in-call steps
// and most of `media:` are common to all calling types.

import * as z from 'zod';
import { linkFields } from '../../plan/http-call-schema.ts';
import { durationSchema, percentageSchema, thinkSchema } from '../../plan/option-schemas.ts';
import { callMediaOptions } from '../../protocols/calls/media-options.ts';
import { callOptions, DEFAULT_CALL_STEPS, stepsSchema } from '../../protocols/calls/options.ts';
import {
  identityOptions,
  inviteOptions,
  keepAliveIntervalSchema,
  registerOptions,
  userAgentSchema,
} from '../../protocols/sip/endpoint/account.ts';

const infoStep = z.strictObject({
  info: z
    .strictObject({ type: z.string().describe('Content type of the body.'), body: z.string().describe('Body of the request.') })
    .describe('Sends an in-dialog INFO request.'),
});
const optionsStep = z.strictObject({ options: z.literal(true).describe('Sends an in-dialog OPTIONS request and waits for the response.') });
const transferStep = z.strictObject({
  transfer: z
    .strictObject({
      to: z.string().min(1).describe('URI of the transfer target.'),
      consult: thinkSchema.optional().describe('Makes the transfer attended: first talk to the target for this long.'),
    })
    .describe(
      'Holds the call and transfers the peer with REFER (RFC 3515). Each stage must finish within `answerTimeout`. After a ' +
        'success, the session ends unless the next step is `rejoin`. After a failure, the call resumes with the next step.',
    ),
});
export type SipStep = z.output<typeof infoStep> | z.output<typeof optionsStep> | z.output<typeof transferStep>;

const rejectionSchema = z.union([z.int().min(400).max(699), z.literal('no-answer')]);

const mediaSchema = z.strictObject({
  ...callMediaOptions,
  rtcpMux: z
    .boolean()
    .default(true)
    .describe('Offers RTCP on the RTP port (RFC 5761). If the peer declines, the next higher port is used.'),
  dtmf: z
    .enum(['rfc4733', 'info', 'inband'])
    .optional()
    .describe(
      'How DTMF digits are sent. `rfc4733`, the default, offers telephone-events, and uses INFO if the peer declines them. ' +
        '`info` always uses INFO. `inband` sends tones in the audio, which must be PCMU or PCMA.',
    ),
  srtp: z.enum(['off', 'sdes']).default('off').describe('`sdes` uses RTP/SAVP with AES_CM_128_HMAC_SHA1_80 and exchanges the keys in SDP.'),
});

export const optionsSchema = z.strictObject({
  server: z
    .string()
    .min(1)
    .describe('Registrar, proxy or bridge through which all requests are sent: `sip:HOST[:PORT][;transport=udp|tcp|tls]`.'),
  ...identityOptions,
  register: z
    .strictObject({
      ...registerOptions,
      keepAlive: z
        .strictObject({
          method: z
            .enum(['crlf', 'options', 'stun'])
            .default('crlf')
            .describe(
              '`crlf` expects no response. `options` sends OPTIONS to the registrar, and `stun` sends a binding request to the SIP ' +
                'port, which needs UDP. Any response to these counts, and is measured with the tag `method:keep-alive`.',
            ),
          every: keepAliveIntervalSchema,
        })
        .optional()
        .describe(
          'Keep-alives that each phone sends, as phones behind NAT do. By default, each UDP ' +
            'socket with a registration sends CRLF CRLF every 24 to 29 s.',
        ),
    })
    .optional()
    .describe(
      'Registers before calling, refreshes the registration, and unregisters on leaving. A failed ' +
        'registration is retried after 15 to 30 s, with exponential backoff up to 30 minutes (RFC 5626). If ' +
        'its TCP or TLS connection breaks, the phone registers again within 2 s.',
    ),
  call: z.string().optional().describe('URI to call, e.g. sip:${meeting.id}@HOST. If omitted, the endpoint waits for calls.'),
  ...callOptions,
  reject: z
    .array(
      z.strictObject({
        percentage: percentageSchema.describe('Percentage of the incoming calls that get this outcome.'),
        status: rejectionSchema.default(486).describe('The final status, or `no-answer` to ring until the caller gives up.'),
      }),
    )
    .min(1)
    .optional()
    .describe('Percentages of the incoming calls to reject. Each call is drawn at random. `run --once` ignores this key.'),
  expectRejections: z
    .array(rejectionSchema)
    .min(1)
    .optional()
    .describe(
      'Final statuses, or `no-answer`, that do not count as failures of outgoing calls. `no-answer` ' +
        'requires that the call rang until `answerTimeout`. The phone then calls again if it has a `rejoin` ' +
        'step. A group still fails the run if all of its calls are rejected.',
    ),
  do: stepsSchema(infoStep, optionsStep, transferStep)
    .default(DEFAULT_CALL_STEPS)
    .describe('Steps that run in order after the call is answered and the PIN has been sent. Each step has one key.'),
  media: mediaSchema.prefault({}).describe('The media that the endpoint sends and expects.'),
  ...inviteOptions,
  reliableProvisional: z.boolean().default(false).describe('Enables reliable provisional responses (100rel, RFC 3262).'),
  delayedOffer: z
    .boolean()
    .optional()
    .describe('Sends the INVITE without SDP. The peer offers in its 200 response, and the ACK has the answer. There is no early media.'),
  localPort: z
    .enum(['shared', 'own'])
    .default('shared')
    .describe('Whether the SIP socket or connection is shared within a worker or dedicated to each endpoint.'),
  insecureTls: z.boolean().default(false).describe('Skips certificate verification.'),
  tls: linkFields.tls,
  t1: durationSchema
    .default(500)
    .describe(
      'Timer T1 of RFC 3261, the round-trip estimate. The first retransmission is ' +
        'sent after T1, and a transaction times out after 64 × T1.',
    ),
  userAgent: userAgentSchema,
});

export type SipOptions = z.output<typeof optionsSchema>;
