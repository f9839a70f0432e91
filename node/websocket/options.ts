// What a scenario may say about a WebSocket: the connection, and what a participant does and measures on it. Endpoint
// types that hold one build their own options from these keys. Nothing here knows a particular server: how it greets,
// echoes, and marks messages is said by conditions and paths. Names for templates while sending: ${message.id},
// ${message.seq}, ${message.sentAtMs} (when the message was due, ms from T0), ${message.padding}.

import { z } from 'zod';
import { linkFields } from '../plan/call-shape.ts';
import { durationShape, headersShape, jsonPathShape, jsonShape, nameShape, thinkShape } from '../plan/option-shapes.ts';
import { isCloseCode } from '../wire/websocket.ts';

/** Which incoming messages are meant; all given parts must hold. */
export const conditionShape = z
  .strictObject({
    json: jsonPathShape.optional(),
    equals: z
      .union([z.string(), z.number(), z.boolean()])
      .optional()
      .describe('The value at `json`, or the whole message; text may hold ${...}.'),
    not: z.union([z.string(), z.number(), z.boolean()]).optional().describe('The same, and it is another one.'),
    contains: z.string().optional().describe('Text that the message contains.'),
    startsWith: z.string().optional().describe('Text that the message begins with.'),
  })
  .refine((condition) => Object.keys(condition).length > 0, { message: 'say json, equals, not, contains or startsWith' });

const payloadFields = {
  json: jsonShape.optional(),
  text: z.string().optional(),
  base64: z.string().optional().describe('A binary message; may hold ${...}.'),
};

const payloadsIn = (written: object): number => Object.keys(payloadFields).filter((name) => name in written).length;
const isPayload = (written: object): boolean => payloadsIn(written) === 1;
const NO_PAYLOAD = { message: 'a message is json, text or base64' };

const payloadShape = z.strictObject(payloadFields).refine(isPayload, NO_PAYLOAD);

const replyShape = z
  .strictObject({
    ...payloadFields,
    when: conditionShape.describe('Answers every message of which this holds.'),
    after: thinkShape.optional().describe('It takes so long to answer.'),
    captures: z.record(nameShape, jsonPathShape).optional().describe('NAME: path into that message; becomes ${captured.NAME}.'),
  })
  .refine((reply) => payloadsIn(reply) === 1 || (payloadsIn(reply) === 0 && reply.captures !== undefined), {
    message: 'a reply sends json, text or base64, or keeps captures',
  });

export const connectionFields = {
  url: z.string().min(1).describe('ws:// or wss://; may hold ${...}.'),
  headers: headersShape
    .refine((headers) => !Object.keys(headers).some((name) => name.toLowerCase() === 'sec-websocket-protocol'), {
      message: 'name subprotocols under subprotocols',
    })
    .default({}),
  protocol: z.enum(['socket.io', 'graphql-ws']).optional().describe('Gets in and stays in as a client of that protocol does.'),
  compression: z.boolean().optional().describe('Offer permessage-deflate, as browsers do; costs the generator memory.'),
  subprotocols: z.array(z.string()).max(10).default([]),
  ...linkFields,
  insecureTls: z.boolean().default(false),
  connectTimeout: durationShape.default(10_000),
  messageBytesMax: z
    .int()
    .min(125)
    .max(64 * 1024 * 1024)
    .default(1024 * 1024)
    .describe('A larger incoming message is an error.'),
  closeCode: z.int().refine(isCloseCode, { message: 'must be 1000 to 1003, 1007 to 1014 or 3000 to 4999' }).default(1000),
  peerClose: z
    .enum(['ok', 'fail'])
    .optional()
    .describe('What it is when the target closes with 1000 or 1001: the end of the meeting, or a failure (default).'),
};

export const sessionFields = {
  hello: z
    .array(payloadShape)
    .max(20)
    .default([])
    .describe('Sent right after the connection opened, or where `protocol` has its own words for that, after those: log in, subscribe.'),
  failWhen: conditionShape.optional().describe('A message that says that something went wrong.'),
  joinedWhen: conditionShape.optional().describe('The endpoint is in when this message came; default: when the connection opened.'),
  jsonAfter: z.string().min(1).max(100).optional().describe('What stands before the JSON of messages, as 42 in Socket.IO.'),
  replies: z.array(replyShape).max(50).optional().describe('When such a message comes, this is sent.'),
  joinTimeout: durationShape.default(10_000),
  send: z
    .strictObject({
      rate: z
        .number()
        .positive()
        .max(10_000)
        .describe('Messages per second and endpoint, sent on schedule whatever comes back (open model).'),
      arrivals: z.enum(['even', 'poisson']).default('even'),
      ...payloadFields,
      size: z
        .int()
        .min(1)
        .max(1024 * 1024)
        .optional()
        .describe('Bytes of the whole message, reached through ${message.padding}.'),
      behindMax: durationShape.default(5_000).describe('Messages that are later than this are skipped and counted.'),
    })
    .refine(isPayload, NO_PAYLOAD)
    .optional(),
  roundTrip: z
    .strictObject({
      when: conditionShape.describe('The answer to an own message, or its echo.'),
      id: jsonPathShape.optional().describe('Where that answer carries ${message.id}; default: answers come in order.'),
      timeout: durationShape.default(10_000),
    })
    .optional()
    .describe('Measures ws_rtt: from when an own message was due until its answer or echo came.'),
  delivery: z
    .strictObject({
      when: conditionShape.describe('A message that another endpoint sent.'),
      id: jsonPathShape.optional().describe('Where it carries ${message.id}; needed to leave out own ones and to find gaps.'),
      sentAt: jsonPathShape.describe('Where it carries ${message.sentAtMs}.'),
      toAll: z.boolean().optional().describe('Everybody in the group is meant to hear each message: ws_audience tells how many did.'),
    })
    .refine(({ toAll, id }) => toAll !== true || id !== undefined, { message: 'toAll needs id, to tell messages apart' })
    .optional()
    .describe('Measures ws_delivery: from when another endpoint was due to send until it arrived here.'),
  ping: durationShape.optional().describe('WebSocket ping at this period; ws_ping measures the answer.'),
  silenceMax: durationShape.optional().describe('Without a message or pong for so long, the connection is given up as lost.'),
  goodbye: z.array(payloadShape).max(20).default([]).describe('Sent before leaving.'),
};

/** How somebody comes back whose connection was lost. */
export const reconnectShape = z.strictObject({
  attempts: z.int().min(0).max(1000).default(3),
  wait: thinkShape,
  factor: z.number().min(1).max(10).default(2),
  max: durationShape.optional().describe('No wait is longer.'),
  jitter: z.number().min(0).max(1).optional().describe('Each wait is longer or shorter by up to this share, at random.'),
  resets: z.boolean().optional().describe('After a connection that opened, attempts and waits begin anew.'),
});

export type ReconnectOptions = z.output<typeof reconnectShape>;
export type ConnectionOptions = z.output<z.ZodObject<typeof connectionFields>>;
export type SessionOptions = z.output<z.ZodObject<typeof sessionFields>>;
export type Condition = z.output<typeof conditionShape>;
export type Payload = z.output<typeof payloadShape>;
