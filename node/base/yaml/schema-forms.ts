// Finds out which keys a schema declares, through zod's public classes.

import type { ZodType } from 'zod';
import * as z from 'zod';

/** Returns the schemas that may apply to a value, looking through wrappers and all members of a union. */
export function formsOf(schema: z.core.$ZodType): ZodType[] {
  if (schema instanceof z.ZodUnion) return schema.options.flatMap(formsOf);
  // The input side of z.preprocess is a function, so its output side describes the keys.
  if (schema instanceof z.ZodPipe) return formsOf(schema.in instanceof z.ZodTransform ? schema.out : schema.in);
  const isWrapper = 'unwrap' in schema && !(schema instanceof z.ZodArray);
  return isWrapper ? formsOf((schema as z.ZodOptional).unwrap()) : [schema as ZodType];
}

/** Returns the forms of the value under a key or an index. */
export function formsAt(forms: readonly ZodType[], step: PropertyKey): ZodType[] {
  const schemas = forms.flatMap((form): z.core.$ZodType | [] => {
    if (form instanceof z.ZodObject) return Object.hasOwn(form.shape, step) ? form.shape[String(step)] : [];
    if (typeof step !== 'number') return form instanceof z.ZodRecord ? form.valueType : [];
    if (form instanceof z.ZodTuple) return form.def.items[step] ?? [];
    return form instanceof z.ZodArray ? form.element : [];
  });
  return [...new Set(schemas.flatMap(formsOf))];
}

export const declaredKeysOf = (forms: readonly ZodType[]): string[] => [
  ...new Set(forms.flatMap((form) => (form instanceof z.ZodObject ? Object.keys(form.shape) : []))),
];
