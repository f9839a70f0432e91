// Renders the comparison of two runs in the terminal: the budgets, the verdict of each run, and the significant differences.
// The compact form of an unchanged build fits on one screen. The full form has every value, and then all requests and
// metrics side by side.

import { EXIT } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatCount, plural } from '../../../stats/units.ts';
import type { BudgetResult, BudgetVerdict } from '../../judge/compare/evaluate.ts';
import type { RunComparisonResult } from '../../judge/compare/runs.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { metricComparison, requestComparison } from '../view/comparison.ts';
import {
  budgetDetails,
  budgetOutcome,
  budgetSentence,
  budgetTable,
  comparisonHeadline,
  differenceTable,
  notableDifferences,
  type RunTitles,
  verdictCounts,
  withoutBudgeted,
} from '../view/differences.ts';
import { outcomeOf } from '../view/outcome.ts';
import { planWarning } from '../view/run-pairs.ts';
import { createPage, heading, type TerminalFormat, type TerminalPage } from './page.ts';
import { alignedTables, firstColumnWidth, sectionHeading, sectionLines, tableLines } from './sections.ts';
import { justify, truncate, wrap } from './text.ts';

const COLUMNS_MAX = 120;
const REASONS_SHOWN = 3;
const DIFFERENCES_SHOWN = 20;
const REQUESTS_SHOWN = 20;
/** Failed budgets are always shown. The others fill the table up to this length, which leaves room for notes in 24 lines. */
const BUDGETS_SHOWN = 5;

type Mode = 'compact' | 'full';

interface ComparisonPage extends TerminalPage {
  readonly isFull: boolean;
  readonly titles?: RunTitles;
}

const omittedLine = (text: string, { style }: TerminalPage): string => style.dim(`    … ${text}`);

function budgetHeadline(verdict: BudgetVerdict, { style, width }: TerminalPage): string {
  const { word, tone } = budgetOutcome(verdict);
  const sentence = style.bold(truncate(sanitizeLine(budgetSentence(verdict)), width - word.length - 16));
  return justify(` ${style.badge(word, tone)} ${sentence}`, `${style.dim(`exit ${EXIT[verdict.exit]}`)}  `, width);
}

function hiddenBudgetLines(hidden: readonly BudgetResult[], page: TerminalPage): string[] {
  const undecidedCount = hidden.filter(({ undecided }) => undecided !== undefined).length;
  const counts = Object.entries({ undecided: undecidedCount, met: hidden.length - undecidedCount });
  const parts = counts.flatMap(([state, count]) => (count === 0 ? [] : `${formatCount(count)} ${state}`));
  return hidden.length === 0 ? [] : [omittedLine(`${plural(hidden.length, 'more budget')}: ${parts.join(', ')}`, page)];
}

function budgetLines(verdict: BudgetVerdict, page: ComparisonPage): string[] {
  const { results, isInconclusive } = verdict;
  const { style, truncateAt, isFull, titles } = page;
  const failedCount = results.filter(({ state }) => state === 'fail' || state === 'no-samples').length;
  const shownCount = isFull ? results.length : Math.max(failedCount, BUDGETS_SHOWN);
  return [
    budgetHeadline(verdict, page),
    ...budgetDetails(verdict).flatMap((text) =>
      wrap(sanitizeLine(text), truncateAt - 6).map(
        (line, index) => `  ${style[isInconclusive ? 'warn' : 'bad'](index === 0 ? '•' : ' ')} ${line}`,
      ),
    ),
    ...tableLines(budgetTable(results.slice(0, shownCount), titles), page),
    ...hiddenBudgetLines(results.slice(shownCount), page),
  ];
}

/** Returns the gate's result, or without a gate the most serious regression, followed by an empty line. */
function leadingLines(budget: BudgetVerdict | null, comparison: RunComparisonResult | null, page: ComparisonPage): string[] {
  if (budget !== null) return [...budgetLines(budget, page), ''];
  return comparison === null
    ? []
    : [`  ${page.style.bold(truncate(sanitizeLine(comparisonHeadline(comparison)), page.truncateAt - 2))}`, ''];
}

