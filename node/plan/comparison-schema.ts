// The operators of the condition language. Checks, `if` and message conditions add the keys that select the value.

import * as z from 'zod';
import { jsonSchema, regexSchema } from './option-schemas.ts';

export const comparisonFields = {
  equals: jsonSchema
    .optional()
    .describe(
      "The value equals this one. A check respects JSON types, so there `'5'` does not equal 5. A single placeholder is compared as text.",
    ),
  not: jsonSchema.optional().describe('The value exists and does not equal this one.'),
  contains: z.string().optional().describe('The value contains this string. A message condition searches the whole message.'),
  startsWith: z.string().optional().describe('The value starts with this string. A message condition tests the whole message.'),
  matches: regexSchema.optional().describe('The value matches this pattern.'),
  above: z.number().optional().describe('The value is a number above this one.'),
  below: z.number().optional().describe('The value is a number below this one.'),
  exists: z.boolean().optional().describe('The value is present or, with `false`, absent.'),
};

export type ComparisonOptions = z.output<z.ZodObject<typeof comparisonFields>>;

export const COMPARISON_OPERATORS = Object.keys(comparisonFields) as readonly (keyof ComparisonOptions)[];

export const hasComparison = (options: ComparisonOptions): boolean => COMPARISON_OPERATORS.some((name) => options[name] !== undefined);
