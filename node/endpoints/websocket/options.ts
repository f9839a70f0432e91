// Schema of `behavior:` for a group with `type: websocket`: the connection, its messages, the HTTP requests before and
// after it, and reconnection. Values captured in `before` are available as ${captured.NAME}.

import * as z from 'zod';
import { hookCallSchema, REQUESTS_MAX } from '../../plan/http-call-schema.ts';
import { connectionFields, reconnectSchema, sessionFields } from '../../protocols/websocket/options.ts';

export const optionsSchema = z.strictObject({
  ...connectionFields,
  ...sessionFields,
  before: z
    .array(hookCallSchema)
    .max(REQUESTS_MAX)
    .default([])
    .describe(
      'HTTP requests to send before connecting. A failure at the start ends the ' +
        'session. Their cookies are sent with the upgrade request.',
    ),
  after: z.array(hookCallSchema).max(REQUESTS_MAX).default([]).describe('HTTP requests to send after disconnecting.'),
  reconnect: reconnectSchema
    .optional()
    .describe(
      'Reconnects after a lost connection, with exponential backoff that honors `Retry-After`. If the server has rejected the ' +
        'endpoint, the `before` requests are repeated first. A rejection is a status below 500 other than 429, a close or timeout ' +
        'before joining, or the close code 1008 or one from 3000. Without this key, the session ends.',
    ),
});

export type WebsocketOptions = z.output<typeof optionsSchema>;
