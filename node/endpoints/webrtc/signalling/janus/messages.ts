// Schemas for the fields that are read from Janus and plugin messages. Other fields are ignored.

import * as z from 'zod';
import { parseJson } from '../../../../base/json-path.ts';
import { visitTargetError } from '../../visit-error.ts';

const id = z.union([z.number(), z.string()]);
const text = z.string().optional();
const flag = z.boolean().optional();

const streamSchema = z.object({
  type: text,
  mid: text,
  disabled: flag,
  moderated: flag,
  active: flag,
  feed_id: id.optional(),
  feed_mid: text,
  feed_display: text,
});
const memberSchema = z.object({ id, display: text, dummy: flag, streams: z.array(streamSchema).default([]) });

const pluginDataSchema = z.object({
  videoroom: text,
  audiobridge: text,
  error_code: z.int().optional(),
  error: text,
  id: id.optional(),
  private_id: id.optional(),
  publishers: z.array(memberSchema).optional(),
  participants: z.array(memberSchema).optional(),
  streams: z.array(streamSchema).optional(),
  unpublished: id.optional(),
  leaving: id.optional(),
  kicked: id.optional(),
  mid: text,
  moderation: text,
});

const messageSchema = z.object({
  janus: z.string(),
  transaction: text,
  sender: z.number().optional(),
  reason: text,
  data: z.object({ id: z.number() }).optional(),
  error: z.object({ code: z.int(), reason: text }).optional(),
  candidate: z.object({ candidate: text }).optional(),
  jsep: z.object({ type: z.string(), sdp: z.string() }).optional(),
  plugindata: z.object({ data: pluginDataSchema }).optional(),
});

export type JanusMessage = z.output<typeof messageSchema>;
export type JanusPluginData = z.output<typeof pluginDataSchema>;
export type JanusMember = z.output<typeof memberSchema>;

export function parseJanusMessage(data: Buffer): JanusMessage {
  const parsed = messageSchema.safeParse(parseJson(data.toString()));
  if (!parsed.success) throw visitTargetError('garbage', `invalid Janus message: ${data}`);
  return parsed.data;
}

export function jsepDescriptionOf({ jsep }: JanusMessage, type: 'offer' | 'answer'): string {
  if (jsep?.type !== type) throw visitTargetError('garbage', `Janus accepted the request but sent no ${type}`);
  return jsep.sdp;
}
