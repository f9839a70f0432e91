// Schema of `behavior:` for a group with `type: viewer`: login requests, the stream and the socket, each with the
// options of the corresponding endpoint type. Values captured in `before` are available as ${captured.NAME}.

import * as z from 'zod';
import { hookCallSchema, REQUESTS_MAX } from '../../plan/http-call-schema.ts';
import { streamFields } from '../../protocols/hls/options.ts';
import { connectionFields, reconnectSchema, sessionFields } from '../../protocols/websocket/options.ts';

export const optionsSchema = z.strictObject({
  before: z
    .array(hookCallSchema)
    .max(REQUESTS_MAX)
    .default([])
    .describe(
      'HTTP requests to send first, for example to obtain a token. A failure at the start ends the session. ' +
        'They are repeated when the player restarts or the server rejects the socket.',
    ),
  stream: z.strictObject(streamFields).describe('The HLS stream to play. The viewer counts as joined when playback starts.'),
  socket: z
    .strictObject({
      ...connectionFields,
      ...sessionFields,
      reconnect: reconnectSchema.optional().describe('Reconnection after a lost connection. Disabled by default.'),
    })
    .optional()
    .describe('A WebSocket kept open during playback, for events, chat or polls. If it is lost, playback continues.'),
  after: z.array(hookCallSchema).max(REQUESTS_MAX).default([]).describe('HTTP requests to send after leaving.'),
});

export type ViewerOptions = z.output<typeof optionsSchema>;
