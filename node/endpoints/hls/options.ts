// Schema of `behavior:` for a group with `type: hls`: the stream, the player options, and HTTP requests to make first.
// Values captured in `before` are available as ${captured.NAME}.

import * as z from 'zod';
import { hookCallSchema, REQUESTS_MAX } from '../../plan/http-call-schema.ts';
import { streamFields } from '../../protocols/hls/options.ts';

export const optionsSchema = z.strictObject({
  ...streamFields,
  before: z
    .array(hookCallSchema)
    .max(REQUESTS_MAX)
    .default([])
    .describe(
      'HTTP requests to send before playback, for example to log in. A failure ends the ' +
        'session, except when a restart of the player repeats them.',
    ),
});

export type HlsOptions = z.output<typeof optionsSchema>;
