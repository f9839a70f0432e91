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
  const isAtStart = compileSearch(startsWith, (text, part) => text.startsWith(part));
  const isContained = compileSearch(contains, (text, part) => text.includes(part));
  return (message, values, captured) => {
    if (isAtStart?.(message.text, values, captured) === false || isContained?.(message.text, values, captured) === false) return false;
    const found = path === null ? message.text : getAtJsonPath(message.json(), path);
    if (found === undefined) return false;
    return (matchesEquals?.(found, values, captured) ?? true) && !matchesNot?.(found, values, captured);
  };
}

type Scalar = string | number | boolean;
type Comparison = (found: unknown, values: TemplateValues, captured: TemplateValues) => boolean;

function compileSearch(source: string | undefined, finds: (text: string, part: string) => boolean): Comparison | null {
  if (source === undefined) return null;
  const template = compileTemplate(source);
  return (text, values, captured) => {
    const part = template.constant ?? template.render(values, captured);
    return part !== undefined && finds(text as string, part);
  };
}

function compileComparison(expected: Scalar): Comparison {
  if (typeof expected !== 'string') return (found) => found === expected;
  const template = compileTemplate(expected);
  return (found, values, captured) => jsonText(found) === (template.constant ?? template.render(values, captured));
}
