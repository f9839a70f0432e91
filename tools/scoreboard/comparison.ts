// Two summaries side by side: verdicts, requests, load, and every figure that both or either have, with the change from
// the first to the second.

import { clean } from '../../node/base/clean-text.ts';
import type { BudgetVerdict } from '../../node/report/compare-judge.ts';
import type { Comparison } from '../../node/report/compare-runs.ts';
import { betterOf } from '../../node/report/direction.ts';
import type { MetricSummary, MetricValues, Summary } from '../../node/report/summary-types.ts';
import { formatCount, formatPercent, formatRate, formatValue } from '../../node/report/units.ts';
import { budgetHeadline, budgetLines } from './comparison-budget.ts';
import { requestComparison } from './comparison-requests.ts';
import { verdictLines } from './comparison-verdicts.ts';
import { outcomeOf } from './outcome.ts';
import { createPage, heading, type Page, type PageFormat } from './page.ts';
import { ratioCell } from './ratio-cell.ts';
import type { Style } from './style.ts';
import { type Cell, type Column, type Row, renderTables } from './table.ts';
import { displayWidth, truncate } from './text.ts';
import { planWarning } from './two-runs.ts';

const COLUMNS_MAX = 120;
const COLUMNS: readonly Column[] = [
  { title: '', align: 'left', isFlexible: true },
  { title: '', align: 'left' },
  { title: 'first', align: 'right' },
  { title: 'second', align: 'right' },
  { title: 'change', align: 'right' },
];

interface Figure {
  readonly what: string;
  readonly value: number;
  readonly text: string;
  readonly isLessBetter: boolean | null;
}

function figuresOf(values: MetricValues, { metric, kind, unit }: MetricSummary): Figure[] {
  const better = betterOf(metric, { kind, unit });
  const isLessBetter = better === null ? null : better === 'less';
  switch (values.kind) {
    case 'trend': {
      const at = (what: string, value: number): Figure => ({ what, value, text: formatValue(value, unit), isLessBetter });
      const rate: Figure = { what: 'per s', value: values.ratePerS, text: formatRate(values.ratePerS), isLessBetter: null };
      return [rate, at('p50', values.p50), at('p95', values.p95), at('p99', values.p99), at('max', values.max)];
    }
    case 'counter':
      return [
        {
          what: 'per s',
          value: values.ratePerS,
          text: `${unit === 'count' ? formatRate(values.ratePerS) : formatValue(values.ratePerS, unit)}`,
          isLessBetter: null,
        },
      ];
    case 'rate': {
      const value = values.total === 0 ? 0 : values.pass / values.total;
      return [
        {
          what: 'share',
          value,
          text: formatPercent(value),
          isLessBetter,
        },
      ];
    }
    case 'gauge':
      return [{ what: 'peak', value: values.max, text: formatValue(values.max, unit), isLessBetter: null }];
  }
}

const fromNothing = ({ isLessBetter }: Figure, style: Style): Cell =>
  isLessBetter === null ? { text: '' } : isLessBetter ? { text: 'worse', paint: style.bad } : { text: 'better', paint: style.good };

function changeCell(first: Figure | undefined, second: Figure | undefined, style: Style): Cell {
  if (first === undefined || second === undefined || first.value === second.value)
    return { text: first?.value === second?.value ? '' : 'new' };
  // There is no share of nothing, but whoever looks for what got worse looks here.
  if (first.value === 0) return fromNothing(second, style);
  return ratioCell(second.value / first.value, second.isLessBetter, style);
}

function metricRows(first: MetricSummary | undefined, second: MetricSummary | undefined, style: Style): Row[] {
  const known = (second ?? first)!;
  const before = first === undefined ? [] : figuresOf(first.values, first);
  const after = second === undefined ? [] : figuresOf(second.values, second);
  const names = [...new Set([...before, ...after].map(({ what }) => what))];
  const label = Object.keys(known.tags).length === 0 ? known.metric : `  ${Object.values(known.tags).join(' ')}`;
  return names.map((what, index) => {
    const left = before.find((figure) => figure.what === what);
    const right = after.find((figure) => figure.what === what);
    return [
      { text: index === 0 ? clean(label) : '', paint: style.name },
      { text: what, paint: style.dim },
      { text: left?.text ?? '-' },
      { text: right?.text ?? '-' },
      left === undefined || right === undefined ? { text: '' } : changeCell(left, right, style),
    ];
  });
}

const keyOf = ({ metric, tags }: MetricSummary): string => `${metric} ${JSON.stringify(tags)}`;

