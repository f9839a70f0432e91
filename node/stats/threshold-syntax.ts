// Parses and validates thresholds in k6's syntax: a selector such as `metric{tag:value}` and an expression such as
// `p(95)<200`. The metric's kind determines the allowed aggregations: avg, min, max, med, p(N) and count for a trend;
// count and rate for a counter; rate for a rate; and value, min and max for a gauge. A threshold on a metric that
// nothing emits is rejected before the run, because it could never fail.

import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { suggestion } from '../base/suggest.ts';
import { FAULT_METRICS } from './metrics/fault-metrics.ts';
import type { MetricDeclaration, MetricKind, MetricUnit } from './stats-types.ts';

export type Aggregation =
  { readonly name: 'avg' | 'min' | 'max' | 'med' | 'count' | 'rate' | 'value' } | { readonly name: 'p'; readonly percentile: number };

const OPERATORS = {
  '<': (observed, limit) => observed < limit,
  '<=': (observed, limit) => observed <= limit,
  '>': (observed, limit) => observed > limit,
  '>=': (observed, limit) => observed >= limit,
  '==': (observed, limit) => observed === limit,
  '!=': (observed, limit) => observed !== limit,
} satisfies Record<string, (observed: number, limit: number) => boolean>;
export type Operator = keyof typeof OPERATORS;

export interface MetricSelector {
  readonly metric: string;
  /** A series must match all of these tags. With none, the series of all groups are merged. */
  readonly tags: Readonly<Record<string, string>>;
}

export interface ThresholdExpression {
  readonly aggregation: Aggregation;
  readonly operator: Operator;
  readonly limit: number;
  /** The unit written with the limit, if any. */
  readonly unit?: MetricUnit;
}

export interface Threshold extends MetricSelector, ThresholdExpression {
  /** The selector as written, such as `http_req_duration{group:viewers}`. `expressionText` is the expression, such as `p(95)<200`. */
  readonly selectorText: string;
  /** The part of the selector that selects nodes by their `vendor` or `region` label. It is not included in `tags`. */
  readonly nodeLabels?: Readonly<Record<string, string>>;
  /** The part of the selector that names a stage of the load shape. It is not included in `tags`. */
  readonly stage?: string;
  readonly expressionText: string;
  readonly abortOnFail: boolean;
  /** abortOnFail is not evaluated until this long after T0. */
  readonly delayAbortEvalMs: number;
  /** It comes from a k6 script, and follows k6's rules where they differ (results/judge/threshold-eval.ts). */
  readonly isK6?: true;
}

/** The aggregations allowed for each metric kind. */
export const AGGREGATIONS: Readonly<Record<MetricKind, readonly Aggregation['name'][]>> = {
  trend: ['avg', 'min', 'max', 'med', 'p', 'count'],
  counter: ['count', 'rate'],
  rate: ['rate'],
  gauge: ['value', 'min', 'max'],
};

const problem = (message: string, hint: string): { ok: false; problems: readonly Problem[] } =>
  fail({ code: 'QUILT_THRESHOLD_SYNTAX', message, hint });

const SELECTOR = /^\s*([A-Za-z_]\w*)\s*(?:\{(.*)\})?\s*$/s;
/** Matches one tag of a selector and its separator. A quoted value may contain any other character. */
const TAG = /\s*([A-Za-z_]\w*)\s*[:=]\s*(?:"([^"]*)"|'([^']*)'|([^,{}]*?))\s*(,|$)/y;

/** Parses `name` or `name{tag:value,tag:value}`. Values may be quoted. */
export function parseSelector(text: string): Result<MetricSelector> {
  const match = SELECTOR.exec(text);
  if (match === null)
    return problem(`'${text}' is not a valid metric`, 'write metric or metric{tag:value}, e.g. http_req_duration{group:viewers}');
  const tags: Record<string, string> = {};
  const inner = (match[2] ?? '').trim();
  let at = 0;
  for (let hasMore = inner !== ''; hasMore;) {
    TAG.lastIndex = at;
    const tag = TAG.exec(inner);
    const value = tag?.[2] ?? tag?.[3] ?? tag?.[4] ?? '';
    if (tag === null || value === '') {
      const part = inner.slice(at).split(',')[0]!.trim();
      return problem(
        `'${part}' is not a valid tag`,
        'write {tag:value}, separate tags with commas, and quote a value that contains a comma',
      );
    }
    tags[tag[1]!] = value;
    at = TAG.lastIndex;
    hasMore = tag[5] === ',';
  }
  return ok({ metric: match[1]!, tags });
}

const EXPRESSION =
  /^\s*([a-z]+)\s*(?:\(\s*([\d.]+)\s*\)|(\d+(?:\.\d+)?))?\s*(<=|>=|=<|=>|\u2264|\u2265|===?|!==?|\u2260|<|>)\s*(-?(?:\d+(?:[.,]\d+)?|\.\d+)(?:e[+-]?\d+)?)\s*(%|ms|s|min|m|h|[kmg](?:bit|i?b))?\s*$/i;
/** Alternative spellings of the operators, including those that word processors produce. */
const OPERATOR_ALIASES: Readonly<Record<string, Operator>> = {
  '===': '==',
  '!==': '!=',
  '=<': '<=',
  '=>': '>=',
  '≤': '<=',
  '≥': '>=',
  '≠': '!=',
};
/** "1,000" is ambiguous: a thousand in some locales, and one in others. */
const THOUSANDS = /^-?[1-9]\d{0,2},\d{3}$/;
/** Aliases for aggregation names. */
const AGGREGATION_ALIASES: Readonly<Record<string, string>> = {
  median: 'med',
  mean: 'avg',
  average: 'avg',
  maximum: 'max',
  minimum: 'min',
};
const MS_PER: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000 };

