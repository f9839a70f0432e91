// Conditions for the control-flow steps of a journey. A condition renders a template with the endpoint's values and
// compares the result. A variable without a value is not an error, because its existence may be what the condition
// tests.

import * as z from 'zod';
import { jsonText } from '../../base/json-path.ts';
import { compileComparison, TEXT_RULES } from '../../plan/comparison.ts';
import { COMPARISON_OPERATORS, comparisonFields, hasComparison } from '../../plan/comparison-schema.ts';
import { compileTemplate, type TemplateValues } from '../../plan/template.ts';

export const conditionSchema = z.union([
  z.string().min(1).describe('True if the text has a value other than empty, false, 0 or null, for example ${captured.next}.'),
  z
    .strictObject({
      value: z.string().min(1).describe('The value to compare, for example ${captured.state}.'),
      ...comparisonFields,
    })
    .refine(hasComparison, {
      message: `a condition needs at least one of: ${COMPARISON_OPERATORS.join(', ')}`,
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
  const { value, ...operands } = options;
  const template = compileTemplate(value);
  const { holds } = compileComparison(operands, TEXT_RULES);
  const phrases = Object.entries(operands).map(([operator, operand]) => `${operator} ${jsonText(operand)}`);
  return {
    description: `${value} ${phrases.join(' and ')}`,
    holds(values, captured) {
      const actual = template.render(values, captured);
      return actual === undefined ? operands.exists === false : holds(actual, values, captured);
    },
  };
}