function differenceLines(comparison: RunComparisonResult, budget: BudgetVerdict | null, page: ComparisonPage): string[] {
  const { style, truncateAt, isFull, titles } = page;
  const unbudgeted = withoutBudgeted(comparison, budget);
  const shown = isFull ? unbudgeted.differences : notableDifferences(comparison, budget).slice(0, DIFFERENCES_SHOWN);
  const hiddenCount = unbudgeted.differences.length - shown.length;
  return [
    heading(budget === null ? 'DIFFERENCES' : 'OTHER VALUES', verdictCounts(unbudgeted), page),
    ...comparison.notes.flatMap((note) =>
      wrap(sanitizeLine(note), truncateAt - 6).map((line, index) => style.warn(`  ${index === 0 ? '!' : ' '} ${line}`)),
    ),
    ...tableLines(differenceTable(shown, titles), page),
    ...(isFull ? [] : [omittedLine(`${plural(hiddenCount, 'value')} hidden; --summary-mode full shows everything`, page)]),
    '',
  ];
}

function requestLines(first: Summary, second: Summary, comparison: RunComparisonResult | null, page: TerminalPage): string[] {
  const section = requestComparison(first, second, comparison);
  if (section.rows.length === 0) return [];
  const omittedCount = section.rows.length - REQUESTS_SHOWN;
  return [
    ...sectionLines({ ...section, rows: section.rows.slice(0, REQUESTS_SHOWN) }, page),
    ...(omittedCount > 0 ? [omittedLine(`${formatCount(omittedCount)} more in the summary.json of each run`, page)] : []),
    '',
  ];
}

/** `comparison` colors the values that are better or worse. */
function sideBySideLines(first: Summary, second: Summary, comparison: RunComparisonResult | null, page: TerminalPage): string[] {
  const sections = metricComparison(first, second, comparison);
  const tables = alignedTables(sections, page, { flexibleWidthMin: firstColumnWidth(sections) });
  return [
    ...requestLines(first, second, comparison, page),
    ...sections.flatMap((section, index) => [sectionHeading(section, page), ...(tables[index] ?? []), '']),
  ];
}

/** The reasons are included so that the reader notices, for example, that one of the runs lost its nodes. */
const runLines = (label: string, { run, verdict }: Summary, { truncateAt, style, isFull }: ComparisonPage): string[] => [
  `  ${style.dim(label)}  ${outcomeOf(verdict).toUpperCase()}  exit ${verdict.exitCode}  ${sanitizeLine(run.scenario)}  run ${sanitizeLine(run.runId)}`,
  ...verdict.reasons
    .filter(({ level }) => isFull || level !== 'note')
    .slice(0, REASONS_SHOWN)
    .map(({ message }) => `          ${style.dim(truncate(sanitizeLine(message), truncateAt - 10))}`),
];

/** Returns the lines without line endings. The budget's headline is both the first and the last line. */
export function renderComparison(
  first: Summary,
  second: Summary,
  format: TerminalFormat,
  budget: BudgetVerdict | null = null,
  comparison: RunComparisonResult | null = null,
  mode: Mode = 'full',
): string[] {
  const page = { ...createPage(format, COLUMNS_MAX), isFull: mode === 'full' };
  const warning = planWarning(first, second);
  return [
    '',
    ...leadingLines(budget, comparison, page),
    ...runLines('first ', first, page),
    ...runLines('second', second, page),
    ...(warning === null ? [] : [`  ${page.style.warn(`! ${warning}`)}`]),
    '',
    ...(comparison === null ? [] : differenceLines(comparison, budget, page)),
    ...(page.isFull ? sideBySideLines(first, second, comparison && withoutBudgeted(comparison, budget), page) : []),
    ...(budget === null ? [] : [budgetHeadline(budget, page)]),
  ];
}

/** Renders the short form that follows a run's own summary. `first` is the label of the baseline. */
export function renderVerdicts(
  first: string,
  comparison: RunComparisonResult,
  budget: BudgetVerdict | null,
  format: TerminalFormat,
  mode: Mode = 'compact',
): string[] {
  const page: ComparisonPage = { ...createPage(format, COLUMNS_MAX), isFull: mode === 'full', titles: ['baseline', 'this run'] };
  const legend = page.style.dim(`  compared with ${sanitizeLine(first)}`);
  return ['', legend, ...differenceLines(comparison, budget, page), ...leadingLines(budget, comparison, page).slice(0, -1)];
}
