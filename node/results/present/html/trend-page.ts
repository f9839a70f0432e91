// Renders a trend as an HTML page: step changes and drifts, a chart of each metric across the runs, and the list of runs.

import { RUNS_MIN } from '../../explain/trend/steps.ts';
import { hasRegressed } from '../../explain/trend/trend.ts';
import type { Trend, TrendChanges, TrendDrift, TrendMetric, TrendStep } from '../../explain/trend/types.ts';
import {
  formatChangeInterval,
  formatChangeLevels,
  formatChangeSize,
  formatChangeState,
  formatDriftRange,
  serverChangeLines,
  trendFinding,
  trendScope,
} from '../view/trend.ts';
import { unitAxis } from './axis.ts';
import { chart } from './chart.ts';
import { badge, banner, collapsible, grid, list, longTable, note, omittedNote } from './components.ts';
import { htmlDocument } from './document.ts';
import type { HtmlContent } from './html.ts';

/** Maximum number of charts in one section. */
const CHARTS_MAX = 24;

function metricChart({ runs, steps: allSteps, drifts }: Trend, { what, unit, values }: TrendMetric): HtmlContent {
  const steps = allSteps.filter((step) => step.what === what).reverse();
  const numbers = runs.map((_, index) => index + 1);
  const level = {
    name: 'level',
    x: [1, ...steps.flatMap(({ run }) => [run + 0.5, run + 0.5]), runs.length],
    y: [steps[0]?.before ?? null, ...steps.flatMap(({ before, after }) => [before, after]), steps.at(-1)?.after ?? null],
  };
  const slopes = drifts
    .filter((drift) => drift.what === what)
    .map(({ fromRun, toRun, before, after }) => ({ name: 'drift', x: [fromRun + 1, toRun + 1], y: [before, after] }));
  const ticks = numbers.filter((number) => number % Math.ceil(runs.length / 6) === 0);
  return chart({
    title: what,
    x: { format: String, label: 'run', min: 0.5, max: runs.length + 0.5, ticks },
    y: unitAxis(unit),
    lines: [{ name: 'run', x: numbers, y: values, style: 'points' }, ...(steps.length === 0 || slopes.length > 0 ? slopes : [level])],
    annotations: steps.map((step) => ({ at: step.run + 0.5, text: `${runs[step.run]!.label}: ${formatChangeSize(step)}` })),
  });
}

const changeCells = (change: TrendStep | TrendDrift): HtmlContent[] => [
  change.what,
  formatChangeSize(change),
  badge(change.state === 'undone' ? 'calm' : change.isWorse ? 'bad' : 'good', formatChangeState(change)),
  formatChangeLevels(change),
  formatChangeInterval(change),
  change.p < 0.001 ? '< 0.001' : change.p.toFixed(3),
];

const changeHeaders = (kind: string): string[] => ['Metric', `>${kind}`, 'Verdict', '>Level', '>95 % interval', '>p'];

const changedOf = ({ steps, drifts, figures }: TrendChanges): TrendMetric[] => [
  ...new Set([...steps, ...drifts].flatMap((change) => figures.filter(({ what }) => what === change.what))),
];

function unchangedOf(changes: TrendChanges): TrendMetric[] {
  const changed = changedOf(changes);
  return changes.figures.filter((statistic) => !changed.includes(statistic) && statistic.values.some(Boolean));
}

export function trendPage(trend: Trend): string {
  const { runs, steps, drifts } = trend;
  const charts = (shown: readonly TrendMetric[], changes: TrendChanges = trend): HtmlContent => [
    grid(shown.slice(0, CHARTS_MAX).map((statistic) => metricChart({ ...trend, ...changes }, statistic))),
    omittedNote(shown.length - CHARTS_MAX, 'Charts'),
  ];
  const { servers = { figures: [], steps: [], drifts: [] } } = trend;
  const tone =
    hasRegressed(trend) || trend.unmeasured !== undefined ? 'bad' : runs.length < RUNS_MIN || trend.isNewestLeftOut ? 'warn' : 'good';
  // With too few runs, no metric was tested for a change.
  const otherMetrics = runs.length < RUNS_MIN ? 'Metrics' : 'Unchanged metrics';
  const stepRows = steps.map((step) => [runs[step.run]!.label, ...changeCells(step), runs[step.runBefore]!.label]);
  const driftRows = drifts.map((drift) => [formatDriftRange(trend, drift), ...changeCells(drift)]);
  const timeOf = (wallMs: number): string => new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ');
  const runRows = runs.map(({ label, startedWallMs, where }, index) => [index + 1, label, timeOf(startedWallMs), where]).reverse();
  const excludedRows = trend.leftOut.map(({ where, why }) => [where, why]).reverse();
  return htmlDocument({
    title: `Trend of ${trend.scenario}`,
    sections: [
      {
        title: 'Steps and drifts',
        body: [
          banner(tone, trendFinding(trend), trendScope(trend)),
          longTable(['Build', ...changeHeaders('Step'), 'Build before'], stepRows),
          longTable(['Builds', ...changeHeaders('Drift')], driftRows),
          ...(trend.notes ?? []).map((text) => note(text)),
          note(trend.method),
          charts(changedOf(trend)),
        ],
      },
      {
        title: 'Servers',
        body: [
          list(serverChangeLines(trend)),
          charts(changedOf(servers), servers),
          collapsible(`${otherMetrics} of the servers`, charts(unchangedOf(servers), servers)),
        ],
      },
      { title: 'Excluded runs', body: longTable(['Run', 'Reason'], excludedRows) },
      { title: otherMetrics, body: charts(unchangedOf(trend)) },
      { title: 'Runs', body: longTable(['>Run', 'Build', 'Started (UTC)', 'Location'], runRows) },
    ],
  });
}
