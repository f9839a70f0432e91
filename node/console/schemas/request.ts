// The registry of request body schemas. Unlike responses, requests are published as strict: the server rejects unknown fields.

import * as z from 'zod';
import { reserveSchemaId } from '../../results/schemas/builders.ts';

export const requestSchemas = z.registry<{ id: string }>();

/** Registers the schema of a request body under its name in the OpenAPI document. */
export function namedRequest<S extends z.ZodType>(id: string, description: string, schema: S, ...examples: z.input<S>[]): S {
  const described = schema.meta({ description, examples }) as S;
  requestSchemas.add(described, reserveSchemaId(id));
  return described;
}
