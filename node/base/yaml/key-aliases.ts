// Translates the older names of keys when a scenario or scout.yaml is read. Renaming follows the schema and applies only
// to the keys that it declares, never to user-defined maps such as headers, JSON bodies or labels. It works in both
// directions, because the schema of a plug-in may declare the older name.

import type { ZodType } from 'zod';
import { declaredKeysOf, formsAt, formsOf } from './schema-forms.ts';

type Path = readonly PropertyKey[];

/** The finding for a key that is given under both names. */
interface DuplicateKey {
  readonly path: Path;
  readonly part: 'key';
  readonly code: `QUILT_${string}`;
  readonly message: string;
  readonly hint: string;
}

/** Maps each older key to its standard name, in every schema that declares the key. */
export const STANDARD_KEYS: ReadonlyMap<string, string> = new Map([
  ['atOnce', 'maxConcurrent'],
  ['behindMax', 'maxLag'],
  ['firstPacketWithin', 'firstPacketTimeout'],
  ['goodbye', 'onClose'],
  ['hello', 'onOpen'],
  ['jsonAfter', 'jsonPrefix'],
  ['lines', 'networks'],
  ['longest', 'maxDuration'],
  ['retryPause', 'retryDelay'],
  ['share', 'percentage'],
  ['silenceMax', 'idleTimeout'],
  ['steadyOver', 'steadyWindow'],
  ['toAll', 'broadcast'],
]);

const OLDER_KEYS: ReadonlyMap<string, string> = new Map([...STANDARD_KEYS].map(([olderKey, standard]) => [standard, olderKey]));

export const standardKey = (key: string): string => STANDARD_KEYS.get(key) ?? key;

/** Returns the key itself if it has only one name. */
export const otherNameOf = (key: string): string => OLDER_KEYS.get(key) ?? standardKey(key);

const isObject = (value: unknown): value is Readonly<Record<PropertyKey, unknown>> => typeof value === 'object' && value !== null;

const duplicateKeyAt = (path: Path, standard: string): DuplicateKey => ({
  path: [...path, otherNameOf(standard)],
  part: 'key',
  code: 'QUILT_YAML_DUPLICATE_KEY',
  message: `is the older name of ${standard}, which is also given`,
  hint: `keep only ${standard}`,
});

/** Returns `value` with the key names that `schema` declares. Adds a finding for each key that is given under both names. */
export function withSchemaKeys(schema: ZodType, value: unknown, path: Path, findings: { push(finding: DuplicateKey): void }): unknown {
  const rename = (forms: readonly ZodType[], node: unknown, at: Path): unknown => {
    if (!isObject(node) || forms.length === 0) return node;
    if (Array.isArray(node)) return node.map((item, index) => rename(formsAt(forms, index), item, [...at, index]));
    const declared = declaredKeysOf(forms);
    const entries = Object.entries(node).flatMap(([writtenKey, inner]) => {
      const key = [writtenKey, otherNameOf(writtenKey)].find((name) => declared.includes(name)) ?? writtenKey;
      if (key === writtenKey || !Object.hasOwn(node, key)) return [[key, rename(formsAt(forms, key), inner, [...at, writtenKey])] as const];
      findings.push(duplicateKeyAt(at, standardKey(key)));
      return [];
    });
    return Object.fromEntries(entries);
  };
  return rename(formsOf(schema), value, path);
}

/** Returns a path with its keys as they are written in `root`. A key that is absent keeps its name. */
export function pathAsWritten(root: unknown, path: Path): PropertyKey[] {
  let node = root;
  return path.map((step) => {
    const parent = isObject(node) ? node : {};
    const names = typeof step === 'string' ? [step, otherNameOf(step)] : [];
    const writtenKey = names.find((name) => Object.hasOwn(parent, name)) ?? step;
    node = parent[writtenKey];
    return writtenKey;
  });
}
