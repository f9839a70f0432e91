// Parses budgets, which limit how much worse one run may be than another. The syntax is that of thresholds, with a
// change in place of the limit: `http_req_duration: p(95)<+10%`. A percentage is relative to the first run's value,
// except for rates, where it means percentage points: from a failure rate of 1 %, `rate<+1%` allows 2 %. Budgets are
// evaluated in evaluate.ts.

import { fail, ok, type Result } from '../../../base/errors.ts';
import { AliasError, parseYaml } from '../../../base/yaml/aliases.ts';
import type { MetricUnit } from '../../../stats/stats-types.ts';
import { type Aggregation, type MetricSelector, parseExpression, parseSelector } from '../../../stats/threshold-syntax.ts';

export interface Budget extends MetricSelector {
  /** The text as the user wrote it, such as `http_req_duration{group:shop}` and `p(95)<+10%`. */
  readonly selectorText: string;
  readonly expressionText: string;
  readonly aggregation: Aggregation;
  /** True for an upper limit, false for a lower limit. */
  readonly isUpperLimit: boolean;
  /** The allowed change. It is added to the first run's value, after being multiplied by that value if it is relative. */
  readonly change: number;
  readonly isPercent: boolean;
  /** The unit written with an absolute change, if any. */
  readonly changeUnit?: MetricUnit | undefined;
}

const EXAMPLE = "'http_req_duration: p(95)<+10%'";
export const budgetProblem = (message: string, hint: string): Result<never> => fail({ code: 'QUILT_BUDGET', message, hint });

/** Matches the selector and the expression. The colon is optional, so that a threshold can be pasted from a summary. */
const BUDGET_PATTERN = /^\s*([A-Za-z_]\w*\s*(?:\{.*\})?)\s*(?::|\s)\s*(.*?)\s*$/s;

function parseBudgetParts(selectorText: string, expressionText: string): Result<Budget> {
  const selector = parseSelector(selectorText);
  if (!selector.ok) return selector;
  // The threshold syntax has no plus sign.
  const expression = parseExpression(expressionText.replace(/([<>=])\s*\+/, '$1'));
  if (!expression.ok) return budgetProblem(`'${expressionText}' is not a budget`, `write the allowed change, for example ${EXAMPLE}`);
  const { aggregation, operator, limit, unit } = expression.value;
  if (operator === '==' || operator === '!=')
    return budgetProblem(`'${expressionText}': a budget must be an upper or a lower limit`, `write ${EXAMPLE}`);
  const isUpperLimit = operator.startsWith('<');
  if (!isUpperLimit && limit > 0)
    return budgetProblem(
      `'${expressionText}' would require an increase over the first run`,
      "write '>-10%' to allow a decrease of at most 10 %",
    );
  const change = { change: limit, isPercent: unit === 'percent', ...(unit !== 'percent' && { changeUnit: unit }) };
  return ok({ ...selector.value, selectorText, expressionText, aggregation, isUpperLimit, ...change });
}

/** Parses `metric{tag:value}: aggregation<+change`. */
export function parseBudget(text: string): Result<Budget> {
  const [, selector, expression] = BUDGET_PATTERN.exec(text) ?? [];
  if (selector === undefined || expression === undefined || expression === '')
    return budgetProblem(`'${text}' is not a budget`, `write ${EXAMPLE}`);
  return parseBudgetParts(selector.trim(), expression);
}

/** Parses a budget file. Like the `thresholds` of a scenario, it maps each metric to one or more expressions. */
export function parseBudgets(text: string, file: string): Result<readonly Budget[]> {
  let values: unknown = null;
  try {
    values = parseYaml(text);
  } catch (error) {
    if (error instanceof AliasError) return fail({ code: 'QUILT_BUDGET', file, message: error.message, hint: error.hint });
  }
  if (values === null || typeof values !== 'object' || Array.isArray(values) || Object.values(values).flat().length === 0)
    return fail({
      code: 'QUILT_BUDGET',
      file,
      message: 'the file contains no budgets',
      hint: 'write one budget per line, for example http_req_duration: p(95)<+10%',
    });
  const parsed = Object.entries(values).flatMap(([selector, expressions]) =>
    [expressions].flat().map((expression) => parseBudgetParts(selector, String(expression))),
  );
  const problems = parsed.flatMap((result) => (result.ok ? [] : result.problems.map((cause) => ({ ...cause, file }))));
  return problems.length > 0 ? fail(...problems) : ok(parsed.flatMap((result) => (result.ok ? [result.value] : [])));
}
