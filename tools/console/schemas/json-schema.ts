// How the JSON Schemas that zod makes are published, in the API's description and of the analysis. They are made short to
// read, and what the program writes is left open.

export type Json = { [key: string]: unknown };

/** The bounds of safe integers are true of every whole number in JSON, and say nothing. */
export function withoutNoise(schema: Json): void {
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum;
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum;
}

/** Something plain or null is one type of two, which is half as long to read as a choice of two schemas. */
export function shorten(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(shorten);
  if (typeof value !== 'object' || value === null) return value;
  const schema = Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, shorten(inner)])) as Json;
  const [plain, nothing, ...others] = Array.isArray(schema.anyOf) ? (schema.anyOf as Json[]) : [];
  const isPlain = typeof plain?.type === 'string' && plain.enum === undefined && plain.const === undefined;
  if (plain === undefined || !isPlain || nothing?.type !== 'null' || others.length > 0) return schema;
  const { anyOf: _choice, ...rest } = schema;
  return { ...plain, ...rest, type: [plain.type, 'null'] };
}

/** A later version may add fields. */
export function leaveOpen(schema: Json): void {
  if (schema.additionalProperties === false) delete schema.additionalProperties;
}
