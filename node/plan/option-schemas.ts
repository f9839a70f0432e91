// Zod schemas shared by the options of several endpoint types, so that durations, think times and conditions are
// written the same way throughout a scenario. Each schema's input is what the user writes, and its output is what the
// endpoint uses.

import * as z from 'zod';
import { durationErrorMessage, parseDuration } from '../base/duration.ts';
import { tryOr } from '../base/errors.ts';
import { parseJsonPath } from '../base/json-path.ts';

/** '500ms', '2s', '1m30s' -> milliseconds. */
export const durationSchema = z
  .string()
  .refine((text) => parseDuration(text) !== null, { error: ({ input }) => durationErrorMessage(String(input)) })
  .transform((text) => parseDuration(text) as number)
  .describe('A number with a unit, such as `500ms`, `10s`, `1m30s` or `1.5h`. The maximum is 7 days.');

const BITS_BY_PREFIX = { k: 1e3, m: 1e6, g: 1e9 } as const;

/** '800kbit', '1.5 Mbit/s' -> bits per second. */
export const bitrateSchema = z
  .string()
  .regex(/^\s*\d+(\.\d+)?\s*[kmg]bit(\/s)?\s*$/i, 'expected a rate such as 800kbit or 1.5Mbit')
  .transform(
    (text) => Number.parseFloat(text) * BITS_BY_PREFIX[(/[kmg]/i.exec(text)?.[0] ?? 'k').toLowerCase() as keyof typeof BITS_BY_PREFIX],
  )
  .refine((bps) => bps >= 1000, { message: 'at least 1kbit' })
  .describe('Bits per second, such as `800kbit` or `1.5Mbit`.');

/** '25%' -> a fraction from 0 to 1. */
export const percentageSchema = z
  .string()
  .regex(/^\s*\d+(\.\d+)?\s*%\s*$/, 'must be a percentage such as 10%')
  .transform((text) => Number.parseFloat(text) / 100)
  .refine((ratio) => ratio <= 1, { message: 'at most 100%' })
  .describe('A number with a percent sign, such as `25%`.');

export const jsonPathSchema = z
  .string()
  .refine((text) => parseJsonPath(text) !== undefined, { message: 'expected a path such as $.items[0].id (members and indexes only)' })
  .describe('Members and array indexes, such as `$.items[0].id`. Negative indexes are allowed, and wildcards are not.');

export const regexSchema = z
  .string()
  .refine((text) => tryOr(null, () => new RegExp(text)) !== null, { message: 'not a valid regular expression' })
  .meta({ description: 'A JavaScript regular expression.' });

const distributions = z.union([
  z.strictObject({ uniform: z.tuple([durationSchema, durationSchema]) }),
  z.strictObject({ normal: z.strictObject({ mean: durationSchema, deviation: durationSchema, max: durationSchema.optional() }) }),
  z.strictObject({ exponential: z.strictObject({ mean: durationSchema, max: durationSchema.optional() }) }),
]);

/** A fixed duration or a distribution of durations. Drawn values stay within [minMs, maxMs]. */
export type DurationDistribution =
  | { readonly distribution: 'fixed'; readonly ms: number }
  | { readonly distribution: 'uniform'; readonly minMs: number; readonly maxMs: number }
  | { readonly distribution: 'exponential'; readonly meanMs: number; readonly minMs: number; readonly maxMs: number }
  | { readonly distribution: 'normal'; readonly meanMs: number; readonly deviationMs: number; readonly maxMs: number }
  | {
      readonly distribution: 'lognormal';
      readonly medianMs: number;
      readonly sigma: number;
      readonly minMs: number;
      readonly maxMs: number;
    };

/** A think time: fixed, or drawn each time from the endpoint's seeded random generator. */
export type ThinkTime = Exclude<DurationDistribution, { distribution: 'lognormal' }>;

/** Default cap on drawn times, because a long tail must not outlast the run. */
const TAIL_FACTOR = 10;

export const thinkSchema = z
  .union([durationSchema, distributions])
  .transform((input): ThinkTime => {
    if (typeof input === 'number') return { distribution: 'fixed', ms: input };
    if ('uniform' in input) {
      const [first, second] = input.uniform;
      return { distribution: 'uniform', minMs: Math.min(first, second), maxMs: Math.max(first, second) };
    }
    if ('normal' in input) {
      const { mean, deviation, max } = input.normal;
      return { distribution: 'normal', meanMs: mean, deviationMs: deviation, maxMs: max ?? mean + TAIL_FACTOR * deviation };
    }
    const { mean, max } = input.exponential;
    return { distribution: 'exponential', meanMs: mean, minMs: 0, maxMs: max ?? mean * TAIL_FACTOR };
  })
  .describe(
    'A duration, or a distribution from which one is drawn for each use: `{ uniform: [1s, 3s] }`, `{ ' +
      'normal: { mean, deviation, max } }` or `{ exponential: { mean, max } }`. The default `max` is ' +
      'the mean plus 10 deviations, or 10 times the exponential mean.',
  );

