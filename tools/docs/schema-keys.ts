// Reads from a zod schema what a user may write: the keys, and the type, limits, default and description of each.

import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import type { ZodType } from 'zod';
import { formatDuration } from '../../node/base/duration.ts';
import * as option from '../../node/plan/option-schemas.ts';
import { spreadSchema } from '../../node/scenario/schema.ts';

/** The value formats that many keys share. The reference explains each of them once, under its name. */
export const VALUE_TYPES: ReadonlyMap<ZodType, string> = new Map<ZodType, string>([
  [option.durationSchema, 'duration'],
  [option.thinkSchema, 'duration or distribution'],
  [option.percentageSchema, 'percentage'],
  [option.bitrateSchema, 'bit rate'],
  [option.sizeSchema, 'size'],
  [option.statusesSchema, 'statuses'],
  [option.jsonPathSchema, 'JSON path'],
  [option.regexSchema, 'regular expression'],
  [option.jsonSchema, 'JSON'],
  [spreadSchema, 'session duration'],
]);

export interface Key {
  /** The standard name, if the schema declares an older one. */
  readonly name: string;
  /** More than one if several members of a union have the key. */
  readonly schemas: readonly ZodType[];
  /** Those of all its schemas, the fullest first. Empty if the key has none. */
  readonly description: string;
  readonly isRequired: boolean;
}

interface Definition {
  readonly type: string;
  readonly shape?: Readonly<Record<string, ZodType>>;
  readonly innerType?: ZodType;
  readonly in?: ZodType;
  readonly out?: ZodType;
  readonly element?: ZodType;
  readonly valueType?: ZodType;
  readonly options?: readonly ZodType[];
  readonly getter?: () => ZodType;
  readonly items?: readonly ZodType[];
  readonly defaultValue?: unknown;
}

const definitionOf = (schema: ZodType): Definition => schema.def as unknown as Definition;
const unique = <T>(items: readonly T[]): T[] => [...new Set(items)];

/** Returns the entry of VALUE_TYPES from which a schema was derived with `describe`, `refine` or a limit. */
function valueTypeOf(schema: ZodType | undefined): ZodType | undefined {
  return schema === undefined || VALUE_TYPES.has(schema) ? schema : valueTypeOf(schema._zod.parent as ZodType | undefined);
}

/** Returns the schema and those that it wraps, such as with a default or a transform, from the outside in. */
export function layersOf(schema: ZodType): ZodType[] {
  const definition = definitionOf(schema);
  // The input side of z.preprocess is a function, so its output side describes the value.
  const pipeSide = definition.in?.def.type === 'transform' ? definition.out : definition.in;
  const inner = definition.innerType ?? pipeSide ?? definition.getter?.();
  return inner === undefined ? [schema] : [schema, ...layersOf(inner)];
}

/** Returns the forms that a value may take, with wrappers removed and unions flattened. A value type is one form. */
function formsOf(schema: ZodType): ZodType[] {
  const layers = layersOf(schema);
  const valueType = layers.map(valueTypeOf).find((found) => found !== undefined);
  if (valueType !== undefined) return [valueType];
  const core = layers.at(-1)!;
  return definitionOf(core).options?.flatMap(formsOf) ?? [core];
}

/** The description of a value type says nothing about the key, so it does not count. */
function descriptionOf(schema: ZodType): string {
  const layer = layersOf(schema).find(({ description }) => description !== undefined);
  return layer?.description === valueTypeOf(layer)?.description ? '' : (layer?.description ?? '');
}

/** Returns the objects among the forms of a value, including those in its lists and maps. */
export function shapesOf(schema: ZodType): Readonly<Record<string, ZodType>>[] {
  return formsOf(schema).flatMap((form) => {
    if (VALUE_TYPES.has(form)) return [];
    const { shape, element, valueType } = definitionOf(form);
    const item = element ?? valueType;
    if (item !== undefined) return shapesOf(item);
    return shape === undefined ? [] : [shape];
  });
}

/** Returns the keys that may appear directly below a value. */
export function keysOf(schemas: readonly ZodType[]): Key[] {
  const shapes = schemas.flatMap(shapesOf);
  return unique(shapes.flatMap(Object.keys)).map((key) => {
    const fields = unique(shapes.flatMap((shape) => shape[key] ?? []));
    return {
      name: key,
      schemas: fields,
      description: unique(fields.map(descriptionOf))
        .sort((a, b) => b.length - a.length)
        .join(' ')
        .trim(),
      isRequired: shapes.every((shape) => shape[key]?.safeParse(undefined).success === false),
    };
  });
}

