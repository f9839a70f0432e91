// Validates the fields of a stored summary that a comparison uses. Baselines are merged and edited by hand, and a missing
// or non-numeric value would make every comparison pass. This check is deliberately more lenient than `summarySchema`: it
// ignores all other fields, so that a stored summary stays readable when fields are added.

import * as z from 'zod';
import type { Infer } from '../../results/schemas/builders.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';

const number = z.number();
const text = z.string();
const tags = z.record(text, text);
const latency = number.nullable();

const values = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('trend'),
    count: number,
    avg: number,
    min: number,
    p50: number,
    p90: number,
    p95: number,
    p99: number,
    max: number,
    low: z.object({ p1: number, p5: number, p10: number }).optional(),
  }),
  z.object({ kind: z.literal('counter'), sum: number }),
  z.object({ kind: z.literal('rate'), pass: number, total: number }),
  z.object({ kind: z.literal('gauge'), value: number, min: number, max: number }),
]);
const metric = z.object({ metric: text, tags, values, groups: z.array(z.object({ group: text, values })) });
const request = z.object({
  name: text,
  type: text,
  group: text.nullable(),
  count: number,
  failed: number,
  judged: number.optional(),
  p50: latency,
  p95: latency,
  p99: latency,
  max: latency,
});
const tables = {
  categories: z.array(z.object({ metrics: z.array(metric) })),
  requests: z.object({ rows: z.array(request) }).optional(),
  delivery: z.array(z.object({ group: text, stream: text, expectedMs: number, deliveredMs: number })).optional(),
};
const summary = z.object({
  run: z.object({ scenario: text, version: text, tags, durationMs: number, startedWallMs: number.nullable() }),
  verdict: z.object({ reasons: z.array(z.object({ code: text, level: text, message: text })) }),
  errors: z.object({ causes: z.array(z.object({ cause: text, example: text })) }),
  load: z.object({ groups: z.array(z.object({ group: text })), total: z.object({ started: number, failed: number }) }),
  ...tables,
  warmUp: z.object({ durationMs: number, after: z.object({ durationMs: number, ...tables }).optional() }).optional(),
});

/** Compiles only while every `Summary` satisfies the lenient schema. */
true satisfies Summary extends Infer<typeof summary> ? true : false;

/** Describes the first invalid field, or returns null if the summary is valid. */
export function findInvalidSummaryField(value: unknown): string | null {
  const issue = summary.safeParse(value).error?.issues[0];
  return issue === undefined ? null : `${issue.path.join('.')}: ${issue.message}`;
}