/** Draws one think time. `uniform01` returns uniform floats in [0, 1). */
export function drawThinkMs(think: ThinkTime, uniform01: () => number): number {
  switch (think.distribution) {
    case 'fixed':
      return think.ms;
    case 'uniform':
      return think.minMs + uniform01() * (think.maxMs - think.minMs);
    case 'exponential':
      return Math.min(think.maxMs, Math.max(think.minMs, -think.meanMs * Math.log(1 - uniform01())));
    case 'normal': {
      // The Box-Muller transform (1958). The second value of the pair is discarded to avoid keeping state.
      const radius = Math.sqrt(-2 * Math.log(1 - uniform01()));
      const drawn = think.meanMs + think.deviationMs * radius * Math.cos(2 * Math.PI * uniform01());
      return Math.min(think.maxMs, Math.max(0, drawn));
    }
  }
}

export function meanThinkMs(think: ThinkTime | undefined): number {
  if (think === undefined) return 0;
  if (think.distribution === 'fixed') return think.ms;
  return think.distribution === 'uniform' ? (think.minMs + think.maxMs) / 2 : think.meanMs;
}

/** HTTP statuses: 200, '2xx', or '200-204'. Output: [from, to] inclusive. */
export const statusSchema = z
  .union([
    z.int().min(100).max(599),
    z.string().regex(/^\s*([1-5]xx|[1-5]\d\d(\s*-\s*[1-5]\d\d)?)\s*$/i, 'expected a status such as 200, 2xx or 200-204'),
  ])
  .transform((input): readonly [number, number] => {
    const text = String(input).trim().toLowerCase();
    if (text.endsWith('xx')) return [Number(text[0]) * 100, Number(text[0]) * 100 + 99];
    const [from, to] = text.split('-');
    return [Number(from), Number(to ?? from)];
  })
  .meta({ description: 'An HTTP status: 200, 2xx or 200-204.' });

/** One status, or several as a list or a comma-separated string. */
export const statusesSchema = z
  .union([
    statusSchema.transform((first) => [first]),
    z.array(statusSchema).min(1),
    z
      .string()
      .regex(/,/)
      .transform((text): (string | number)[] => text.split(','))
      .pipe(z.array(statusSchema)),
  ])
  .describe('An HTTP status such as `200`, `2xx` or `200-204`, or a list of these.');
export type StatusRange = readonly [number, number];

export const isStatusIn = (status: number, ranges: readonly StatusRange[]): boolean =>
  ranges.some(([from, to]) => status >= from && status <= to);

export const jsonSchema: z.ZodType<unknown> = z.json().describe('Any JSON value, written as YAML.');
export const headerNameSchema = z.string().regex(/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/, 'not a valid header name');
export const headersSchema = z.record(headerNameSchema, z.string());
export const nameSchema = z
  .string()
  .regex(/^[A-Za-z_][\w.-]{0,63}$/, 'expected a name of letters, digits, dots and dashes, at most 64 characters long');

const SIZE = /^\s*(\d+(?:\.\d+)?)\s*(?:([kmgt])(i?))?b\s*$/i;

/** '500MB', '1.5 GiB' -> bytes. */
export const sizeSchema = z
  .string()
  .refine((text) => SIZE.test(text), 'expected a size such as 500MB or 2GiB')
  .transform((text) => {
    const [, amount, prefix = ' ', binary] = SIZE.exec(text) ?? [];
    return Math.round(Number(amount) * (binary ? 1024 : 1000) ** ' kmgt'.indexOf(prefix.toLowerCase()));
  })
  .describe('Bytes with a decimal or binary unit, such as `500MB` or `2GiB`.');

export const absolutePathSchema = z.string().regex(/^\/[^\0]*$/, 'expected a path that begins with /');

export const secretSchema = z
  .boolean()
  .optional()
  .describe('Whether the value is redacted in results. By default, it is if its name or use is that of a credential.');

export const positiveDurationSchema = durationSchema.refine((ms) => ms > 0, { message: 'must be longer than 0s' });
