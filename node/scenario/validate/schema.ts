// Validates one part of a file against its schema. A value of the wrong type is coerced if that is unambiguous
// (base/yaml/coerce.ts), and the remaining errors become findings.

import type { ZodType } from 'zod';
import type { Problem } from '../../base/errors.ts';
import { coerceAt } from '../../base/yaml/coerce.ts';
import { findingsOf, type ScenarioFinding } from '../../base/yaml/schema-problems.ts';

export type KeyPath = readonly PropertyKey[];
export type Mapping = Readonly<Record<string, unknown>>;

export const isMapping = (value: unknown): value is Mapping => typeof value === 'object' && value !== null && !Array.isArray(value);
export const mappingOf = (value: unknown): Mapping => (isMapping(value) ? value : {});

export interface Findings {
  readonly findings: ScenarioFinding[];
  /** Warnings about values that are valid but probably unintended. */
  readonly warnings: ScenarioFinding[];
}

function findingAt(part: ScenarioFinding['part']) {
  return (path: KeyPath, code: ScenarioFinding['code'], message: string, hint?: string): ScenarioFinding => ({
    path,
    part,
    code,
    message,
    ...(hint !== undefined && { hint }),
  });
}
/** A finding points either at the key or at the value that `path` leads to. */
export const keyFinding = findingAt('key');
export const valueFinding = findingAt('value');

/** The state that all checks of a file share. */
export interface ValidationContext extends Findings {
  readonly isFromVariable: (path: KeyPath) => boolean;
}

/** `input` is the value that the schema accepted, for callers that must parse it again. `output` is the parsed result. */
export function checkInput<T>(
  validation: ValidationContext,
  schema: ZodType<T>,
  value: unknown,
  path: KeyPath,
): { input: unknown; output: T } | null {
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

/** Adds the problems of a part of the file, whose keys are relative to `path`. */
export function addProblems(problems: readonly Problem[], path: KeyPath, findings: ScenarioFinding[]): void {
  for (const problem of problems) {
    const { file, line, column = 1 } = problem;
    findings.push({
      ...valueFinding([...path, ...pathSegmentsOf(problem)], problem.code, problem.message, problem.hint),
      ...(file !== undefined && line !== undefined && { position: { file, line, column } }),
    });
  }
}

/** Splits a key into path steps: `requests[0].url` becomes requests, 0, url. */
function pathSegmentsOf({ key }: Problem): (string | number)[] {
  if (key === undefined || key === '') return [];
  return [...key.matchAll(/\[(\d+)\]|([^.[\]]+)/g)].map(([, index, name]) => (index === undefined ? (name ?? '') : Number(index)));
}
