// Scenario options for a WebSocket: the connection, and what an endpoint sends and measures on it. Endpoint types that
// hold a socket include these fields in their own schemas. Nothing here is specific to a server; its greeting, echoes
// and message IDs are described by conditions and JSON paths. Outgoing messages can use ${message.id}, ${message.seq},
// ${message.sentAtMs} (the time of sending, in milliseconds from T0) and ${message.padding}.

import * as z from 'zod';
import { forEachFields } from '../../plan/for-each.ts';
import { captureSchema, checkSchema, linkFields } from '../../plan/http-call-schema.ts';
import {
  durationSchema,
  headersSchema,
  jsonPathSchema,
  jsonSchema,
  nameSchema,
  secretSchema,
  thinkSchema,
} from '../../plan/option-schemas.ts';
import { messageConditionSchema } from '../../plan/stream-schema.ts';
import { isCloseCode } from './codec/websocket.ts';
import { TRANSPORT_NAMES } from './transports/selection.ts';

const payloadFields = {
  json: jsonSchema.optional().describe('JSON message. Use only one of `json`, `text` and `base64`.'),
  text: z.string().optional().describe('Text message.'),
  base64: z.string().optional().describe('Binary message, encoded as Base64.'),
};

const countPayloads = (message: object): number => Object.keys(payloadFields).filter((name) => name in message).length;
const isPayload = (message: object): boolean => countPayloads(message) === 1;
const PAYLOAD_ERROR = { message: 'a message needs exactly one of json, text or base64' };

const payloadSchema = z.strictObject(payloadFields).refine(isPayload, PAYLOAD_ERROR);

const replySchema = z
  .strictObject({
    ...payloadFields,
    when: messageConditionSchema.describe('Selects the incoming messages.'),
    ack: z
      .literal(true)
      .optional()
      .describe('Sends `json`, a list of arguments, as the acknowledgment of the Socket.IO event, if the server asked for one.'),
    after: thinkSchema.optional().describe('Delay before the reply.'),
    captures: z
      .record(
        nameSchema,
        z.union([jsonPathSchema, z.strictObject({ json: jsonPathSchema.describe('JSON path of the value.'), secret: secretSchema })]),
      )
      .optional()
      .describe('JSON paths into the incoming message, by name. The values are available as `${captured.NAME}`.'),
  })
  .refine((reply) => countPayloads(reply) === 1 || (countPayloads(reply) === 0 && reply.captures !== undefined), {
    message: 'a reply needs one of json, text or base64, or captures',
  });

const stepFields = {
  name: z
    .string()
    .min(1)
    .max(80)
    .optional()
    .describe('Row in the table of requests, and value of the `name` tag. Required for a step that waits.'),
  ...payloadFields,
  until: messageConditionSchema
    .optional()
    .describe(
      'Waits for a message that matches this condition. A step that sends matches only later messages. A step that only waits ' +
        'also takes an earlier one that no other step took, of which the last 1,000 are kept, up to 4 MiB.',
    ),
  ack: z.literal(true).optional().describe('Waits for the acknowledgment of the Socket.IO event.'),
  timeout: durationSchema
    .optional()
    .describe('Time limit of the wait, 10 s by default. A timeout ends the current round of the innermost loop, or else the connection.'),
  checks: z
    .array(checkSchema.refine((check) => !('status' in check || 'header' in check), 'a message has no status and no headers'))
    .max(50)
    .optional()
    .describe('Checks on the matching message, which is their body.'),
  captures: z
    .record(
      nameSchema,
      captureSchema.refine((capture) => typeof capture === 'string' || !('header' in capture), 'a message has no headers'),
    )
    .optional()
    .describe('Values to capture from the matching message.'),
  think: thinkSchema.optional().describe('Think time after the step, or after each of its rounds.'),
  repeat: z
    .union([z.int().min(1), z.literal('until leave')])
    .optional()
    .describe('Number of rounds.'),
  ...forEachFields,
};

export interface SocketStepOptions extends z.output<z.ZodObject<typeof stepFields>> {
  readonly steps?: readonly SocketStepOptions[] | undefined;
}

const isPaced = (step: SocketStepOptions): boolean =>
  (step.until ?? step.ack ?? step.think) !== undefined || step.steps?.some(isPaced) === true;