const formatLimit = (limit: number): string => limit.toLocaleString('en-US');

function numberType(schema: ZodType): string {
  const { type, minimum, exclusiveMinimum, maximum } = schema.toJSONSchema({ io: 'input' });
  const isLimit = (limit: unknown): limit is number => typeof limit === 'number' && Math.abs(limit) < Number.MAX_SAFE_INTEGER;
  if (isLimit(minimum) && isLimit(maximum)) return `${type} from ${formatLimit(minimum)} to ${formatLimit(maximum)}`;
  const parts = [String(type)];
  if (isLimit(minimum)) parts.push(`from ${formatLimit(minimum)}`);
  if (isLimit(exclusiveMinimum)) parts.push(`above ${formatLimit(exclusiveMinimum)}`);
  if (isLimit(maximum)) parts.push(`up to ${formatLimit(maximum)}`);
  return parts.join(' ');
}

function listType(schema: ZodType, element: ZodType): string {
  const limit = schema.def.checks?.map(({ _zod }) => _zod.def).find((check) => 'maximum' in check);
  return `list${itemType(element)}${limit === undefined ? '' : ` (up to ${formatLimit(Number(limit.maximum))})`}`;
}

/** Only simple items are named. The others have a table of their own, or the description explains them. */
function itemType(item: ZodType): string {
  const type = typeOf([item]);
  if (type.startsWith('`')) return ` of ${type}`;
  return ['string', 'scalar', 'duration'].includes(type) ? ` of ${type}s` : '';
}

function namesOfForm(form: ZodType): string[] {
  const name = VALUE_TYPES.get(form);
  if (name !== undefined) return [name];
  const { type, element, valueType, items = [] } = definitionOf(form);
  if (element !== undefined) return [listType(form, element)];
  if (valueType !== undefined) return [shapesOf(valueType).length > 0 ? 'map by name' : `map${itemType(valueType)}`];
  if (type === 'enum' || type === 'literal') return [...(form._zod.values ?? [])].map((value) => `\`${String(value)}\``);
  if (type === 'number') return [numberType(form)];
  if (type === 'string' && form.safeParse('50%').success && !form.safeParse('text').success) return ['percentage'];
  if (type === 'tuple') return [`list of ${items.length}`];
  if (type === 'object') return ['map'];
  // Next to other forms, an unknown one exists only so that a later check can reject the value with a better error.
  return type === 'unknown' ? [] : [type];
}

/** Returns the type in words, such as "integer from 1 to 16 or `all`". */
export function typeOf(schemas: readonly ZodType[]): string {
  const names = unique(schemas.flatMap(formsOf).flatMap(namesOfForm));
  if (['string', 'number', 'boolean'].every((name) => names.includes(name)))
    return ['scalar', ...names.filter((name) => !['string', 'number', 'boolean'].includes(name))].join(' or ');
  return names.length > 1 ? `${names.slice(0, -1).join(', ')} or ${names.at(-1)}` : (names[0] ?? 'any');
}

/** Returns a value as YAML on one line. */
export const inlineYaml = (value: unknown): string => stringify(value, { collectionStyle: 'flow', lineWidth: 0, singleQuote: true }).trim();

/** Returns the inputs from which a parsed value may have come. */
function inputsFor(value: unknown): unknown[] {
  if (typeof value === 'number') return [value, formatDuration(value), `${value * 100}%`, `${value}B`, `${value / 1000}kbit`];
  if (Array.isArray(value) && value.every(Array.isArray)) return [value, value.map(([from, to]) => (from === to ? from : `${from}-${to}`))];
  return [JSON.parse(JSON.stringify(value, (_key, inner) => (inner?.distribution === 'fixed' ? formatDuration(inner.ms) : inner)))];
}

/** Returns the default as a user would write it, or null if it is absent or empty. Throws if no known input produces it. */
export function defaultOf({ name, schemas }: Key): string | null {
  const schema = schemas.find((each) => each.safeParse(undefined).data !== undefined) ?? schemas[0]!;
  const value = layersOf(schema)
    .map((layer) => definitionOf(layer).defaultValue)
    .find((found) => found !== undefined);
  if (value === undefined || ['""', '[]', '{}', 'null'].includes(JSON.stringify(value))) return null;
  const parsed = schema.parse(undefined);
  const input = inputsFor(value).find((candidate) => isDeepStrictEqual(schema.safeParse(candidate).data, parsed));
  if (input === undefined) throw new Error(`the default of ${name} cannot be shown as input: declare it with prefault()`);
  return inlineYaml(input);
}
