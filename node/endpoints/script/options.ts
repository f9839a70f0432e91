// Schema of `behavior:` for a group with `type: script`. The keys that pace iterations and configure HTTP have the same
// names and meanings as in the `http` type.

import * as z from 'zod';
import type { CompiledModule } from '../../api/user-code.ts';
import { linkFields, poolFields } from '../../plan/http-call-schema.ts';
import { durationSchema, headersSchema, statusesSchema } from '../../plan/option-schemas.ts';
import { iterationsSchema } from '../../protocols/http/iteration-options.ts';

/** The parser checks the keys beside `type` against that type's own schema. */
const clientsSchema = z
  .record(
    z.string().regex(/^[a-z][\w-]{0,62}$/i, 'expected a name of letters, digits, _ and -'),
    z.looseObject({ type: z.enum(['sip', 'h323', 'webrtc', 'hls']).describe('The endpoint type whose options the other keys are.') }),
  )
  .describe("The calls and players that the script can start, by name. Each has a `type` and the keys of that type's behavior.");

export const optionsSchema = z.strictObject({
  file: z.string().min(1).describe('The TypeScript or JavaScript file, relative to the scenario. Its default export is one iteration.'),
  baseUrl: z
    .string()
    .optional()
    .describe(
      'The prefix of URLs that start with `/`. By default, the first HTTP URL under ' +
        '`targets`. Other addresses must be listed under `targets`.',
    ),
  headers: headersSchema.default({}).describe('Headers sent with every request.'),
  timeout: durationSchema.default(30_000).describe('Maximum time that a request or operation waits for the target.'),
  ...poolFields,
  cookies: z.boolean().default(true).describe('Stores cookies and sends them back until the user leaves.'),
  redirects: z.int().min(0).max(20).default(10).describe('The maximum number of redirects to follow.'),
  ...linkFields,
  http2: z
    .union([z.boolean(), z.literal('prior-knowledge')])
    .optional()
    .describe('Offers HTTP/2 to https:// targets through ALPN; prior-knowledge: uses HTTP/2 for all targets without negotiation.'),
  expect: statusesSchema.default([[200, 399]]).describe('The statuses that are not failures.'),
  requestTags: z
    .array(z.string().regex(/^[a-z_]\w{0,31}$/i, 'expected a name of at most 32 letters, digits and _'))
    .max(8)
    .default([])
    .describe('Names of the tags that the script adds to requests, operations and checks, so that thresholds can select them.'),
  clients: clientsSchema.optional(),
  repeat: z
    .union([z.int().min(1), z.literal('until leave')])
    .default('until leave')
    .describe('The number of iterations of each user.'),
  iterations: iterationsSchema,
  every: durationSchema
    .optional()
    .describe('Starts iterations at this interval, regardless of response times. By default, each iteration follows the previous one.'),
  costMillicores: z
    .number()
    .positive()
    .max(64_000)
    .default(0.5)
    .describe(
      'CPU cost of one user in thousandths of a core, for planning nodes. Raise it for a script that computes much or ' +
        'never sleeps. Without it, an arrival of `load.rate` is assumed to be busy for 1 s per iteration.',
    ),
  retryDelay: durationSchema
    .default(1000)
    .describe('Minimum wait after an iteration that an exception ended, so that an unreachable target is not flooded.'),
});

export type ScriptOptions = z.output<typeof optionsSchema> & {
  /** Not a scenario key: `resolve` adds it. */
  readonly module?: CompiledModule;
  /** Not a scenario key: `run --once` sets it. */
  readonly sleepMsMax?: number;
};
