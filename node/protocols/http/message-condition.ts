// Compiles conditions on the messages of a socket and on the events of a stream.

import { getAtJsonPath, type JsonPath, parseJsonPath } from '../../base/json-path.ts';
import { type ComparisonRules, compileComparison, TEXT_RULES } from '../../plan/comparison.ts';
import type { MessageCondition } from '../../plan/stream-schema.ts';
import type { TemplateValues } from '../../plan/template.ts';
import type { CheckedResponse } from './checks.ts';

export type MessageMatcher = (message: Pick<CheckedResponse, 'text' | 'json'>, values: TemplateValues, captured: TemplateValues) => boolean;

/** A string also matches a number with that text, because a placeholder such as `${message.id}` is always a string. */
const FIELD_RULES: ComparisonRules<TemplateValues> = { ...TEXT_RULES, isTyped: (operand) => typeof operand !== 'string' };

/** `contains` and `startsWith` test the whole message, before it is parsed. The other operators test the value at `json`, if given. */
export function compileCondition({ json, contains, startsWith, ...operands }: MessageCondition): MessageMatcher {
  const path = json === undefined ? null : (parseJsonPath(json) as JsonPath);
  const matchesText = (contains ?? startsWith) === undefined ? null : compileComparison({ contains, startsWith }, TEXT_RULES).holds;
  const matchesValue = compileComparison(operands, path === null ? TEXT_RULES : FIELD_RULES).holds;
  return (message, values, captured) => {
    if (matchesText?.(message.text, values, captured) === false) return false;
    const found = path === null ? message.text : getAtJsonPath(message.json(), path);
    return found === undefined ? operands.exists === false : matchesValue(found, values, captured);
  };
}
