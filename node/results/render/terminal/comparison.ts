// Renders the comparison of two runs in the terminal: the budgets, the verdict of each run, the significant differences,
// and then all requests and metrics side by side.

import { EXIT } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatCount } from '../../../stats/units.ts';
import type { BudgetVerdict } from '../../compare/evaluate.ts';
import type { RunComparisonResult } from '../../compare/runs.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { metricComparison, requestComparison } from '../view/comparison.ts';
import {
  budgetDetails,
  budgetOutcome,
  budgetSentence,
  budgetTable,
  comparisonHeadline,
  differenceTable,
  leadingDifferences,
  type RunTitles,
  verdictCounts,
} from '../view/differences.ts';
import { outcomeOf } from '../view/outcome.ts';
import { planWarning } from '../view/run-pairs.ts';
import { createPage, heading, type TerminalFormat, type TerminalPage } from './page.ts';
import { alignedTables, firstColumnWidth, sectionHeading, sectionLines, tableLines } from './sections.ts';
import { justify, truncate, wrap } from './text.ts';

const COLUMNS_MAX = 120;
const REASONS_SHOWN = 3;
const DIFFERENCES_SHOWN = 30;
const REQUESTS_SHOWN = 20;
/** Budgets that are not met are always shown. */
const MET_BUDGETS_SHOWN = 5;

const omittedLine = (count: number, where: string, { style }: TerminalPage): string[] =>
  count <= 0 ? [] : [style.dim(`    … ${formatCount(count)} more ${where}`)];

function budgetHeadline(verdict: BudgetVerdict, { style, width }: TerminalPage): string {
  const { word, tone } = budgetOutcome(verdict);
  const sentence = style.bold(truncate(sanitizeLine(budgetSentence(verdict)), width - word.length - 16));
  return justify(` ${style.badge(word, tone)} ${sentence}`, `${style.dim(`exit ${EXIT[verdict.exit]}`)}  `, width);
}

function budgetLines(verdict: BudgetVerdict, page: TerminalPage, titles?: RunTitles): string[] {
  const { results, isInconclusive } = verdict;
  const { style, truncateAt } = page;
  const omitted = Math.max(
    0,
    results.filter(({ state, undecided }) => state === 'pass' && undecided === undefined).length - MET_BUDGETS_SHOWN,
  );
  return [
    budgetHeadline(verdict, page),
    ...budgetDetails(verdict).flatMap((text) =>
      wrap(sanitizeLine(text), truncateAt - 6).map(
        (line, index) => `  ${style[isInconclusive ? 'warn' : 'bad'](index === 0 ? '•' : ' ')} ${line}`,
      ),
    ),
    ...tableLines(budgetTable(results.slice(0, results.length - omitted), titles), page),
    ...omittedLine(omitted, 'within the budget', page),
  ];
}

/** Returns the gate's result, or without a gate the most serious regression, followed by an empty line. */
function leadingLines(
  budget: BudgetVerdict | null,
  comparison: RunComparisonResult | null,
  page: TerminalPage,
  titles?: RunTitles,
): string[] {
  if (budget !== null) return [...budgetLines(budget, page, titles), ''];
  return comparison === null
    ? []
    : [`  ${page.style.bold(truncate(sanitizeLine(comparisonHeadline(comparison)), page.truncateAt - 2))}`, ''];
}

function differenceLines(comparison: RunComparisonResult, page: TerminalPage, titles?: RunTitles): string[] {
  const { style, truncateAt } = page;
  const shown = leadingDifferences(comparison).slice(0, DIFFERENCES_SHOWN);
  return [
    heading('DIFFERENCES', verdictCounts(comparison), page),
    ...comparison.notes.flatMap((note) =>
      wrap(sanitizeLine(note), truncateAt - 6).map((line, index) => style.warn(`  ${index === 0 ? '!' : ' '} ${line}`)),
    ),
    ...tableLines(differenceTable(shown, titles), page),
    ...omittedLine(comparison.differences.length - shown.length, 'with compare --out html=FILE or --json', page),
    '',
  ];
}

function requestLines(first: Summary, second: Summary, comparison: RunComparisonResult | null, page: TerminalPage): string[] {
  const section = requestComparison(first, second, comparison);
  if (section.rows.length === 0) return [];
  return [
    ...sectionLines({ ...section, rows: section.rows.slice(0, REQUESTS_SHOWN) }, page),
    ...omittedLine(section.rows.length - REQUESTS_SHOWN, 'in the summary.json of each run', page),
    '',
  ];
}

/** The reasons are included so that the reader notices, for example, that one of the runs lost its nodes. */
const runLines = (label: string, { run, verdict }: Summary, { truncateAt, style }: TerminalPage): string[] => [
  `  ${style.dim(label)}  ${outcomeOf(verdict).toUpperCase()}  exit ${verdict.exitCode}  ${sanitizeLine(run.scenario)}  run ${sanitizeLine(run.runId)}`,
  ...verdict.reasons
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
): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const sections = metricComparison(first, second, comparison, false);
  const tables = alignedTables(sections, page, { flexibleWidthMin: firstColumnWidth(sections) });
  const warning = planWarning(first, second);
  return [
    '',
    ...leadingLines(budget, comparison, page),
    ...runLines('first ', first, page),
    ...runLines('second', second, page),
    ...(warning === null ? [] : [`  ${page.style.warn(`! ${warning}`)}`]),
    '',
    ...(comparison === null ? [] : differenceLines(comparison, page)),
    ...requestLines(first, second, comparison, page),
    ...sections.flatMap((section, index) => [sectionHeading(section, page), ...(tables[index] ?? []), '']),
    ...(budget === null ? [] : [budgetHeadline(budget, page)]),
  ];
}

/** Renders the short form that follows a run's own summary. `first` is the label of the baseline. */
export function renderVerdicts(
  first: string,
  comparison: RunComparisonResult,
  budget: BudgetVerdict | null,
  format: TerminalFormat,
): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const legend = page.style.dim(`  compared with ${sanitizeLine(first)}`);
  const titles: RunTitles = ['baseline', 'this run'];
  return ['', legend, ...differenceLines(comparison, page, titles), ...leadingLines(budget, comparison, page, titles).slice(0, -1)];
}
