// The schema of a scenario's `examples` section.

import * as z from 'zod';
import { linkTemplateProblem } from '../stats/examples/example-links.ts';

/** Links count toward the size limit of each example. */
const LINKS_MAX = 4;
const TEMPLATE_LENGTH_MAX = 1000;

const templateSchema = z
  .string()
  .max(TEMPLATE_LENGTH_MAX)
  .superRefine((template, context) => {
    const message = linkTemplateProblem(template);
    if (message !== null) context.addIssue({ code: 'custom', message });
  });

export const examplesSchema = z.strictObject({
  bodies: z.boolean().default(false).describe('Keeps the start of each message body, with its secrets masked. SDP is always kept.'),
  audio: z.boolean().default(false).describe('Keeps a few seconds of the audio that a call received. Audio cannot be masked.'),
  pictures: z.boolean().default(false).describe('Keeps a picture of the sampled video that a call received. Pictures cannot be masked.'),
  links: z
    .record(z.string().min(1).max(40), templateSchema)
    .refine((links) => Object.keys(links).length <= LINKS_MAX, `must have at most ${LINKS_MAX} links`)
    .default({})
    .describe('URL templates by name, such as `https://jaeger.example.com/trace/{traceId}`, that link each example to traces or logs.'),
});
