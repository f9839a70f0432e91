// Schema of `meetings.verify`, which checks who hears and sees whom.

import * as z from 'zod';
import { durationSchema, percentageSchema, positiveDurationSchema } from './option-schemas.ts';

const viewSchema = z.union([z.enum(['all', 'speaker']), z.int().min(1)]);

export const verifySchema = z.strictObject({
  sample: percentageSchema
    .default(0.05)
    .describe(
      'Fraction of the listeners with Opus whose audio is decoded. It is raised until it covers about 10 endpoints of each group. ' +
        'The others are checked only for silence. G.711 and G.722 are always decoded. The same sample of viewers decodes composed video.',
    ),
  maxDelay: positiveDurationSchema
    .refine((ms) => ms <= 8000, { message: 'must be at most 8s' })
    .default(1000)
    .describe('Limit of the mouth-to-ear delay, at most 8s. Exceeding it repeatedly is the error `audio-late`, or `video-late`.'),
  joinWithin: durationSchema
    .default(5000)
    .describe('Time for prompts after the answer or the PIN, in which a member need not hear or be heard.'),
  video: z
    .union([...viewSchema.options, z.literal(false), z.record(z.string(), viewSchema)])
    .optional()
    .describe(
      'Whom each member should see: `all` others, the `speaker`, or a number of others. A map sets this by group. Without it, video ' +
        'fails only if it is from another meeting or takes twice `maxDelay`, and the files of `sip` and `h323` callers are unverified. ' +
        '`false` verifies only audio.',
    ),
});
