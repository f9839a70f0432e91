// Renders a comparison of runs as an HTML page: the verdict of each run, overlaid charts, and every statistic with its
// confidence interval. The results come from runs.ts and evaluate.ts.

import { seriesLabel } from '../../../stats/series.ts';
import { parseSelector } from '../../../stats/threshold-syntax.ts';
import { formatElapsed, plural } from '../../../stats/units.ts';
import type { BudgetVerdict } from '../../judge/compare/evaluate.ts';
import { type ComparedRun, type Difference, isPrimaryStatistic, type RunComparisonResult } from '../../judge/compare/runs.ts';
import { selectInRuns } from '../../judge/compare/server-selection.ts';
import type { Curve } from '../../judge/compare/server-series.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import type { Verdict } from '../../schemas/summary-types.ts';
import {
  budgetDetails,
  budgetOutcome,
  budgetSentence,
  budgetTable,
  comparisonHeadline,
  differenceName,
  differenceTable,
  notableDifferences,
  verdictCounts,
  withoutBudgeted,
} from '../view/differences.ts';
import { outcomeOf } from '../view/outcome.ts';
import { timeAxis, unitAxis } from './axis.ts';
import { chart } from './chart.ts';
import { banner, collapsible, grid, type HtmlTone, list, modelTable, note, table, titled } from './components.ts';
import { htmlDocument } from './document.ts';
import type { HtmlContent } from './html.ts';

/** A run with the result of comparing it with the first run. */
export interface EvaluatedRun extends ComparedRun {
  readonly comparison: RunComparisonResult;
  readonly budget: BudgetVerdict | null;
  /** Explains how the loads of the two runs differed; null if they were the same. */
  readonly warning: string | null;
}

const CHARTS_MAX = 11;
/** Many hosts would otherwise leave no chart for the requests. */
const SERVER_CHARTS_MAX = 4;
const METHOD = [
  'The confidence intervals hold simultaneously at the 95 % level (Bonferroni correction). Each run is split into 24 time blocks, and the blocks of both runs are paired so that ramps cancel out. The error is the sampling error plus any drift that the low-frequency components of the residuals show (block jackknife: Künsch 1989; cosine estimator: Lazarus, Lewis, Stock and Watson 2018).',
  'Worse, better or changed: the interval excludes zero and the change is at least 2 %. Same: the whole interval lies within 5 %. Changes below 1 ms, or below 0.1 percentage points of a rate, are ignored.',
  'A metric of the servers must change by at least 20 %, and by more than is normal for its unit. These metrics have a significance level of their own.',
  'A value that has a budget is listed only under Budgets. Its interval is that of the change, added to the first value. The budget is exceeded if the whole interval lies beyond the limit, and met if it lies within it.',
  'The results apply only to these runs. More runs are needed to determine whether the build caused a difference, or the machine or time of day.',
];

function toneOf({ budget, comparison: { differences, notes } }: EvaluatedRun): HtmlTone {
  if (budget !== null) return budgetOutcome(budget).tone;
  if (differences.some(({ verdict }) => verdict === 'worse')) return 'bad';
  return notes.length > 0 ? 'warn' : 'calm';
}

function outcome(run: EvaluatedRun): HtmlContent {
  const { label, comparison, budget, warning } = run;
  const headline = budget === null ? comparisonHeadline(comparison) : `${budgetOutcome(budget).word}: ${budgetSentence(budget)}`;
  const notes = [
    budget === null ? [] : budgetDetails(budget),
    `${label}: ${verdictCounts(withoutBudgeted(comparison, budget))}`,
    warning ?? [],
    comparison.notes,
  ];
  return banner(toneOf(run), headline, list(notes.flat()));
}

/** The curve of a counter has another unit than its total, and that of a cost serves only to estimate its error. */
function curvesOf(runs: readonly ComparedRun[], { key, name, isServer }: Difference): (Curve | undefined)[] {
  if (!isServer) return runs.map(({ profile }) => profile?.[key]?.curve);
  const selector = parseSelector(name);
  const selected = selector.ok ? selectInRuns(runs, selector.value) : [];
  return selected.map((series) => (series?.kind === 'level' && series.costFactor === undefined ? series.curve : undefined));
}

