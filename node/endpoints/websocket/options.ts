// Schema of `behavior:` for a group with `type: websocket`: the connection, its messages, the HTTP requests before and
// after it, and reconnection. Values captured in `before` are available as ${captured.NAME}.

import { z } from 'zod';
import { hookCallSchema } from '../../plan/http-call-schema.ts';
import { connectionFields, reconnectSchema, sessionFields } from '../../protocols/websocket/options.ts';

export const optionsSchema = z.strictObject({
  ...connectionFields,
  ...sessionFields,
  before: z
    .array(hookCallSchema)
    .max(10)
    .default([])
    .describe('HTTP requests to make before connecting, for example to log in or fetch a token. A failed request ends the session.'),
  after: z.array(hookCallSchema).max(10).default([]).describe('HTTP requests to make after leaving.'),
  reconnect: reconnectSchema.optional().describe('Reconnection after a lost connection. By default, the session ends.'),
});

export type WebsocketOptions = z.output<typeof optionsSchema>;
