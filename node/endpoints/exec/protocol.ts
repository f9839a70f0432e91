// The JSON Lines protocol between a worker and an external program. Parsing is strict, because an unknown type or a
// missing field is a bug that the program's author needs to see. It never throws.

import * as z from 'zod';
import { tryOr } from '../../base/errors.ts';
import { IDENTIFIER_KINDS } from '../../base/trace/session-history.ts';

/**
 * Messages from the worker to the program. Fields ending in AtMs are CLOCK_MONOTONIC in milliseconds (Python:
 * time.monotonic() * 1000). Fields ending in InMs give the same time relative to now.
 */
export type ToProgram =
  | {
      readonly type: 'setup';
      readonly group: string;
      readonly settings: unknown;
      readonly workFolder: string;
      readonly endpointsMax: number;
    }
  | {
      readonly type: 'start';
      readonly endpoint: number;
      readonly values: Readonly<Record<string, string>>;
      readonly dueAtMs: number;
      readonly stopAtMs: number;
      readonly stopInMs: number;
      readonly seed: number;
    }
  | { readonly type: 'stop'; readonly endpoint: number; readonly graceMs: number }
  | { readonly type: 'exit' };

const endpoint = z.int().min(0);
const cause = z.string().regex(/^[a-z0-9][a-z0-9-]{0,63}$/i);
/** A fixed set, because the name becomes a tag. */
const stream = z.enum([
  'response',
  'messages',
  'playback',
  'registration',
  'call',
  'data',
  'audio-in',
  'audio-out',
  'video-in',
  'video-out',
]);
const durationMs = z.number().positive().optional();

const fromProgramSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('ready') }),
  z.strictObject({ type: z.literal('alive') }),
  z.strictObject({ type: z.literal('secret'), value: z.string() }),
  z.strictObject({ type: z.literal('joined'), endpoint }),
  z.strictObject({
    type: z.literal('sample'),
    metric: z.string().max(64),
    value: z.union([z.number(), z.boolean()]),
    tags: z.record(z.string().max(32), z.string().max(64)).optional(),
    endpoint: endpoint.optional(),
  }),
  z.strictObject({
    type: z.literal('error'),
    side: z.enum(['target', 'generator']),
    cause,
    example: z.string().default(''),
    identifiers: z.partialRecord(z.enum(IDENTIFIER_KINDS), z.string()).optional(),
    endpoint: endpoint.optional(),
  }),
  z.strictObject({ type: z.literal('expect'), endpoint, stream, withinMs: durationMs, intervalMs: durationMs }),
  z.strictObject({ type: z.literal('delivered'), endpoint, stream, value: z.union([z.boolean(), z.number().min(0).max(1)]) }),
  z.strictObject({ type: z.literal('suspend'), endpoint, stream }),
  z.strictObject({ type: z.literal('close'), endpoint, stream }),
  z.strictObject({ type: z.literal('done'), endpoint }),
]);

export type FromProgram = z.output<typeof fromProgramSchema>;
export type ExecStreamMessage = Extract<FromProgram, { stream: string }>;
export type ExecSample = Extract<FromProgram, { type: 'sample' }>;

/** Returns the parsed message, or a description of the error. */
export function parseProgramLine(line: string): FromProgram | string {
  const value: unknown = tryOr(undefined, () => JSON.parse(line));
  if (value === undefined) return `not JSON: ${line.slice(0, 100)}`;
  const parsed = fromProgramSchema.safeParse(value);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  return `${issue?.path.join('.') || 'line'}: ${issue?.message}: ${line.slice(0, 100)}`;
}
