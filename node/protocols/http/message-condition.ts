// Compiles conditions on the messages of a socket and on the events of a stream.

import { getAtJsonPath, type JsonPath, jsonText, parseJsonPath } from '../../base/json-path.ts';
import type { MessageCondition } from '../../plan/stream-schema.ts';
import { compileTemplate, type TemplateValues } from '../../plan/template.ts';
import type { CheckedResponse } from './checks.ts';

export type MessageMatcher = (message: Pick<CheckedResponse, 'text' | 'json'>, values: TemplateValues, captured: TemplateValues) => boolean;

/** All given fields must match. `json` alone tests whether the path exists. */
export function compileCondition({ json, equals, not, contains, startsWith }: MessageCondition): MessageMatcher {
  const path = json === undefined ? null : (parseJsonPath(json) as JsonPath);
  // Without a path, the whole message is compared as text.
  const compile = (expected: Scalar): Comparison => compileComparison(path === null ? String(expected) : expected);
  const matchesEquals = equals === undefined ? null : compile(equals);
  const matchesNot = not === undefined ? null : compile(not);
  return (message, values, captured) => {
    if (startsWith !== undefined && !message.text.startsWith(startsWith)) return false;
    if (contains !== undefined && !message.text.includes(contains)) return false;
    const found = path === null ? message.text : getAtJsonPath(message.json(), path);
    if (found === undefined) return false;
    return (matchesEquals?.(found, values, captured) ?? true) && !matchesNot?.(found, values, captured);
  };
}

type Scalar = string | number | boolean;
type Comparison = (found: unknown, values: TemplateValues, captured: TemplateValues) => boolean;

function compileComparison(expected: Scalar): Comparison {
  if (typeof expected !== 'string') return (found) => found === expected;
  const template = compileTemplate(expected);
  return (found, values, captured) => jsonText(found) === (template.constant ?? template.render(values, captured));
}