function validateStep(step: SocketStepOptions, context: z.RefinementCtx): void {
  const refuse = (message: string, ...path: string[]): void => context.addIssue({ code: 'custom', message, path });
  const payloads = countPayloads(step);
  const waits = (step.until ?? step.ack) !== undefined;
  if (payloads > 1) refuse(PAYLOAD_ERROR.message);
  if (step.steps !== undefined && (payloads > 0 || waits)) refuse('a block of steps cannot also send or wait: move that into the block');
  if (payloads === 0 && !waits && (step.steps ?? step.think) === undefined)
    refuse('a step needs json, text, base64, until, steps or think');
  if (step.ack && step.until !== undefined) refuse('a step waits either for ack or for until: put until in the next step', 'until');
  if (step.ack && !Array.isArray(step.json) && step.text === undefined)
    refuse('needs an event to send, such as json: [join, lobby]', 'ack');
  if (waits && step.name === undefined) refuse('a step that waits needs a name, for its row in the report');
  for (const key of ['timeout', 'checks', 'captures'] as const)
    if (!waits && step[key] !== undefined) refuse('applies only to a step that waits: add until or ack', key);
  if (step.as !== undefined && step.forEach === undefined) refuse('requires forEach in the same step', 'as');
  if (step.repeat === 'until leave' && !isPaced(step)) refuse('would send without any pause: add think, until or ack', 'repeat');
}

const stepsSchema: z.ZodType<readonly SocketStepOptions[]> = z.lazy(() => z.array(stepSchema).min(1).max(200));
const stepSchema = z
  .strictObject({
    ...stepFields,
    steps: stepsSchema.optional().describe('A block of steps, to which `repeat`, `forEach` and `think` apply as a whole.'),
  })
  .superRefine(validateStep);

/** Returns the steps at any depth, each with its key. */
export const listSocketSteps = (steps: readonly SocketStepOptions[] = [], key = 'steps'): { step: SocketStepOptions; key: string }[] =>
  steps.flatMap((step, index) => [{ step, key: `${key}[${index}]` }, ...listSocketSteps(step.steps, `${key}[${index}].steps`)]);

export const transportsSchema = z.union([
  z.array(z.enum(TRANSPORT_NAMES)).min(1).max(TRANSPORT_NAMES.length),
  z.partialRecord(z.enum(TRANSPORT_NAMES), z.int().min(0).max(1000)),
]);

export const connectionFields = {
  url: z
    .string()
    .min(1)
    .describe(
      'A `ws://` or `wss://` URL. For SockJS, the `http://` or `https://` base address of the service. Socket.IO with `transports` takes both.',
    ),
  headers: headersSchema
    .refine((headers) => !Object.keys(headers).some((name) => name.toLowerCase() === 'sec-websocket-protocol'), {
      message: 'list subprotocols under subprotocols, not as a header',
    })
    .default({})
    .describe('Headers of the upgrade request, and of every request of an HTTP transport.'),
  protocol: z
    .enum(['socket.io', 'graphql-ws', 'sockjs'])
    .optional()
    .describe('Performs the handshake and keep-alive of this protocol. Options that you set explicitly take precedence.'),
  transports: transportsSchema
    .optional()
    .describe(
      'The transports to try, in order. SockJS has `websocket`, `xhr-streaming` and `xhr-polling`, and tries all three by default. ' +
        'Socket.IO has `websocket`, its default, and `polling`. With `[polling, websocket]`, it upgrades as socket.io-client does. ' +
        'Weights, as in `{ websocket: 9, xhr-polling: 1 }`, start a share of the users on each transport. ' +
        'A SockJS user can then fall back to the later ones that are named.',
    ),
  transportTimeout: durationSchema
    .optional()
    .describe(
      'Minimum time that each SockJS transport has to open, like the option `timeout` of sockjs-client. ' +
        'The time is otherwise derived from the duration of `/info`, and is at least 600 ms and at most `connectTimeout`.',
    ),
  heartbeatTimeout: durationSchema
    .optional()
    .describe(
      'A SockJS session is lost after this time without a heartbeat or a message. The default is 60 s, and `0s` turns the check off.',
    ),
  compression: z
    .boolean()
    .optional()
    .describe('Offers permessage-deflate, as browsers do. It is off by default because it needs memory for each connection.'),
  subprotocols: z.array(z.string()).max(10).default([]).describe('WebSocket subprotocols to offer.'),
  ...linkFields,
  insecureTls: z.boolean().default(false).describe('Skips certificate verification.'),
  connectTimeout: durationSchema.default(10_000).describe('Time limit for opening the connection, including the whole handshake.'),
  messageBytesMax: z
    .int()
    .min(125)
    .max(64 * 1024 * 1024)
    .default(1024 * 1024)
    .describe('Maximum size of an incoming message. A larger one is an error.'),
  closeCode: z
    .int()
    .refine(isCloseCode, { message: 'must be 1000 to 1003, 1007 to 1014 or 3000 to 4999' })
    .default(1000)
    .describe('Code of the close frame that the endpoint sends.'),
  peerClose: z
    .enum(['ok', 'fail'])
    .optional()
    .describe(
      'How to treat a close by the server with code 1000 or 1001: as the normal end of ' +
        'the meeting (`ok`) or as a failure (`fail`, the default).',
    ),
};

