// Formats a trend for both the terminal and the HTML page. The headline is self-contained, because CI shows only that line.

import { formatNumber, formatValue, plural } from '../../../stats/units.ts';
import { RUNS_MIN } from '../../explain/trend/steps.ts';
import { regressingDriftsOf, regressionsOf } from '../../explain/trend/trend.ts';
import type { Trend, TrendChange, TrendDrift, TrendStep } from '../../explain/trend/types.ts';

const STATES = { stands: '', unconfirmed: ', one run so far', undone: ', since reverted' } as const;
const LINES_MAX = 10;
/** With up to this many runs, a step must be large to be significant. */
const FEW_RUNS_MAX = 10;

/** Rates differ in percentage points, values that were zero in their unit, and all others in percent. */
function formatDifference({ unit, before }: TrendChange, amount: number): string {
  const sign = amount < 0 ? '-' : '+';
  if (unit === 'percent') return `${sign}${formatNumber(Math.abs(100 * amount))} points`;
  return sign + (before === 0 ? formatValue(Math.abs(amount), unit) : `${formatNumber(Math.abs((100 * amount) / before))} %`);
}

export const formatChangeSize = (step: TrendChange): string => formatDifference(step, step.after - step.before);
export const formatChangeInterval = (step: TrendChange): string => step.interval.map((end) => formatDifference(step, end)).join(' to ');
export const formatChangeState = ({ isWorse, state }: TrendStep | TrendDrift): string => `${isWorse ? 'worse' : 'better'}${STATES[state]}`;
export const formatChangeLevels = ({ before, after, unit }: TrendChange): string =>
  `${formatValue(before, unit)} to ${formatValue(after, unit)}`;
export const formatDriftRange = ({ runs }: Trend, { fromRun, toRun }: TrendDrift): string =>
  `from about ${runs[fromRun]!.label} to ${runs[toRun]!.label}`;

const formatMoreSuffix = ({ length }: readonly TrendChange[], noun: string): string =>
  length === 0 ? '' : `, and ${plural(length, `more regressing ${noun}`)}`;

function stepFinding(trend: Trend): string[] {
  const [step, ...others] = regressionsOf(trend);
  if (step === undefined) return [];
  const size = `${formatChangeSize(step)} (${formatChangeLevels(step)}${STATES[step.state]})`;
  return [`worse since ${trend.runs[step.run]!.label}: ${step.what} ${size}${formatMoreSuffix(others, 'step')}`];
}

function driftFinding(trend: Trend): string[] {
  const [drift, ...others] = regressingDriftsOf(trend);
  if (drift === undefined) return [];
  const size = `${formatChangeSize(drift)} (${formatChangeLevels(drift)})`;
  return [`gradually worse ${formatDriftRange(trend, drift)}: ${drift.what} ${size}${formatMoreSuffix(others, 'drift')}`];
}

/** A metric of the servers rises or falls, because it has no known direction in which it is better. */
export function serverChangeLines(trend: Trend): string[] {
  const { steps = [], drifts = [] } = trend.servers ?? {};
  const sentence = (change: TrendStep | TrendDrift, when: string): string =>
    `${change.what} ${change.isWorse ? 'rose' : 'fell'} from ${formatChangeLevels(change)} ${when}${STATES[change.state]}`;
  return [
    ...steps.map((step) => sentence(step, `at ${trend.runs[step.run]!.label}`)),
    ...drifts.map((drift) => sentence(drift, `gradually, ${formatDriftRange(trend, drift)}`)),
  ];
}

export function trendFinding(trend: Trend): string {
  if (trend.unmeasured !== undefined) return `the newest run has no value for ${trend.unmeasured.join(', ')}`;
  if (trend.runs.length < RUNS_MIN) return `at least ${RUNS_MIN} comparable runs are needed`;
  const serverCount = serverChangeLines(trend).length;
  const noStep = serverCount === 0 ? 'no step found' : `no step for users, ${plural(serverCount, 'change')} on the servers`;
  const noRegression = trend.steps.length === 0 ? noStep : 'no regression remains';
  const caveat = trend.runs.length <= FEW_RUNS_MAX ? ', but so few runs show only large steps; use compare for two builds' : '';
  return [...stepFinding(trend), ...driftFinding(trend)].join('; ') || noRegression + caveat;
}

export function trendScope({ runs, leftOut, isNewestLeftOut }: Trend): string {
  const excludedText = leftOut.length === 0 ? '' : ` (${leftOut.length} excluded${isNewestLeftOut ? ', including the newest' : ''})`;
  return `${plural(runs.length, 'run')}${excludedText}`;
}

export const trendHeadline = (trend: Trend): string => `${trend.scenario}, ${trendScope(trend)}: ${trendFinding(trend)}`;

function formatBlock(title: string, lines: readonly string[]): string[] {
  const rest = lines.length > LINES_MAX ? [`and ${lines.length - LINES_MAX} more: --json lists all`] : [];
  return lines.length === 0 ? [] : ['', title, ...[...lines.slice(0, LINES_MAX), ...rest].map((line) => `  ${line}`)];
}

const changeLine = (change: TrendStep | TrendDrift): string =>
  `${formatChangeState(change)}: ${change.what} ${formatChangeLevels(change)}, ${formatChangeSize(change)} (${formatChangeInterval(change)})`;

export function trendLines(trend: Trend): string[] {
  const { runs } = trend;
  const builds = [...Map.groupBy(trend.steps, ({ run }) => run)].flatMap(([run, steps]) =>
    formatBlock(`${runs[run]!.label}, after ${runs[steps[0]!.runBefore]!.label} (${runs[run]!.where})`, steps.map(changeLine)),
  );
  const leftOut = trend.leftOut.map(({ where, why }) => `${where}: ${why}`).reverse();
  const drifts = trend.drifts.map((drift) => `${changeLine(drift)}, ${formatDriftRange(trend, drift)}`);
  return [
    trendHeadline(trend),
    ...builds,
    ...formatBlock('gradually', drifts),
    ...formatBlock('servers', serverChangeLines(trend)),
    ...formatBlock('excluded', leftOut),
    ...formatBlock('notes', trend.notes ?? []),
  ];
}
