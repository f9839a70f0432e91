// Computes editor completions from the JSON Schema: the keys of the mapping at the cursor, or the values of a key. The
// position is inferred from indentation, which works for conventionally written YAML; the server does the real
// validation.

export interface CompletionSchema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly examples?: readonly unknown[];
  readonly properties?: Readonly<Record<string, CompletionSchema>>;
  readonly additionalProperties?: CompletionSchema | boolean;
  readonly items?: CompletionSchema | boolean;
  readonly anyOf?: readonly CompletionSchema[];
  readonly oneOf?: readonly CompletionSchema[];
  readonly allOf?: readonly CompletionSchema[];
  readonly then?: CompletionSchema;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, CompletionSchema>>;
}

export interface CompletionItem {
  readonly label: string;
  readonly info: string;
  readonly isKey: boolean;
}

const DEPTH_MAX = 12;

/** Yields the schema and all of its subschemas and references. */
function* subschemasOf(schema: CompletionSchema, root: CompletionSchema, depth = 0): Generator<CompletionSchema> {
  if (depth > DEPTH_MAX) return;
  yield schema;
  const name = /^#\/\$defs\/(.+)$/.exec(schema.$ref ?? '')?.[1];
  const referenced = name === undefined ? undefined : root.$defs?.[name];
  const inner = [...(schema.anyOf ?? []), ...(schema.oneOf ?? []), ...(schema.allOf ?? [])];
  for (const part of [referenced, schema.then, ...inner]) if (part !== undefined) yield* subschemasOf(part, root, depth + 1);
}

function childSchemas(schemas: readonly CompletionSchema[], key: string, root: CompletionSchema): CompletionSchema[] {
  return schemas.flatMap((schema) =>
    [...subschemasOf(schema, root)].flatMap((part) => {
      const found = key === '-' ? part.items : (part.properties?.[key] ?? part.additionalProperties);
      return typeof found === 'object' ? [found] : [];
    }),
  );
}

/** Returns the path of keys that encloses a line, outermost first, with `-` for a list item. */
export function pathAt(lines: readonly string[], lineIndex: number, indent: number): string[] {
  const path: string[] = [];
  let limit = indent;
  for (let index = lineIndex - 1; index >= 0 && limit > 0; index--) {
    const match = /^(\s*)((?:-\s+)*)(?:(["']?)([\w.${}*-]+)\3\s*:)?/.exec(lines[index] ?? '');
    if (match === null || /^\s*(#|$)/.test(lines[index] ?? '')) continue;
    const dashAt = match[1]?.length ?? 0;
    const keyAt = dashAt + (match[2]?.length ?? 0);
    if (match[4] !== undefined && keyAt < limit) {
      path.unshift(match[4]);
      limit = keyAt;
    }
    if (match[2] !== '' && dashAt < limit) {
      path.unshift('-');
      limit = dashAt;
    }
  }
  return path;
}

/** Returns the completions at the cursor. `from` is the column at which a completion starts to replace text. */
export function completionsAt(
  schema: CompletionSchema,
  text: string,
  lineIndex: number,
  column: number,
): { from: number; items: CompletionItem[] } {
  const lines = text.split('\n');
  const before = (lines[lineIndex] ?? '').slice(0, column);
  const value = /^(\s*(?:-\s+)*)(["']?)([\w.${}*-]+)\2\s*:\s+(\S*)$/.exec(before);
  const key = /^(\s*(?:-\s+)*)([\w-]*)$/.exec(before);
  const prefix = (value ?? key)?.[1];
  if (prefix === undefined) return { from: column, items: [] };
  const dash = prefix.indexOf('-');
  const path = dash < 0 ? pathAt(lines, lineIndex, prefix.length) : [...pathAt(lines, lineIndex, dash + 1), '-'];
  const cursorSchemas = path.reduce((schemas, step) => childSchemas(schemas, step, schema), [schema]);
  if (value !== null)
    return { from: column - (value[4] ?? '').length, items: valueCompletions(childSchemas(cursorSchemas, value[3] ?? '', schema), schema) };
  return { from: column - (key?.[2] ?? '').length, items: keyCompletions(cursorSchemas, schema) };
}

function keyCompletions(schemas: readonly CompletionSchema[], root: CompletionSchema): CompletionItem[] {
  const found = new Map<string, CompletionItem>();
  for (const schema of schemas)
    for (const part of subschemasOf(schema, root))
      for (const [label, property] of Object.entries(part.properties ?? {})) {
        // A key that several objects share has its description in the definition to which it refers.
        const info = [...subschemasOf(property, root)].find(({ description }) => description)?.description ?? '';
        if (!found.has(label) || info !== '') found.set(label, { label, info, isKey: true });
      }
  return [...found.values()];
}

function valueCompletions(schemas: readonly CompletionSchema[], root: CompletionSchema): CompletionItem[] {
  const all = schemas.flatMap((schema) =>
    [...subschemasOf(schema, root)].flatMap((part) => [
      ...(part.enum ?? []),
      ...(part.const === undefined ? [] : [part.const]),
      ...(part.examples ?? []),
      ...(part.type === 'boolean' ? [true, false] : []),
    ]),
  );
  const scalars = all.filter((value) => ['string', 'number', 'boolean'].includes(typeof value));
  return [...new Set(scalars.map(String))].map((label) => ({ label, info: '', isKey: false }));
}