/** Parses `aggregation operator number`, e.g. `p(99.9) <= 250`, `rate>0.99`, `rate<1%`, `p95<300ms` or `count==0`. */
export function parseExpression(text: string, metric?: string): Result<ThresholdExpression> {
  const match = EXPRESSION.exec(text);
  if (match === null)
    return problem(`'${text}' is not a valid threshold`, "write aggregation, operator, number: 'p(95)<200', 'rate>0.99', 'count<10'");
  const [, word = '', argument, attachedArgument, operatorText = '', number = '', unitText] = match;
  // Fault metrics can be minutes long. For a latency, 200m is a typo for 200ms and would never fail.
  if (unitText?.toLowerCase() === 'm' && !FAULT_METRICS.some(({ name }) => name === metric))
    return problem(`'${text}' is not a valid threshold`, `for a duration, write ${number}ms or ${number}min`);
  const aggregation = aggregationOf(word.toLowerCase(), argument ?? attachedArgument);
  if (!aggregation.ok) return aggregation;
  if (THOUSANDS.test(number))
    return problem(
      `${number} is ambiguous: it could mean ${number.replace(',', '')} or ${Number(number.replace(',', '.'))}`,
      'write it without the comma',
    );
  const operator = OPERATOR_ALIASES[operatorText] ?? (operatorText as Operator);
  const amount = Number(number.replace(',', '.'));
  return ok({ aggregation: aggregation.value, operator, ...limitOf(amount, unitText?.toLowerCase()) });
}

function limitOf(amount: number, word: string | undefined): Pick<ThresholdExpression, 'limit' | 'unit'> {
  if (word === undefined) return { limit: amount };
  if (word === '%') return { limit: amount / 100, unit: 'percent' };
  const ms = MS_PER[word];
  if (ms !== undefined) return { limit: amount * ms, unit: 'ms' };
  const scale = (word.endsWith('ib') ? 1024 : 1000) ** ('kmg'.indexOf(word.charAt(0)) + 1);
  return { limit: amount * scale, unit: word.endsWith('bit') ? 'bps' : 'bytes' };
}

function aggregationOf(word: string, argument: string | undefined): Result<Aggregation> {
  if (word === 'p') {
    const percentile = Number(argument);
    if (argument === undefined || !(percentile > 0 && percentile <= 100))
      return problem(`p() needs a percentile above 0 and up to 100`, 'e.g. p(95)');
    if (percentile < 1) return problem(`p(${argument}) is nearly the minimum`, `write p(${Number((percentile * 100).toPrecision(12))})`);
    return ok({ name: 'p', percentile });
  }
  const names = ['avg', 'min', 'max', 'med', 'count', 'rate', 'value'] as const;
  const name = names.find((known) => known === (AGGREGATION_ALIASES[word] ?? word));
  if (name === undefined) return problem(`unknown aggregation '${word}'`, suggestion(word, [...names, 'p(N)']));
  if (argument !== undefined) return problem(`${name} takes no argument`, `write ${name}, or p(${argument}) for a percentile`);
  return ok({ name });
}

type MetricInfo = Pick<MetricDeclaration, 'name' | 'kind' | 'unit'>;

/** Checks that the metric supports the aggregation and that the limit is meaningful. The problem's hint lists the alternatives. */
export function checkExpression({ name: metric, kind, unit }: MetricInfo, expression: ThresholdExpression): Problem | null {
  const { aggregation } = expression;
  const allowed = AGGREGATIONS[kind];
  if (allowed.includes(aggregation.name)) return kind === 'rate' ? checkRateLimit(metric, expression) : checkUnit(metric, unit, expression);
  const requested = aggregation.name === 'p' ? `p(${aggregation.percentile})` : aggregation.name;
  const allowedText = allowed.map((name) => (name === 'p' ? 'p(N)' : name)).join(', ');
  return {
    code: 'QUILT_THRESHOLD_AGGREGATION',
    message: `${metric} is a ${kind} and has no ${requested}`,
    hint: `a ${kind} has ${allowedText}`,
  };
}

/** A rate never exceeds 100%. */
function checkRateLimit(metric: string, { operator, limit, unit }: ThresholdExpression): Problem | null {
  const code = 'QUILT_THRESHOLD_LIMIT';
  if (unit === 'ms') return { code, message: `${metric} is a rate, not a duration`, hint: `write rate${operator}1%` };
  // `rate<5` is read as 5%, because 500% makes no sense.
  if (limit <= 100 && limit >= 0) return null;
  return {
    code,
    message: `${metric} is a rate between 0 and 100 %, so this threshold would always or never pass`,
    hint: `write rate${operator}1%`,
  };
}

/** Returns a warning for a threshold that always passes, or that fails only at a rate of 100%. Returns null otherwise. */
export function trivialThresholdWarning({ kind }: Pick<MetricInfo, 'kind'>, { operator, limit, unit }: ThresholdExpression): string | null {
  const isRate = kind === 'rate';
  if ((operator === '>=' && limit <= 0) || (isRate && operator === '<=' && limit === 1)) return 'this threshold always passes';
  return isRate && operator === '<' && limit === 1 && unit === undefined ? '1 means 100 %, so this fails only at a rate of 100 %' : null;
}

function checkUnit(metric: string, measured: MetricUnit, { unit }: ThresholdExpression): Problem | null {
  if (unit === undefined || unit === measured) return null;
  return { code: 'QUILT_THRESHOLD_LIMIT', message: `${metric} is not measured in ${unit}`, hint: 'write the number alone' };
}

/** Whether an observed value satisfies the threshold. */
export const satisfiesThreshold = (operator: Operator, observed: number, limit: number): boolean => OPERATORS[operator](observed, limit);
