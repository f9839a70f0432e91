// Helpers for the schemas of run results and of the console API. Each schema is the source of both a TypeScript type and
// the published JSON Schema. Objects are strict, so tests detect undocumented fields; the published JSON Schema allows
// additional fields in results, because a later version may add some.

import * as z from 'zod';
import { assert } from '../../base/assert.ts';

type DeepReadonly<T> = T extends readonly [string, string]
  ? Readonly<T>
  : T extends readonly (infer E)[]
    ? readonly DeepReadonly<E>[]
    : T extends object
      ? { readonly [K in keyof T]: DeepReadonly<T[K]> }
      : T;

/** The read-only type that a schema describes. */
export type Infer<S extends z.ZodType> = DeepReadonly<z.output<S>>;

/** Tests identity rather than assignability, so an extra optional field also counts as a difference. */
type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

type MatchProof<T, S extends z.ZodType> = IsSame<DeepReadonly<T>, Infer<S>> extends true ? [] : ['the schema differs from the type'];

/** The named schemas of responses, listed under `components/schemas` in the OpenAPI document. */
export const responseSchemas = z.registry<{ id: string }>();

const ids = new Set<string>();

/** Reserves a name in the OpenAPI document, and throws if it is taken. */
export function reserveSchemaId(id: string): { id: string } {
  assert(!ids.has(id), `two schemas of the API are named ${id}`);
  ids.add(id);
  return { id };
}

/** Registers a schema of a response, or of a part of one, under its name in the OpenAPI document. */
export function named<S extends z.ZodType>(id: string, description: string, schema: S, ...examples: Infer<S>[]): S {
  const described = schema.meta({ description, ...(examples.length === 0 ? {} : { examples }) }) as S;
  responseSchemas.add(described, reserveSchemaId(id));
  return described;
}

/** Like `named`, for a type that another layer declares. The call compiles only if the schema matches `T` exactly. */
export const schemaOf =
  <T>() =>
  <S extends z.ZodType>(id: string, description: string, schema: S, ..._proof: MatchProof<T, S>): S =>
    named(id, description, schema);

export const text = (description: string) => z.string().describe(description);
export const flag = (description: string) => z.boolean().describe(description);
export const numeric = (description: string) => z.number().describe(description);
/** A non-negative integer. */
export const count = (description: string) => z.int().min(0).describe(description);
export const ms = (description: string) => z.number().describe(`${description} In milliseconds.`);
export const wallMs = (description: string) => z.number().describe(`${description} In milliseconds since 1970-01-01 UTC.`);
/** Makes a schema nullable and keeps its description. */
export const nullable = <S extends z.ZodType>(schema: S) => schema.nullable().describe(schema.description ?? '');
export const texts = (description: string) => z.array(z.string()).describe(description);
export const numbers = (description: string) => z.array(z.number()).describe(description);
export const labels = (description: string) => z.record(z.string(), z.string()).describe(description);
/** An array of objects with the given fields. */
export const rows = <Fields extends z.ZodRawShape>(description: string, fields: Fields) =>
  z.array(z.strictObject(fields)).describe(description);
