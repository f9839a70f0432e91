// Coerces common spellings of numbers and booleans: '50', 1k, 1_000, yes, off. Coercion applies only where the schema
// expects that type, so the same text stays a string where a string is expected. A number that a variable supplies
// where a string is expected becomes a string.

import type { z } from 'zod';
import { valueAt } from './schema-problems.ts';

type Issue = z.core.$ZodIssue;

export const BOOLEAN_WORDS: Readonly<Record<string, boolean>> = { yes: true, on: true, true: true, no: false, off: false, false: false };
/** Thousands separators must delimit groups of three digits. A comma before one or two digits is a decimal separator. */
const NUMBER = /^([+-]?(?:\d{1,3}(?:[_ '\u00a0\u202f]\d{3})+|\d+)(?:\.\d+|,\d{1,2})?(?:e[+-]?\d+)?)\s*([km])?$/i;
const FACTORS: Readonly<Record<string, number>> = { k: 1000, m: 1_000_000 };

/** Matches ambiguous numbers such as 1.000, which means one thousand in some locales and one in others. */
export const AMBIGUOUS_THOUSANDS = /^[1-9]\d{0,2}\.\d{2}0$/;

export function parseLenientNumber(text: string): number | undefined {
  if (AMBIGUOUS_THOUSANDS.test(text.trim())) return undefined;
  const [, digits, factor] = NUMBER.exec(text.trim()) ?? [];
  return digits === undefined
    ? undefined
    : Number(digits.replace(/[_ '\u00a0\u202f]/g, '').replace(',', '.')) * (FACTORS[factor?.toLowerCase() ?? ''] ?? 1);
}

/** Returns the types that the schema would accept at the issue's path. */
function expectedTypesOf(issue: Issue): readonly string[] {
  if (issue.code === 'invalid_type') return [issue.expected];
  // For a union of a number and a formatted string, zod reports only the string's format error.
  if (issue.code === 'invalid_format') return ['number'];
  if (issue.code !== 'invalid_union') return [];
  return issue.errors.flat().flatMap((inner) => (inner.path.length === 0 ? expectedTypesOf(inner) : []));
}

function coerceValue(found: unknown, expectedTypes: readonly string[], isFromVariable: boolean): unknown {
  const expects = (...types: string[]): boolean => types.some((type) => expectedTypes.includes(type));
  if (typeof found === 'string') {
    const word = expects('boolean') ? BOOLEAN_WORDS[found.trim().toLowerCase()] : undefined;
    return word ?? (expects('number', 'int') ? parseLenientNumber(found) : undefined);
  }
  return (typeof found === 'number' || typeof found === 'boolean') && isFromVariable && expects('string') ? String(found) : undefined;
}

/** Returns a copy of `value` with the value at `path` replaced. */
function withValueAt(value: unknown, path: readonly PropertyKey[], replacement: unknown): unknown {
  const [step, ...rest] = path;
  if (step === undefined) return replacement;
  const inner = withValueAt((value as Record<PropertyKey, unknown>)[step], rest, replacement);
  if (Array.isArray(value)) return value.with(Number(step), inner);
  return { ...(value as object), [step]: inner };
}

/** Returns `value` with the values at the issues' paths coerced to the expected types, or null if none can be coerced. */
export function coerceAt(value: unknown, issues: readonly Issue[], isFromVariable: (path: readonly PropertyKey[]) => boolean): unknown {
  let result: unknown = null;
  for (const issue of issues) {
    const found = valueAt(value, issue.path);
    const isEmptyDescription = found === null && issue.path.at(-1) === 'description';
    const replacement = isEmptyDescription ? '' : coerceValue(found, expectedTypesOf(issue), isFromVariable(issue.path));
    if (replacement !== undefined) result = withValueAt(result ?? value, issue.path, replacement);
  }
  return result;
}