export const sessionFields = {
  onOpen: z
    .array(payloadSchema)
    .max(20)
    .default([])
    .describe('Messages to send when the connection opens, or after the handshake of `protocol`.'),
  failWhen: messageConditionSchema.optional().describe('A message that matches this condition is an error with the cause `message`.'),
  joinedWhen: messageConditionSchema
    .optional()
    .describe('The endpoint counts as joined when a message matches this condition. By default, it has joined when the connection opens.'),
  jsonPrefix: z
    .string()
    .min(1)
    .max(100)
    .optional()
    .describe('Prefix that precedes the JSON in messages in both directions, such as `42` in Socket.IO.'),
  replies: z
    .array(replySchema)
    .max(50)
    .optional()
    .describe('Automatic replies to incoming messages. A reply without a message only captures values.'),
  joinTimeout: durationSchema.default(10_000).describe('Time limit for joining.'),
  steps: stepsSchema
    .optional()
    .describe('Steps that run in order, once on each connection, after the endpoint has joined. Each sends, waits for a message, or both.'),
  send: z
    .strictObject({
      rate: z
        .number()
        .positive()
        .max(10_000)
        .describe('Messages per second for each endpoint. They are sent on schedule regardless of responses.'),
      arrivals: z.enum(['even', 'poisson']).default('even').describe('Whether messages are evenly spaced or follow a Poisson process.'),
      ...payloadFields,
      size: z
        .int()
        .min(1)
        .max(1024 * 1024)
        .optional()
        .describe('Total size of the message. `${message.padding}` expands to reach it.'),
      maxLag: durationSchema.default(5_000).describe('Messages that are further behind schedule than this are skipped and counted.'),
    })
    .refine(isPayload, PAYLOAD_ERROR)
    .optional()
    .describe(
      'Messages to send on a schedule. They can contain `${message.id}`, ' +
        '`${message.seq}`, `${message.sentAtMs}` and `${message.padding}`.',
    ),
  roundTrip: z
    .strictObject({
      when: messageConditionSchema.describe('Selects the responses or echoes.'),
      id: jsonPathSchema
        .optional()
        .describe('JSON path of `${message.id}` in the response. Without it, responses are matched to messages in order.'),
      timeout: durationSchema.default(10_000).describe('A message without a response within this time counts as unanswered.'),
    })
    .optional()
    .describe('Measures ws_rtt: the time from the sending of a message until its response or echo arrives.'),
  delivery: z
    .strictObject({
      when: messageConditionSchema.describe('Selects the messages from other endpoints.'),
      id: jsonPathSchema
        .optional()
        .describe(
          "JSON path of `${message.id}`. It is used to exclude the endpoint's own messages and to detect gaps (`ws_delivery_ratio`).",
        ),
      sentAt: jsonPathSchema.describe('JSON path of `${message.sentAtMs}`.'),
      reorderWindow: durationSchema
        .optional()
        .describe('How long a message may arrive after a later one of its sender before it counts as lost. The default is 2 s.'),
      broadcast: z
        .boolean()
        .optional()
        .describe(
          'Every endpoint in the group is expected to receive each message. `ws_audience` reports the fraction that did. ' +
            'Requires `id`. Without it, endpoints with the same meeting and URL path count as one room.',
        ),
    })
    .refine(({ broadcast, id }) => broadcast !== true || id !== undefined, { message: 'broadcast needs id to identify messages' })
    .optional()
    .describe('Measures ws_delivery: the time from the sending by another endpoint until the message arrives.'),
  ping: durationSchema.optional().describe('Interval between WebSocket pings, which measure `ws_ping`.'),
  idleTimeout: durationSchema
    .optional()
    .describe('Idle timeout. If no message or pong arrives within this time, the connection counts as lost, with the cause `silent`.'),
  onClose: z
    .array(payloadSchema)
    .max(20)
    .default([])
    .describe('Messages to send before closing the connection. `failWhen` does not apply after them.'),
};

/** Reconnection with exponential backoff after a lost connection. */
export const reconnectSchema = z.strictObject({
  attempts: z.int().min(0).max(1000).default(3).describe('Maximum number of attempts per session.'),
  wait: thinkSchema.describe('Delay before the first attempt.'),
  factor: z.number().min(1).max(10).default(2).describe('Multiplier applied to the delay after each attempt.'),
  max: durationSchema.optional().describe('Maximum delay.'),
  jitter: z
    .number()
    .min(0)
    .max(1)
    .optional()
    .describe('Varies each delay randomly by up to this fraction in either direction, to avoid a thundering herd.'),
  resets: z.boolean().optional().describe('Resets the attempt count and the delay after a connection opens.'),
});

export type ReconnectOptions = z.output<typeof reconnectSchema>;
export type WebSocketConnectionOptions = z.output<z.ZodObject<typeof connectionFields>>;
export type WebSocketSessionOptions = z.output<z.ZodObject<typeof sessionFields>>;
export type SocketOptions = WebSocketConnectionOptions & WebSocketSessionOptions;
export type MessagePayload = z.output<typeof payloadSchema>;
