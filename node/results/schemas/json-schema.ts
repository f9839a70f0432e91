// Post-processing for the JSON Schemas that zod generates for the OpenAPI document and for `report --schema`.

export type Json = { [key: string]: unknown };

/** Removes the safe-integer limits that zod adds to every integer. */
export function removeSafeIntegerLimits(schema: Json): void {
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum;
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum;
}

/** Recursively rewrites `anyOf: [{ type: T }, { type: 'null' }]` as the shorter `type: [T, 'null']`. */
export function compactNullables(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(compactNullables);
  if (typeof value !== 'object' || value === null) return value;
  const schema = Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, compactNullables(inner)])) as Json;
  const [first, second, ...others] = Array.isArray(schema.anyOf) ? (schema.anyOf as Json[]) : [];
  const isPlain = typeof first?.type === 'string' && first.enum === undefined && first.const === undefined;
  if (first === undefined || !isPlain || second?.type !== 'null' || others.length > 0) return schema;
  const { anyOf: _anyOf, ...rest } = schema;
  return { ...first, ...rest, type: [first.type, 'null'] };
}

/** Allows unknown fields, which a later version may add. */
export function allowAdditionalProperties(schema: Json): void {
  if (schema.additionalProperties === false) delete schema.additionalProperties;
}
