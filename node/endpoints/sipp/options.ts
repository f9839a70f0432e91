// Schema of `behavior:` for groups with `type: sipp`: the SIPp scenario, its injection files, the server and the call
// rate. Other SIPp features are available through `args`, except for the flags that command.ts reserves.

import { z } from 'zod';
import { durationSchema } from '../../plan/option-schemas.ts';

/** Files must be written as ./relative/paths, so that they are distributed with the scenario. */
const fileSchema = z.string().regex(/^\.{1,2}\/./, 'expected ./file, relative to the scenario');

export const optionsSchema = z.strictObject({
  server: z.string().min(1).describe('HOST or HOST:PORT that SIPp calls. Default port: 5060.'),
  scenario: z.string().min(1).default('uac').describe('./file.xml, or a built-in SIPp scenario: uac, regexp, branchc.'),
  inject: z.array(fileSchema).max(20).default([]).describe('CSV injection files (./file.csv) that supply [field0] and so on (-inf).'),
  transport: z
    .enum(['u1', 'un', 't1', 'tn', 'l1', 'ln'])
    .default('u1')
    .describe('UDP, TCP or TLS, with one socket per process (1) or per call (n).'),
  user: z.string().min(1).optional().describe('User part of the request URI (-s).'),
  auth: z.strictObject({ user: z.string().min(1), password: z.string() }).optional(),
  keys: z
    .record(z.string().regex(/^[A-Za-z_]\w{0,63}$/, 'expected a name of at most 64 letters, digits and _'), z.string())
    .default({})
    .describe('Values for [name] keywords in the XML (-key).'),
  calls: z
    .strictObject({
      rate: z
        .number()
        .positive()
        .max(10_000)
        .optional()
        .describe('Calls per second for each endpoint. If omitted, each call starts when the previous one ends.'),
      length: durationSchema.optional().describe('Duration of pauses that do not specify one (-d).'),
    })
    .prefault({}),
  timeouts: z
    .strictObject({ receive: durationSchema.optional(), send: durationSchema.optional() })
    .prefault({})
    .describe('Timeouts for each expected and each sent message (-recv_timeout, -send_timeout).'),
  localIp: z.string().min(1).optional().describe('Local address in Via, Contact and SDP (-i, -mi).'),
  mediaPort: z.int().min(1024).max(65_000).optional().describe('First media port (-mp). Each process takes the next free ports.'),
  rtpEcho: z.boolean().default(false).describe('Send received RTP back (-rtp_echo).'),
  args: z.array(z.string()).max(100).default([]).describe('Additional SIPp arguments, passed unchanged.'),
  endpointsPerProcess: z.int().min(1).max(10_000).default(100),
  startTimeout: durationSchema.default(10_000).describe('Maximum time from process start to the first statistics.'),
});

export type SippOptions = z.output<typeof optionsSchema>;

export const isRelativeFilePath = (path: string): boolean => path.startsWith('./') || path.startsWith('../');