function overlays(runs: readonly ComparedRun[], comparisons: readonly RunComparisonResult[]): HtmlContent {
  const differences = comparisons.flatMap((comparison) => comparison.differences);
  const x = timeAxis(Math.max(1000, ...runs.map(({ summary }) => summary.run.durationMs)));
  const line = (index: number, stepMs: number, values: readonly (number | null)[], fromMs = 0) => {
    // Blocks shorter than a window are periodically empty, which is not a gap in the data.
    const drawn = [...values.entries()].filter(([, value]) => value !== null || stepMs >= 1000);
    const style = index === 0 ? ('dashed' as const) : ('line' as const);
    return {
      name: runs[index]!.label,
      style,
      x: drawn.map(([block]) => fromMs + (block + 0.5) * stepMs),
      y: drawn.map(([, value]) => value),
    };
  };
  const requestDifferences = differences.filter(({ of }) => of === 'request');
  const others = requestDifferences.length > 0 ? requestDifferences : differences;
  const changed = comparisons.flatMap((comparison) => notableDifferences(comparison, null));
  const crowding = changed.filter(({ isServer }) => isServer).slice(SERVER_CHARTS_MAX);
  const relevant = [
    ...changed.filter((each) => !crowding.includes(each)),
    ...requestDifferences.filter(isPrimaryStatistic),
    ...others,
  ].filter(({ interval }) => interval !== null);
  const charts = [...new Map(relevant.map((each) => [each.key, each])).values()]
    .map((each) => ({ each, curves: curvesOf(runs, each) }))
    .filter(({ curves }) => curves.some((curve) => curve !== undefined))
    .slice(0, CHARTS_MAX)
    .map(({ each, curves }) => {
      const lines = runs.map(({ summary }, index) => {
        const curve = curves[index] ?? [];
        return line(index, measuredMsOf(summary) / curve.length, curve, summary.run.durationMs - measuredMsOf(summary));
      });
      return chart({ title: differenceName(each), x, y: unitAxis(each.unit), lines });
    });
  const loads = runs.map(({ summary: { load } }, index) => line(index, load.curve.stepMs, load.curve.active));
  return grid([chart({ title: 'active virtual users', x, y: unitAxis('count'), lines: loads }), ...charts]);
}

/** Shows the notable differences and each request's main latencies, and folds the other values. */
function differencesOf({ comparison, budget }: EvaluatedRun, subject: Difference['of'] | 'server'): HtmlContent {
  const ofSubject = withoutBudgeted(comparison, budget).differences.filter((each) => (each.isServer ? 'server' : each.of) === subject);
  const notable = notableDifferences(comparison, budget);
  const isShown = (each: Difference): boolean => notable.includes(each) || (subject === 'request' && isPrimaryStatistic(each));
  const { shown = [], folded = [] } = Object.groupBy(ofSubject, (each) => (isShown(each) ? 'shown' : 'folded'));
  const label = `${plural(folded.length, shown.length > 0 ? 'other value' : 'value')}: ${verdictCounts({ ...comparison, differences: folded })}`;
  return [modelTable(differenceTable(shown), 12), collapsible(label, modelTable(differenceTable(folded)))];
}

/** By the label of a run, the verdict with which its command exited. A compared run has only the verdict without the gate. */
export type FinalVerdicts = ReadonlyMap<string, Verdict>;

/** As in a run, a budget decides the verdict of a run that otherwise passed. Returns an empty text if the result is unknown. */
function finalOutcomeOf(run: ComparedRun | EvaluatedRun, finalVerdicts: FinalVerdicts): string {
  const { verdict } = run.summary;
  if ('budget' in run && run.budget !== null)
    return verdict.exit === 'pass' ? budgetOutcome(run.budget).word.toLowerCase() : outcomeOf(verdict);
  const stored = finalVerdicts.get(run.label);
  return stored === undefined ? '' : outcomeOf(stored);
}

function runTable(runs: readonly ComparedRun[], finalVerdicts: FinalVerdicts): HtmlContent {
  const showsFinal = runs.some((run) => !['', outcomeOf(run.summary.verdict)].includes(finalOutcomeOf(run, finalVerdicts)));
  const rows = runs.map((compared) => {
    const { run, verdict } = compared.summary;
    const final = showsFinal ? [finalOutcomeOf(compared, finalVerdicts)] : [];
    return [compared.label, seriesLabel(run.scenario, run.tags), run.runId, ...final, outcomeOf(verdict), formatElapsed(run.durationMs)];
  });
  return table(['run', 'scenario', 'id', ...(showsFinal ? ['final verdict'] : []), 'verdict without the gate', '>length'], rows);
}

export function comparePage(first: ComparedRun, others: readonly EvaluatedRun[], finalVerdicts: FinalVerdicts = new Map()): string {
  const runs = [first, ...others];
  const each = (body: (run: EvaluatedRun) => HtmlContent): HtmlContent =>
    others.map((run) => (others.length === 1 ? body(run) : titled(run.label, body(run))));
  const comparisons = others.map(({ comparison }) => comparison);
  return htmlDocument({
    title: `${runs.at(-1)!.summary.run.scenario} compared`,
    subtitle: `against ${first.label}`,
    sections: [
      { title: 'Verdict', body: [others.map(outcome), runTable(runs, finalVerdicts)] },
      { title: 'Budgets', body: each(({ budget }) => modelTable(budgetTable(budget?.results ?? []), 12)) },
      { title: 'Requests', body: each((run) => differencesOf(run, 'request')) },
      { title: 'Delivery', body: each((run) => differencesOf(run, 'stream')) },
      { title: 'Servers', body: each((run) => differencesOf(run, 'server')) },
      { title: 'Over time', body: overlays(runs, comparisons) },
      { title: 'Metrics', body: each((run) => differencesOf(run, 'metric')) },
      { title: 'Method', body: METHOD.map(note) },
    ],
  });
}
