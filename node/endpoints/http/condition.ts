// Conditions for the control-flow steps of a journey. A condition renders a template with the endpoint's values and
// compares the result. A variable without a value is not an error, because its existence may be what the condition
// tests.

import { z } from 'zod';
import { regexSchema } from '../../plan/option-schemas.ts';
import { compileTemplate, type TemplateValues } from '../../plan/template.ts';

const COMPARISONS = ['equals', 'contains', 'matches', 'above', 'below', 'exists'] as const;

export const conditionSchema = z.union([
  z.string().min(1).describe('True if the text has a value other than empty, false, 0 or null, for example ${captured.next}.'),
  z
    .strictObject({
      value: z.string().min(1).describe('The value to compare, for example ${captured.state}.'),
      equals: z.union([z.string(), z.number(), z.boolean()]).optional().describe('True if the value equals this one.'),
      contains: z.string().optional().describe('True if the value contains this string.'),
      matches: regexSchema.optional().describe('True if the value matches this pattern.'),
      above: z.number().optional().describe('True if the value is a number above this one.'),
      below: z.number().optional().describe('True if the value is a number below this one.'),
      exists: z.boolean().optional().describe('Whether all variables in `value` are defined.'),
    })
    .refine((condition) => COMPARISONS.some((name) => condition[name] !== undefined), {
      message: `a condition needs at least one of: ${COMPARISONS.join(', ')}`,
    }),
]);

export type ConditionOptions = z.output<typeof conditionSchema>;

export interface JourneyCondition {
  readonly description: string;
  readonly holds: (values: TemplateValues, captured: TemplateValues) => boolean;
}

const FALSY_VALUES: ReadonlySet<string> = new Set(['', 'false', '0', 'null']);

export function compileCondition(options: ConditionOptions): JourneyCondition {
  if (typeof options === 'string') {
    const template = compileTemplate(options);
    return { description: options, holds: (values, captured) => !FALSY_VALUES.has(template.render(values, captured) ?? '') };
  }
  const { value, equals, contains, matches, above, below, exists } = options;
  const template = compileTemplate(value);
  const equalsTemplate = compileTemplate(String(equals ?? contains ?? ''));
  const containsTemplate = contains === undefined ? equalsTemplate : compileTemplate(contains);
  const pattern = matches === undefined ? null : new RegExp(matches);
  const holds = (values: TemplateValues, captured: TemplateValues): boolean => {
    const actual = template.render(values, captured);
    if (exists !== undefined && exists !== (actual !== undefined)) return false;
    if (actual === undefined) return exists === false;
    if (equals !== undefined && actual !== equalsTemplate.render(values, captured)) return false;
    if (contains !== undefined && !actual.includes(containsTemplate.render(values, captured) ?? '\u0000')) return false;
    if (pattern !== null && !pattern.test(actual)) return false;
    const number = actual.trim() === '' ? Number.NaN : Number(actual);
    return (above === undefined || number > above) && (below === undefined || number < below);
  };
  const { value: _value, ...comparisons } = options;
  return {
    description: `${value} ${Object.entries(comparisons)
      .map((pair) => pair.join(' '))
      .join(' and ')}`,
    holds,
  };
}
