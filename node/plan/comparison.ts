// Compiles the operators of the condition language (comparison-schema.ts) for checks, `if` and message conditions.

import { tryOr } from '../base/errors.ts';
import { jsonText } from '../base/json-path.ts';
import type { ComparisonOptions } from './comparison-schema.ts';
import { compileJsonTemplate, compileTemplate, type Template, type TemplateValues } from './template.ts';

/** An absent value is undefined. `scope` and `local` hold the values of the operands' placeholders. */
type ValueTest<Scope> = (value: unknown, scope: Scope, local?: TemplateValues) => boolean;

export interface ComparisonRules<Scope> {
  /** Whether `equals` and `not` also compare the JSON type with this operand, and not only the text. */
  readonly isTyped: (operand: unknown) => boolean;
  readonly render: (template: Template, scope: Scope, local?: TemplateValues) => string | undefined;
}

export interface CompiledComparison<Scope> {
  /** Part of the default name of a check, by which thresholds select it. */
  readonly description: string;
  readonly holds: ValueTest<Scope>;
}

export const TEXT_RULES: ComparisonRules<TemplateValues> = {
  isTyped: () => false,
  render: (template, values, local) => template.render(values, local),
};

/** All given operators must hold. Without any, the value must exist. */
export function compileComparison<Scope>(options: ComparisonOptions, rules: ComparisonRules<Scope>): CompiledComparison<Scope> {
  const { equals, not, contains, startsWith, matches, above, below, exists } = options;
  const parts: CompiledComparison<Scope>[] = [];
  const add = (description: string, holds: ValueTest<Scope>): void => void parts.push({ description, holds });
  if (equals !== undefined) add(`equals ${compileJsonTemplate(equals).source}`, equalityTest(equals, rules));
  if (not !== undefined) add(`is not ${compileJsonTemplate(not).source}`, inequalityTest(not, rules));
  if (contains !== undefined) add(`contains ${contains}`, textTest(compileTemplate(contains), hasPart, rules));
  if (startsWith !== undefined) add(`starts with ${startsWith}`, textTest(compileTemplate(startsWith), hasPrefix, rules));
  if (matches !== undefined) add(`matches ${matches}`, patternTest(compileTemplate(matches), rules));
  if (above !== undefined) add(`is above ${above}`, (value) => numberOf(value) > above);
  if (below !== undefined) add(`is below ${below}`, (value) => numberOf(value) < below);
  if (exists === false) add('is absent', (value) => value === undefined);
  else if (exists === true || parts.length === 0) add('exists', (value) => value !== undefined);
  return parts.reduce((first, second) => ({
    description: `${first.description} and ${second.description}`,
    holds: (value, scope, local) => first.holds(value, scope, local) && second.holds(value, scope, local),
  }));
}

const hasPart = (text: string, part: string): boolean => text.includes(part);
const hasPrefix = (text: string, prefix: string): boolean => text.startsWith(prefix);

function equalityTest<Scope>(operand: unknown, { isTyped, render }: ComparisonRules<Scope>): ValueTest<Scope> {
  if (!isTyped(operand)) {
    const text = typeof operand === 'string' ? compileTemplate(operand) : compileJsonTemplate(operand);
    return (value, scope, local) => jsonText(value) === (text.constant ?? render(text, scope, local));
  }
  if (typeof operand === 'boolean' || Number.isSafeInteger(operand)) return (value) => value === operand;
  const json = compileJsonTemplate(operand);
  return (value, scope, local) => JSON.stringify(value) === (json.constant ?? render(json, scope, local));
}

function inequalityTest<Scope>(operand: unknown, rules: ComparisonRules<Scope>): ValueTest<Scope> {
  const isEqual = equalityTest(operand, rules);
  return (value, scope, local) => value !== undefined && !isEqual(value, scope, local);
}

/** The test fails if a placeholder of the operand has no value. */
function textTest<Scope>(
  operand: Template,
  accepts: (text: string, operand: string) => boolean,
  { render }: ComparisonRules<Scope>,
): ValueTest<Scope> {
  return (value, scope, local) => {
    if (value === undefined) return false;
    const rendered = operand.constant ?? render(operand, scope, local);
    return rendered !== undefined && accepts(jsonText(value), rendered);
  };
}

function patternTest<Scope>(operand: Template, rules: ComparisonRules<Scope>): ValueTest<Scope> {
  if (operand.constant === undefined) return textTest(operand, matchesRendered, rules);
  const pattern = new RegExp(operand.constant);
  return (value) => value !== undefined && pattern.test(jsonText(value));
}

/** A placeholder's value can make the pattern invalid, which then matches nothing. */
const matchesRendered = (text: string, pattern: string): boolean => tryOr(false, () => new RegExp(pattern).test(text));

/** Returns NaN unless the value is a number or the text of one. */
function numberOf(value: unknown): number {
  const text = value === undefined ? '' : jsonText(value);
  return text.trim() === '' ? Number.NaN : Number(text);
}
