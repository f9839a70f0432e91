// Generates the JSON Schema for editors (yaml-language-server) from the same zod schemas that validate scenarios. The
// options of each endpoint type apply under `behavior:` when that type is selected. ${vars.X} is also allowed wherever
// a value other than plain text is expected.

import * as z from 'zod';
import type { FaultRegistry, FaultType } from '../faults/fault.ts';
import type { EndpointKind } from './endpoint-kind.ts';
import { mapEntries } from './request-tree.ts';
import { faultsSchemaOf, scenarioSchema } from './schema.ts';
import { isMapping } from './validate/schema.ts';

type Json = { [key: string]: unknown };

const isJson = (value: unknown): value is Json => isMapping(value);

/** Returns a copy in which every object has been rewritten, the innermost first. */
function rewriteObjects(value: unknown, rewrite: (copy: Json) => Json): unknown {
  if (Array.isArray(value)) return value.map((item) => rewriteObjects(item, rewrite));
  return isJson(value) ? rewrite(mapEntries(value, (inner) => rewriteObjects(inner, rewrite))) : value;
}

export const faultDescription = ({ summary, details = '' }: FaultType): string =>
  `${summary.charAt(0).toUpperCase()}${summary.slice(1)}. ${details}`.trimEnd();

/** Draft 2020-12. The output is deterministic, because a test compares it with the committed file. */
export function editorSchema(kinds: readonly EndpointKind[], faultTypes: FaultRegistry): Json {
  const typeFields = [...faultTypes.values()].map((fault) => [fault.type, fault.options.optional().describe(faultDescription(fault))]);
  const jsonSchema = generate(scenarioSchema.extend({ faults: faultsSchemaOf(Object.fromEntries(typeFields)) }), 'scenario');
  const definitions = { ...(jsonSchema.$defs as Json) };
  const groups = objectAt(jsonSchema, 'properties', 'groups', 'additionalProperties');
  const byType = [...kinds].sort((a, b) => (a.type < b.type ? -1 : 1));
  groups.allOf = byType.map(({ type, options }) => {
    const { $schema: _dialect, $defs, ...behavior } = generate(options, type);
    Object.assign(definitions, $defs);
    if (type === 'http') useStepsInHooks(jsonSchema, definitions, objectAt(behavior, 'properties', 'requests'));
    // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema, not a promise.
    return { if: { properties: { type: { const: type } } }, then: { properties: { behavior } } };
  });
  groups.required = (groups.required as string[]).filter((key) => key !== 'load');
  groups.if = { properties: { type: { enum: byType.flatMap(({ type, ownTest }) => (ownTest ? [type] : [])) } } };
  groups.else = { required: ['load'] };
  const properties = groups.properties as Json;
  properties.type = { ...(properties.type as Json), examples: byType.map(({ type }) => type) };
  return { ...jsonSchema, title: 'quilt-swarm scenario', $defs: definitions };
}

/** The lists of `setup` and `teardown` hold the steps of an `http` journey, which the scenario's own schema leaves open. */
function useStepsInHooks(jsonSchema: Json, definitions: Json, steps: Json): void {
  const resolved = (schema: Json): Json =>
    typeof schema.$ref === 'string' ? objectAt(definitions, schema.$ref.replace('#/$defs/', '')) : schema;
  const [list] = resolved(objectAt(jsonSchema, 'properties', 'setup')).anyOf as [Json];
  // Both sections and both of their forms share this definition.
  Object.assign(resolved(list), steps);
}

/** Returns the contents of scenarios/scenario.schema.json. */
export const editorSchemaText = (kinds: readonly EndpointKind[], faultTypes: FaultRegistry): string =>
  `${JSON.stringify(editorSchema(kinds, faultTypes), null, 2)}\n`;

/** Reused schemas go under $defs, with names that are unique to this schema. */
function generate(schema: z.ZodType, name: string): Json {
  const jsonSchema = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any', reused: 'ref' });
  const withVariables = rewriteObjects(inlineSingleUses(jsonSchema), allowVariables);
  const text = JSON.stringify(withVariables).replaceAll(/(?<=["/])__schema(\d+)(?=")/g, `${name}$1`);
  return JSON.parse(text) as Json;
}

/** Inlines the definitions that have one reference. `describe` copies a schema, so zod takes the parts of both for reused. */
function inlineSingleUses({ $defs = {}, ...root }: Json): Json {
  const definitions = $defs as Record<string, Json>;
  const references = Map.groupBy(JSON.stringify([root, definitions]).match(/(?<="#\/\$defs\/)\w+/g) ?? [], (name) => name);
  const usesOf = (name: string): number => references.get(name)?.length ?? 0;
  const inline = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(inline);
    if (!isJson(value)) return value;
    const { $ref, ...siblings } = value;
    const name = String($ref).replace('#/$defs/', '');
    if (usesOf(name) === 1) return inline({ ...definitions[name], ...siblings });
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, inline(inner)]));
  };
  const shared = Object.entries(definitions).filter(([name]) => usesOf(name) > 1);
  return inline({ ...root, $defs: Object.fromEntries(shared) }) as Json;
}

const NON_STRING_TYPES: ReadonlySet<unknown> = new Set(['number', 'integer', 'boolean']);
const VARIABLE = { type: 'string', pattern: '\\$\\{' };

function allowVariables(copy: Json): Json {
  const isPatterned = copy.type === 'string' && copy.pattern !== undefined;
  if (!NON_STRING_TYPES.has(copy.type) && !isPatterned) return copy;
  const { description, default: initial, ...strict } = copy;
  return { description, default: initial, anyOf: [strict, VARIABLE] };
}

function objectAt(json: Json, ...path: readonly string[]): Json {
  let inner: unknown = json;
  for (const step of path) inner = isJson(inner) ? inner[step] : undefined;
  if (!isJson(inner)) throw new Error(`the generated schema has no ${path.join('.')}`);
  return inner;
}
