// Standard names for the keys of scenarios and scout.yaml that also have an older name. The schemas, the plan and all
// stored formats use the older name, so both spellings produce the same plan hash. Renaming follows the schema and
// applies only to the keys that it declares, never to user-defined maps such as headers, JSON bodies or labels.

import type { ZodType } from 'zod';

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

/** Returns the example of a fault type with standard key names, for display. */
export const withStandardKeys = (example: unknown): unknown =>
  isObject(example) && !Array.isArray(example)
    ? Object.fromEntries(Object.entries(example).map(([key, value]) => [standardKey(key), value]))
    : example;

export interface SchemaDefinition {
  readonly type: string;
  readonly shape?: Readonly<Record<string, ZodType>>;
  readonly innerType?: ZodType;
  readonly in?: ZodType;
  readonly out?: ZodType;
  readonly element?: ZodType;
  readonly valueType?: ZodType;
  readonly options?: readonly ZodType[];
  readonly getter?: () => ZodType;
}

/** Returns the definitions that may apply to a value, looking through wrappers and all members of a union. */
function alternativesOf(schema: ZodType): SchemaDefinition[] {
  const definition = schema._zod.def as unknown as SchemaDefinition;
  // The input side of z.preprocess is a function, so its output side describes the keys.
  const pipeSide = definition.in?._zod.def.type === 'transform' ? definition.out : definition.in;
  const inner = definition.innerType ?? pipeSide ?? definition.getter?.();
  return inner === undefined ? (definition.options?.flatMap(alternativesOf) ?? [definition]) : alternativesOf(inner);
}

const isObject = (value: unknown): value is Readonly<Record<PropertyKey, unknown>> => typeof value === 'object' && value !== null;

/** Returns `value` with the key names that `schema` declares. Adds a finding for each key that is given under both names. */
export function withSchemaKeys(schema: ZodType, value: unknown, path: Path, findings: { push(finding: DuplicateKey): void }): unknown {
  const rename = (schemas: readonly ZodType[], node: unknown, at: Path): unknown => {
    if (!isObject(node)) return node;
    const alternatives = [...new Set(schemas.flatMap(alternativesOf))];
    if (Array.isArray(node)) {
      const elements = alternatives.flatMap(({ element }) => element ?? []);
      return elements.length === 0 ? node : node.map((item, index) => rename(elements, item, [...at, index]));
    }
    const shapes = alternatives.flatMap(({ shape }) => (shape === undefined ? [] : [shape]));
    const recordValues = alternatives.flatMap(({ valueType }) => valueType ?? []);
    if (shapes.length + recordValues.length === 0) return node;
    const fieldsOf = (key: string): ZodType[] => shapes.flatMap((shape) => (Object.hasOwn(shape, key) ? (shape[key] ?? []) : []));
    const entries = Object.entries(node).flatMap(([writtenKey, inner]) => {
      const olderKey = OLDER_KEYS.get(writtenKey);
      const key = olderKey !== undefined && fieldsOf(olderKey).length > 0 && fieldsOf(writtenKey).length === 0 ? olderKey : writtenKey;
      if (key === writtenKey || !Object.hasOwn(node, key))
        return [[key, rename([...fieldsOf(key), ...recordValues], inner, [...at, writtenKey])] as const];
      const message = `is the older name of ${writtenKey}, which is also given`;
      findings.push({ path: [...at, key], part: 'key', code: 'QUILT_YAML_DUPLICATE_KEY', message, hint: `keep only ${writtenKey}` });
      return [];
    });
    return Object.fromEntries(entries);
  };
  return rename([schema], value, path);
}

/** Returns a path with its keys as they are written in `root`. A key that is absent gets its standard name. */
export function pathAsWritten(root: unknown, path: Path): PropertyKey[] {
  let node = root;
  return path.map((step) => {
    const parent = isObject(node) ? node : {};
    const writtenKey = typeof step === 'string' && !Object.hasOwn(parent, step) ? standardKey(step) : step;
    node = parent[writtenKey];
    return writtenKey;
  });
}
