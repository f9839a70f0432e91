// Validates one part of a file against its schema. A value of the wrong type is coerced if that is unambiguous
// (base/yaml/coerce.ts), and the remaining errors become findings.

import type { ZodType } from 'zod';
import { coerceAt } from '../../base/yaml/coerce.ts';
import { withSchemaKeys } from '../../base/yaml/key-aliases.ts';
import { findingsOf, type ScenarioFinding } from '../../base/yaml/schema-problems.ts';

export type KeyPath = readonly PropertyKey[];
export type Mapping = Readonly<Record<string, unknown>>;

export const isMapping = (value: unknown): value is Mapping => typeof value === 'object' && value !== null && !Array.isArray(value);
export const mappingOf = (value: unknown): Mapping => (isMapping(value) ? value : {});

/** The state that all checks of a file share. */
export interface ValidationContext {
  readonly findings: ScenarioFinding[];
  /** Warnings about values that are valid but probably unintended. */
  readonly warnings: ScenarioFinding[];
  readonly isFromVariable: (path: KeyPath) => boolean;
}

/** `input` is the value that the schema accepted, for callers that must parse it again. `output` is the parsed result. */
export function checkInput<T>(
  validation: ValidationContext,
  schema: ZodType<T>,
  raw: unknown,
  path: KeyPath,
): { input: unknown; output: T } | null {
  const value = withSchemaKeys(schema, raw, path, validation.findings);
  // Most schemas check only one value, so generating code for them would cost more than it saves.
  const parsed = schema.safeParse(value, { jitless: true });
  if (parsed.success) return { input: value, output: parsed.data };
  let { issues } = parsed.error;
  const coerced = coerceAt(value, issues, (inner) => validation.isFromVariable([...path, ...inner]));
  if (coerced !== null) {
    const reparsed = schema.safeParse(coerced);
    if (reparsed.success) return { input: coerced, output: reparsed.data };
    // Prefer the original issues, which refer to the value as written, unless coercion removed some.
    if (reparsed.error.issues.length < issues.length) issues = reparsed.error.issues;
  }
  validation.findings.push(...findingsOf(issues, schema, value, path));
  return null;
}

export const checkValue = <T>(validation: ValidationContext, schema: ZodType<T>, value: unknown, path: KeyPath): T | undefined =>
  checkInput(validation, schema, value, path)?.output;
