// The page of a trend: which build stepped, each figure over the runs with its levels, and which runs these are.

import { RUNS_MIN } from '../trend/steps.ts';
import { regressionsOf } from '../trend/trend.ts';
import type { Trend, TrendFigure, TrendStep } from '../trend/types.ts';
import { finding, intervalWords, levelWords, scope, sizeWords, stateWords } from '../trend/words.ts';
import { unitAxis } from './axis.ts';
import { chart } from './chart.ts';
import { page } from './frame.ts';
import type { Content } from './html.ts';
import { badge, banner, grid, leftOut, longTable, note } from './parts.ts';

/** Of a section. */
const CHARTS_MAX = 24;

function figureChart({ runs, steps: all }: Trend, { what, unit, values }: TrendFigure): Content {
  const steps = all.filter((step) => step.what === what).reverse();
  const numbers = runs.map((_, index) => index + 1);
  const level = {
    name: 'level',
    x: [1, ...steps.flatMap(({ run }) => [run + 0.5, run + 0.5]), runs.length],
    y: [steps[0]?.before ?? null, ...steps.flatMap(({ before, after }) => [before, after]), steps.at(-1)?.after ?? null],
  };
  const ticks = numbers.filter((number) => number % Math.ceil(runs.length / 6) === 0);
  return chart({
    title: what,
    x: { format: String, label: 'run', min: 0.5, max: runs.length + 0.5, ticks },
    y: unitAxis(unit),
    lines: [{ name: 'run', x: numbers, y: values, style: 'points' }, ...(steps.length === 0 ? [] : [level])],
    marks: steps.map((step) => ({ at: step.run + 0.5, text: `${runs[step.run]!.label}: ${sizeWords(step)}` })),
  });
}

const stepRow = ({ runs }: Trend, step: TrendStep): Content[] => [
  runs[step.run]!.label,
  step.what,
  sizeWords(step),
  badge(step.state === 'undone' ? 'calm' : step.isWorse ? 'bad' : 'good', stateWords(step)),
  levelWords(step),
  intervalWords(step),
  step.p < 0.001 ? '< 0.001' : step.p.toFixed(3),
  runs[step.runBefore]!.label,
];

export function trendPage(trend: Trend): string {
  const { runs, steps, figures } = trend;
  const charts = (shown: readonly TrendFigure[]): Content => [
    grid(shown.slice(0, CHARTS_MAX).map((figure) => figureChart(trend, figure))),
    leftOut(shown.length - CHARTS_MAX, 'Figures'),
  ];
  const stepped = new Set(steps.flatMap((step) => figures.filter(({ what }) => what === step.what)));
  const others = figures.filter((figure) => !stepped.has(figure) && figure.values.some(Boolean));
  const tone = regressionsOf(trend).length > 0 ? 'bad' : runs.length < RUNS_MIN || trend.isNewestLeftOut ? 'warn' : 'good';
  const stepRows = steps.map((step) => stepRow(trend, step));
  const stepHeads = ['Build', 'Figure', '>Step', 'Verdict', '>Level', '>95 % interval', '>p', 'Build before'];
  const timeOf = (wallMs: number): string => new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ');
  const runRows = runs.map(({ label, startedWallMs, where }, index) => [index + 1, label, timeOf(startedWallMs), where]).reverse();
  const leftRows = trend.leftOut.map(({ where, why }) => [where, why]).reverse();
  return page({
    title: `Trend of ${trend.scenario}`,
    sections: [
      {
        title: 'Steps',
        body: [banner(tone, finding(trend), scope(trend)), longTable(stepHeads, stepRows), note(trend.method), charts([...stepped])],
      },
      { title: 'Left out', body: longTable(['Run', 'Why'], leftRows) },
      { title: 'Without a step', body: charts(others) },
      { title: 'Runs', body: longTable(['>Run', 'Build', 'Started (UTC)', 'Where'], runRows) },
    ],
  });
}
