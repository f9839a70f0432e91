// Renders the result of a capacity search as an HTML page: the capacity, throughput and latency against load with the
// fitted Universal Scalability Law, and all steps.

import { formatClock, formatMs, formatNumber } from '../../../stats/units.ts';
import { measuresTarget, sizingExitOf } from '../../explain/capacity/results.ts';
import type { SearchStep, SearchStepOutcome, Sizing } from '../../explain/capacity/types.ts';
import {
  bottleneckLines,
  fitLines,
  formatSearchLoad,
  generatorLines,
  LOAD_UNIT_LABELS,
  limitLines,
  requiredCapacityLines,
  sizingHeadline,
  stepOutcomeLabel,
} from '../view/capacity.ts';
import { unitAxis } from './axis.ts';
import { type ChartLine, chart } from './chart.ts';
import { badge, banner, grid, type HtmlTone, list, table } from './components.ts';
import { htmlDocument } from './document.ts';
import type { HtmlContent } from './html.ts';

const TONES: Readonly<Record<SearchStepOutcome, HtmlTone>> = {
  held: 'good',
  broke: 'bad',
  generator: 'warn',
  unsettled: 'warn',
  unjudged: 'warn',
};

function pointsOf(steps: readonly SearchStep[], read: (step: SearchStep) => number | null): ChartLine[] {
  const sorted = steps.filter(measuresTarget).sort((a, b) => a.load - b.load);
  return [...Map.groupBy(sorted, ({ outcome }) => outcome)].map(([name, outcomeSteps]) => ({
    name,
    x: outcomeSteps.map(({ load }) => load),
    y: outcomeSteps.map(read),
    style: 'points',
    color: name === 'held' ? 1 : 3,
  }));
}

function plots({ steps, fit, carries, unit }: Sizing): HtmlContent {
  if (!steps.some((step) => measuresTarget(step) && step.latencyMs !== null)) return null;
  const curve = fit?.curve ?? [];
  const x = { format: formatNumber, label: LOAD_UNIT_LABELS[unit], min: 0, max: Math.max(...[...steps, ...curve].map(({ load }) => load)) };
  const annotations = carries === null ? [] : [{ at: carries.load, text: `capacity ${formatSearchLoad(carries.load, unit)}` }];
  const uslCurve: ChartLine = {
    name: 'Universal Scalability Law, 95 % interval',
    x: curve.map(({ load }) => load),
    y: curve.map(({ value }) => value),
    low: curve.map(({ low }) => low),
    high: curve.map(({ high }) => high),
    style: 'dashed',
    color: 0,
  };
  const lines = [...(fit === null ? [] : [uslCurve]), ...pointsOf(steps, ({ throughputPerS }) => throughputPerS)];
  return grid([
    chart({ title: 'Successful requests per second', x, y: { format: formatNumber }, lines, annotations }),
    chart({ title: 'Mean latency', x, y: unitAxis('ms'), lines: pointsOf(steps, ({ latencyMs }) => latencyMs), annotations }),
  ]);
}

const rowOf = (step: SearchStep): HtmlContent[] => [
  formatNumber(step.load),
  badge(TONES[step.outcome], stepOutcomeLabel(step)),
  formatNumber(step.throughputPerS),
  step.latencyMs === null ? '' : formatMs(step.latencyMs),
  `${formatClock(step.fromS * 1000)} to ${formatClock(step.untilS * 1000)}`,
  step.why,
];

export function sizePage(sizing: Sizing): string {
  const { scenario, steps, unit, upTo, ending, notes } = sizing;
  const tone = ending === 'done' && sizingExitOf(sizing) === 'pass' ? 'good' : 'warn';
  const headers = [`>${LOAD_UNIT_LABELS[unit]}`, 'outcome', '>successful requests/s', '>mean latency', 'measured during', 'reason'];
  return htmlDocument({
    title: `Capacity of ${scenario}`,
    subtitle: `searched up to ${formatSearchLoad(upTo, unit)}`,
    sections: [
      { title: 'Capacity', body: banner(tone, sizingHeadline(sizing), list(limitLines(sizing))) },
      { title: 'Bottleneck', body: list(bottleneckLines(sizing)) },
      { title: 'Requirements', body: list(requiredCapacityLines(sizing)) },
      { title: 'Scalability', body: [plots(sizing), list(fitLines(sizing))] },
      { title: 'Steps', body: table(headers, steps.map(rowOf)) },
      { title: 'Load generator', body: list(generatorLines(sizing)) },
      { title: 'Notes', body: list(notes) },
    ],
  });
}
