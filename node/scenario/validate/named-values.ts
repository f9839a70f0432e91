// Validates the `values` section: each entry against its schema, the keys of tokens and signatures, and that no entry
// depends on itself. Key files are read here, so that a worker needs only the validated scenario.

import { isUtf8 } from 'node:buffer';
import { isGeneratedNumber } from '../../plan/generated-values.ts';
import { compileNamedValue, type NamedValueOptions, namedValueSchema } from '../../plan/named-values.ts';
import { namesIn, type Scalar, SOLE_REFERENCE, substituteKnown } from '../../plan/substitute.ts';
import { escapeReferences } from '../../plan/template.ts';
import type { ScenarioFiles } from '../endpoint-kind.ts';
import { isName, NOT_A_NAME } from '../schema.ts';
import { checkValue, isMapping, type Mapping, mappingOf, type ValidationContext, valueFinding } from './schema.ts';

const PREFIX = 'values.';

/** Returns the names in all strings below a part of the file as written. */
export const namesBelow = (raw: unknown): string[] =>
  typeof raw === 'string' ? [...namesIn(raw)] : typeof raw === 'object' && raw !== null ? Object.values(raw).flatMap(namesBelow) : [];

/** Returns every name that `name` uses, directly or through other entries. `section` is as written. */
export function dependenciesOf(name: string, section: Mapping): Set<string> {
  const usedBy = (each: string): string[] => (each.startsWith(PREFIX) ? namesBelow(section[each.slice(PREFIX.length)]) : []);
  const found = new Set(usedBy(name));
  for (const each of found) for (const inner of usedBy(each)) found.add(inner);
  return found;
}

/** Whether `name` is an entry that consists of one number. `known` holds the variables. */
export function isNumericValue(name: string, section: Mapping, known: ReadonlyMap<string, Scalar>): boolean {
  const definition = name.startsWith(PREFIX) ? section[name.slice(PREFIX.length)] : undefined;
  const written = isMapping(definition) ? definition.value : definition;
  const value = typeof written === 'string' ? substituteKnown(written, known) : written;
  return typeof value === 'number' || isGeneratedNumber(SOLE_REFERENCE.exec(String(value))?.[1] ?? '');
}

export interface CheckedValues {
  readonly values: Readonly<Record<string, NamedValueOptions>>;
  /** The contents of the key files. */
  readonly secrets: readonly string[];
}

export function checkNamedValues(context: ValidationContext, raw: unknown, files: ScenarioFiles): CheckedValues {
  const values: Record<string, NamedValueOptions> = {};
  const secrets: string[] = [];
  const reportError = (path: readonly string[], message: string): void =>
    void context.findings.push(valueFinding(['values', ...path], 'QUILT_VALUE', message));
  if (raw !== undefined && raw !== null && !isMapping(raw)) reportError([], 'must be a map of names');
  for (const [name, definition] of Object.entries(mappingOf(raw))) {
    if (!isName(name)) reportError([name], NOT_A_NAME);
    if (dependenciesOf(PREFIX + name, mappingOf(raw)).has(PREFIX + name)) reportError([name], 'depends on itself');
    const parsed = checkValue(context, namedValueSchema, definition, ['values', name]);
    if (parsed === undefined) continue;
    const options = typeof parsed === 'string' ? { value: parsed } : parsed;
    const signing = options.jwt ?? options.hmac;
    try {
      if (signing !== undefined && /^\.{1,2}\//.test(signing.key)) {
        const key = readKey(signing.key, files);
        secrets.push(key);
        signing.key = escapeReferences(key);
      }
      compileNamedValue(options);
      values[name] = options;
    } catch (error) {
      reportError([name, options.jwt === undefined ? 'hmac' : 'jwt', 'key'], (error as Error).message);
    }
  }
  return { values, secrets };
}

/** The line break that ends a text file is not part of the key. */
function readKey(path: string, files: ScenarioFiles): string {
  const bytes = files.read(path);
  if (!bytes.ok) throw new Error(bytes.problems[0]?.message);
  if (!isUtf8(bytes.value)) throw new Error(`${path} is not text: encode it as Base64, and set keyEncoding: base64`);
  return Buffer.from(bytes.value)
    .toString()
    .replace(/\r?\n$/, '');
}
