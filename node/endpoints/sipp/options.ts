// Schema of `behavior:` for groups with `type: sipp`: the SIPp scenario, its injection files, the server and the call
// rate. Other SIPp features are available through `args`, except for the flags that command.ts reserves.

import * as z from 'zod';
import { durationSchema } from '../../plan/option-schemas.ts';

/** Files must be written as ./relative/paths, so that they are distributed with the scenario. */
const fileSchema = z.string().regex(/^\.{1,2}\/./, 'expected ./file, relative to the scenario');

export const optionsSchema = z.strictObject({
  server: z.string().min(1).describe('Address that SIPp calls. It can contain placeholders such as `${meeting.host}`.'),
  scenario: z
    .string()
    .min(1)
    .default('uac')
    .describe(
      'An XML file (`./file.xml`), or one of the built-in scenarios `uac`, `regexp` and `branchc`. Only ' +
        'client scenarios are supported. Media files that the XML plays must be next to it.',
    ),
  inject: z
    .array(fileSchema)
    .max(20)
    .default([])
    .describe(
      'Injection files (`./file.csv`) that supply `[field0]` and the following fields ' +
        '(`-inf`). Their rows are partitioned across all processes on all nodes.',
    ),
  transport: z
    .enum(['u1', 'un', 't1', 'tn', 'l1', 'ln'])
    .default('u1')
    .describe(
      'UDP (`u`), TCP (`t`) or TLS (`l`), with one socket per process (`1`) or per ' +
        'call (`n`). TLS requires a SIPp build that supports it.',
    ),
  user: z.string().min(1).optional().describe('User part of the request URI (`-s`).'),
  auth: z
    .strictObject({ user: z.string().min(1).describe('User name.'), password: z.string().describe('Password.') })
    .optional()
    .describe('Credentials for authentication. The password is written into a private copy of the XML, not on the command line.'),
  keys: z
    .record(z.string().regex(/^[A-Za-z_]\w{0,63}$/, 'expected a name of at most 64 letters, digits and _'), z.string())
    .default({})
    .describe('Values for `[name]` keywords in the XML (`-key`).'),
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
    .prefault({})
    .describe('The rate and length of the calls. Each endpoint allows SIPp one concurrent call.'),
  timeouts: z
    .strictObject({
      receive: durationSchema
        .optional()
        .describe(
          'Time limit for each expected message (`-recv_timeout`). Over TCP, SIPp waits indefinitely unless this key or the XML sets one.',
        ),
      send: durationSchema.optional().describe('Time limit for sending a message (`-send_timeout`).'),
    })
    .prefault({})
    .describe('Time limits for each message.'),
  localIp: z.string().min(1).optional().describe('Local address in Via, Contact and SDP (-i, -mi).'),
  mediaPort: z.int().min(1024).max(65_000).optional().describe('First media port (-mp). Each process takes the next free ports.'),
  rtpEcho: z.boolean().default(false).describe('Send received RTP back (-rtp_echo).'),
  args: z
    .array(z.string())
    .max(100)
    .default([])
    .describe(
      'Additional arguments, which are passed to SIPp unchanged. Flags that control SIPp, that ' +
        'have a scenario key or that redirect the load (`-rsa`) are not allowed.',
    ),
  endpointsPerProcess: z
    .int()
    .min(1)
    .max(10_000)
    .default(100)
    .describe(
      'Maximum number of endpoints in one SIPp process. Endpoints share a process only if ' +
        'their `server`, `user`, `auth` and `keys` expand to the same values.',
    ),
  startTimeout: durationSchema.default(10_000).describe("Time limit for SIPp's first statistics."),
});

export type SippOptions = z.output<typeof optionsSchema>;

export const isRelativeFilePath = (path: string): boolean => path.startsWith('./') || path.startsWith('../');
