// Formats a trend for both the terminal and the HTML page. The headline is self-contained, because CI shows only that line.

import { formatNumber, formatValue, plural } from '../units.ts';
import { RUNS_MIN } from './steps.ts';
import { regressionsOf, worseningsOf } from './trend.ts';
import type { Trend, TrendChange, TrendDrift, TrendStep } from './types.ts';

const STATES = { stands: '', unconfirmed: ', one run so far', undone: ', since reverted' } as const;
const LINES_MAX = 10;

/** Rates differ in percentage points, values that were zero in their unit, and all others in percent. */
function difference({ unit, before }: TrendChange, amount: number): string {
  const sign = amount < 0 ? '-' : '+';
  if (unit === 'percent') return `${sign}${formatNumber(Math.abs(100 * amount))} points`;
  return sign + (before === 0 ? formatValue(Math.abs(amount), unit) : `${formatNumber(Math.abs((100 * amount) / before))} %`);
}

export const sizeWords = (step: TrendChange): string => difference(step, step.after - step.before);
export const intervalWords = (step: TrendChange): string => step.interval.map((end) => difference(step, end)).join(' to ');
export const stateWords = ({ isWorse, state }: TrendStep | TrendDrift): string => `${isWorse ? 'worse' : 'better'}${STATES[state]}`;
export const levelWords = ({ before, after, unit }: TrendChange): string => `${formatValue(before, unit)} to ${formatValue(after, unit)}`;
export const stretchWords = ({ runs }: Trend, { fromRun, toRun }: TrendDrift): string =>
  `from about ${runs[fromRun]!.label} to ${runs[toRun]!.label}`;

const moreWords = ({ length }: readonly TrendChange[], noun: string): string =>
  length === 0 ? '' : `, and ${plural(length, `more regressing ${noun}`)}`;

function stepFinding(trend: Trend): string[] {
  const [step, ...others] = regressionsOf(trend);
  if (step === undefined) return [];
  const size = `${sizeWords(step)} (${levelWords(step)}${STATES[step.state]})`;
  return [`worse since ${trend.runs[step.run]!.label}: ${step.what} ${size}${moreWords(others, 'step')}`];
}

function driftFinding(trend: Trend): string[] {
  const [drift, ...others] = worseningsOf(trend);
  if (drift === undefined) return [];
  const size = `${sizeWords(drift)} (${levelWords(drift)})`;
  return [`gradually worse ${stretchWords(trend, drift)}: ${drift.what} ${size}${moreWords(others, 'drift')}`];
}

export function finding(trend: Trend): string {
  if (trend.runs.length < RUNS_MIN) return `at least ${RUNS_MIN} comparable runs are needed`;
  const calm = trend.steps.length === 0 ? 'no step found' : 'no regression remains';
  return [...stepFinding(trend), ...driftFinding(trend)].join('; ') || calm;
}

export function scope({ runs, leftOut, isNewestLeftOut }: Trend): string {
  const without = leftOut.length === 0 ? '' : ` (${leftOut.length} excluded${isNewestLeftOut ? ', including the newest' : ''})`;
  return `${plural(runs.length, 'run')}${without}`;
}

export const headline = (trend: Trend): string => `${trend.scenario}, ${scope(trend)}: ${finding(trend)}`;

function block(title: string, lines: readonly string[]): string[] {
  const rest = lines.length > LINES_MAX ? [`and ${lines.length - LINES_MAX} more: --json lists all`] : [];
  return lines.length === 0 ? [] : ['', title, ...[...lines.slice(0, LINES_MAX), ...rest].map((line) => `  ${line}`)];
}

const changeLine = (change: TrendStep | TrendDrift): string =>
  `${stateWords(change)}: ${change.what} ${levelWords(change)}, ${sizeWords(change)} (${intervalWords(change)})`;

export function trendLines(trend: Trend): string[] {
  const { runs } = trend;
  const builds = [...Map.groupBy(trend.steps, ({ run }) => run)].flatMap(([run, steps]) =>
    block(`${runs[run]!.label}, after ${runs[steps[0]!.runBefore]!.label} (${runs[run]!.where})`, steps.map(changeLine)),
  );
  const leftOut = trend.leftOut.map(({ where, why }) => `${where}: ${why}`).reverse();
  const drifts = trend.drifts.map((drift) => `${changeLine(drift)}, ${stretchWords(trend, drift)}`);
  return [headline(trend), ...builds, ...block('gradually', drifts), ...block('excluded', leftOut)];
}
