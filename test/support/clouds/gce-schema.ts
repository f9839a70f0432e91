// Validates JSON against Google's schema of the Compute API (gce-schema.json, extracted from compute.proto): routes,
// query parameters, fields, types and enum values. Both the client's requests and the mock's responses are validated,
// so that they cannot agree on something that the API does not define. Values follow the proto3 JSON mapping, in which
// 64-bit integers are strings. The schema does not mark required fields, so the mock checks those itself.

import { readFileSync } from 'node:fs';

export interface Method {
  readonly name: string;
  readonly verb: string;
  readonly query: Readonly<Record<string, string>>;
  /** Message type of the body, or null if there is none. */
  readonly body: string | null;
  readonly response: string;
}

interface Schema {
  readonly methods: Readonly<Record<string, Omit<Method, 'name'> & { readonly path: string }>>;
  readonly messages: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly enums: Readonly<Record<string, readonly string[]>>;
}

const schema = JSON.parse(readFileSync(new URL('./gce-schema.json', import.meta.url), 'utf8')) as Schema;

export interface Route {
  readonly method: Method;
  readonly parameters: Readonly<Record<string, string>>;
}

/**
 * Returns the API method for a request, or null if there is none. The most literal path wins, so `images/family/F` is
 * not an image named `family`.
 */
export function routeOf(verb: string, path: string): Route | null {
  const parts = path.split('/');
  let found: (Route & { literal: number }) | null = null;
  for (const [name, { path: template, ...method }] of Object.entries(schema.methods)) {
    const templateParts = template.split('/');
    if (method.verb !== verb || templateParts.length !== parts.length) continue;
    const parameters: Record<string, string> = {};
    const matches = templateParts.every((each, index) => {
      const part = decodeURIComponent(parts[index] ?? '');
      const parameter = /^\{(\w+)\}$/.exec(each)?.[1];
      if (parameter !== undefined) parameters[parameter] = part;
      return parameter === undefined ? each === part : part !== '';
    });
    const literal = templateParts.length - Object.keys(parameters).length;
    if (matches && literal > (found?.literal ?? -1)) found = { method: { name, ...method }, parameters, literal };
  }
  return found;
}

/** Returns the schema violations in the query parameters. */
export function queryViolations({ name, query }: Method, searchParams: URLSearchParams): string[] {
  return [...searchParams].flatMap(([key, value]) => {
    const type = query[key];
    if (type === undefined) return [`${name} has no parameter '${key}'`];
    return violations(
      type,
      type === 'bool' ? value === 'true' : /int/.test(type) && !/64/.test(type) ? Number(value) : value,
      `${name}?${key}`,
    );
  });
}

/** Returns the schema violations in a value of the given message type. */
export const messageViolations = (message: string, value: unknown): string[] => violations(message, value, message);

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null && !Array.isArray(value);
const isInteger = (value: unknown, bits: 32 | 64, isSigned: boolean): boolean => {
  if (bits === 64) return typeof value === 'string' && (isSigned ? /^-?\d{1,19}$/ : /^\d{1,20}$/).test(value);
  return Number.isInteger(value) && (value as number) <= 2 ** 32 && (value as number) >= (isSigned ? -(2 ** 31) : 0);
};

const scalars: Readonly<Record<string, (value: unknown) => boolean>> = {
  any: () => true,
  string: (value) => typeof value === 'string',
  bool: (value) => typeof value === 'boolean',
  double: (value) => typeof value === 'number',
  float: (value) => typeof value === 'number',
  int32: (value) => isInteger(value, 32, true),
  uint32: (value) => isInteger(value, 32, false),
  int64: (value) => isInteger(value, 64, true),
  uint64: (value) => isInteger(value, 64, false),
};

function violations(type: string, value: unknown, path: string): string[] {
  const valueText = JSON.stringify(value)?.slice(0, 80);
  if (type.endsWith('[]')) {
    if (!Array.isArray(value)) return [`${path} must be an array, not ${valueText}`];
    return value.flatMap((each, index) => violations(type.slice(0, -2), each, `${path}[${index}]`));
  }
  if (type.startsWith('map ')) {
    if (!isObject(value)) return [`${path} must be a map, not ${valueText}`];
    return Object.entries(value).flatMap(([key, each]) => violations(type.slice(4), each, `${path}.${key}`));
  }
  if (type.startsWith('enum ')) {
    const enumValues = schema.enums[type.slice(5)];
    if (enumValues === undefined) throw new Error(`the schema has no ${type}`);
    return enumValues.includes(value as string) ? [] : [`${path} must be one of ${enumValues.join(', ')}, not ${valueText}`];
  }
  const scalar = scalars[type];
  if (scalar !== undefined) return scalar(value) ? [] : [`${path} must be ${type}, not ${valueText}`];
  const message = schema.messages[type];
  if (message === undefined) throw new Error(`the schema has no message ${type}`);
  if (!isObject(value)) return [`${path} must be ${type}, not ${valueText}`];
  return Object.entries(value).flatMap(([key, each]) => {
    const field = Object.hasOwn(message, key) ? message[key] : undefined;
    return field === undefined ? [`${path} has no field '${key}'`] : violations(field, each, `${path}.${key}`);
  });
}