function loadRows(first: Summary, second: Summary, style: Style): Row[] {
  /** What gets better or worse is compared as a share of `wholeOf`: a run that was stopped has less of everything. */
  const row = (
    label: string,
    what: string,
    countOf: (summary: Summary) => number,
    wholeOf: ((summary: Summary) => number) | null = null,
  ): Row => {
    const figure = (summary: Summary): Figure => {
      const count = countOf(summary);
      const value = wholeOf === null ? count : Number((count / Math.max(1, wholeOf(summary))).toPrecision(3));
      return { what, value, text: formatCount(count), isLessBetter: wholeOf === null ? null : true };
    };
    const [left, right] = [figure(first), figure(second)];
    return [
      { text: label, paint: style.name },
      { text: what, paint: style.dim },
      { text: left.text },
      { text: right.text },
      changeCell(left, right, style),
    ];
  };
  const started = ({ load }: Summary): number => load.total.started;
  const durationMs = ({ run }: Summary): number => run.durationMs;
  return [
    row('endpoints', 'started', started),
    row('', 'peak', ({ load }) => load.total.activePeak),
    row('', 'failed', ({ load }) => load.total.failed, started),
    row('errors', 'target', ({ errors }) => errors.targetTotal, durationMs),
    row('', 'generator', ({ errors }) => errors.generatorTotal, durationMs),
  ];
}

const verdictText = ({ run, verdict }: Summary): string =>
  `${outcomeOf(verdict).toUpperCase()}  exit ${verdict.exitCode}  ${clean(run.scenario)}  run ${clean(run.runId)}`;

const REASONS_SHOWN = 3;

/** Why it came to that, so that nobody compares a run with one that lost its nodes without knowing. */
const reasonLines = ({ verdict }: Summary, { edge, style }: Page): string[] =>
  verdict.reasons.slice(0, REASONS_SHOWN).map(({ message }) => `          ${style.dim(truncate(clean(message), edge - 10))}`);

/** Lines that tell what changed from `first` to `second`, and first what of it is more than a budget allows. */
export function renderComparison(
  first: Summary,
  second: Summary,
  format: PageFormat,
  budget: BudgetVerdict | null = null,
  comparison: Comparison | null = null,
): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const { style } = page;
  const names = [...new Set([...first.categories, ...second.categories].map(({ category }) => category))];
  const tables = names.map((name) => {
    const before = first.categories.find(({ category }) => category === name)?.metrics ?? [];
    const after = second.categories.find(({ category }) => category === name)?.metrics ?? [];
    const keys = [...new Set([...after, ...before].map(keyOf))];
    return keys.flatMap((key) =>
      metricRows(
        before.find((one) => keyOf(one) === key),
        after.find((one) => keyOf(one) === key),
        style,
      ),
    );
  });
  const rows = [loadRows(first, second, style), ...tables];
  const nameWidth = rows.flat().reduce((widest, row) => Math.max(widest, displayWidth(row[0]!.text)), 0);
  const drawn = renderTables(
    { columns: COLUMNS, width: page.edge - 2, indent: 4, paintTitle: style.dim, hasTitles: true, flexibleWidthMin: nameWidth },
    rows,
  );
  const sections = ['load', ...names].map((name, index) => [heading(clean(name).toUpperCase(), '', page), ...drawn[index]!]);
  const warning = planWarning(first, second);
  const notes = warning === null ? [] : [`  ${style.warn('!')} ${style.warn(warning)}`];
  return [
    '',
    ...(budget === null ? [] : [...budgetLines(budget, page), '']),
    `  ${style.dim('first ')}  ${verdictText(first)}`,
    ...reasonLines(first, page),
    `  ${style.dim('second')}  ${verdictText(second)}`,
    ...reasonLines(second, page),
    ...notes,
    '',
    ...(comparison === null ? [] : verdictLines(comparison, page)),
    ...requestComparison(first, second, page),
    ...sections.flatMap((lines) => [...lines, '']),
    ...(budget === null ? [] : [budgetHeadline(budget, page)]),
  ];
}

/** The short form, below a run's own summary. `first`: what it is held against. */
export function renderVerdicts(first: string, comparison: Comparison, budget: BudgetVerdict | null, format: PageFormat): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const legend = page.style.dim(`  first: ${clean(first)}; second: this run`);
  return ['', legend, ...verdictLines(comparison, page), ...(budget === null ? [] : budgetLines(budget, page))];
}
