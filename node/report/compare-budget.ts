// The language of budgets: how much worse one run may be than another, in the words of thresholds with a change in place
// of the limit, `http_req_duration: p(95)<+10%`. A change in per cent is one of the first run's figure, except for
// shares, where it is points: from 1 % of failures `rate<+1%` goes to 2 %. This file parses and explains;
// compare-judge.ts evaluates.

import { isMap, parseDocument } from 'yaml';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { type Aggregation, type MetricSelector, parseExpression, parseSelector } from './threshold-syntax.ts';

export interface Budget extends MetricSelector {
  /** As the person wrote it: `http_req_duration{group:shop}` and `p(95)<+10%`. */
  readonly selectorText: string;
  readonly expressionText: string;
  readonly aggregation: Aggregation;
  /** Else it is the least. */
  readonly isMost: boolean;
  /** Added to the first run's figure, or, where it is a part of that, multiplied with it before. */
  readonly change: number;
  readonly isPercent: boolean;
}

const EXAMPLE = "'http_req_duration: p(95)<+10%'";
const problem = (message: string, hint: string): { ok: false; problems: readonly Problem[] } =>
  fail({ code: 'QUILT_BUDGET', message, hint });

/** Metric and tags, then the expression; thresholds are shown without the colon, and may be pasted so. */
const PARTS = /^\s*([A-Za-z_]\w*\s*(?:\{.*\})?)\s*(?::|\s)\s*(.*?)\s*$/s;

function budgetOf(selectorText: string, expressionText: string): Result<Budget> {
  const selector = parseSelector(selectorText);
  if (!selector.ok) return selector;
  // The language of thresholds knows no sign for more.
  const expression = parseExpression(expressionText.replace(/([<>=])\s*\+/, '$1'));
  if (!expression.ok) return problem(`'${expressionText}' is no budget`, `write ${EXAMPLE}: the change that is allowed`);
  const { aggregation, operator, limit, unit } = expression.value;
  if (operator === '==' || operator === '!=') return problem(`'${expressionText}': a budget is a most or a least`, `write ${EXAMPLE}`);
  const isMost = operator.startsWith('<');
  if (!isMost && limit > 0)
    return problem(`'${expressionText}' would ask for more than before`, "write '>-10%' for what may be at most 10 % less");
  return ok({ ...selector.value, selectorText, expressionText, aggregation, isMost, change: limit, isPercent: unit === 'percent' });
}

/** `metric{tag:value}: aggregation<+change`. */
export function parseBudget(text: string): Result<Budget> {
  const [, selector, expression] = PARTS.exec(text) ?? [];
  if (selector === undefined || expression === undefined || expression === '') return problem(`'${text}' is no budget`, `write ${EXAMPLE}`);
  return budgetOf(selector.trim(), expression);
}

/** A file of them, as `thresholds` of a scenario: metrics, and one expression or several for each. */
export function parseBudgets(text: string, file: string): Result<readonly Budget[]> {
  const document = parseDocument(text);
  const values: unknown = document.errors.length > 0 || !isMap(document.contents) ? null : document.toJS();
  if (values === null || typeof values !== 'object' || Object.values(values).flat().length === 0)
    return fail({
      code: 'QUILT_BUDGET',
      file,
      message: 'no budgets are in it',
      hint: 'a line for each, like http_req_duration: p(95)<+10%',
    });
  const read = Object.entries(values).flatMap(([selector, expressions]) =>
    [expressions].flat().map((expression) => budgetOf(selector, String(expression))),
  );
  const problems = read.flatMap((each) => (each.ok ? [] : each.problems.map((one) => ({ ...one, file }))));
  return problems.length > 0 ? fail(...problems) : ok(read.flatMap((each) => (each.ok ? [each.value] : [])));
}
