// One part of a file against its schema. What has another type than is wanted gets it, where it has one meaning
// (coerce.ts); what is still wrong becomes findings.

import type { ZodType } from 'zod';
import { coerceAt } from './coerce.ts';
import { type Finding, findingsOf } from './shape-problems.ts';

export type Path = readonly PropertyKey[];
export type Mapping = Readonly<Record<string, unknown>>;

export const isMapping = (value: unknown): value is Mapping => typeof value === 'object' && value !== null && !Array.isArray(value);
export const mappingOf = (value: unknown): Mapping => (isMapping(value) ? value : {});

/** The lists that all checks of a file add to. */
export interface Checking {
  readonly findings: Finding[];
  /** What is taken as it stands, and hardly meant. */
  readonly remarks: Finding[];
  readonly isFromVariable: (path: Path) => boolean;
}

/** `input` is what the schema took, for who must parse it again; `output` is what it made of that. */
export function checkInput<T>(checking: Checking, schema: ZodType<T>, value: unknown, path: Path): { input: unknown; output: T } | null {
  const parsed = schema.safeParse(value);
  if (parsed.success) return { input: value, output: parsed.data };
  let { issues } = parsed.error;
  const changed = coerceAt(value, issues, (inner) => checking.isFromVariable([...path, ...inner]));
  if (changed !== null) {
    const again = schema.safeParse(changed);
    if (again.success) return { input: changed, output: again.data };
    // Of what is still wrong the first complaints speak of what was written.
    if (again.error.issues.length < issues.length) issues = again.error.issues;
  }
  checking.findings.push(...findingsOf(issues, schema, value, path));
  return null;
}

export const check = <T>(checking: Checking, schema: ZodType<T>, value: unknown, path: Path): T | undefined =>
  checkInput(checking, schema, value, path)?.output;
