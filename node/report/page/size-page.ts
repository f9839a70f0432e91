// Renders the result of a capacity search as an HTML page: the capacity, throughput and latency against load with the
// fitted Universal Scalability Law, and all steps.

import { exitOf, isOfTarget } from '../size/answers.ts';
import type { Outcome, Sizing, Step } from '../size/types.ts';
import { fitLines, generatorLines, headline, limitLines, loadText, needLines, outcomeWord, UNIT_WORDS } from '../size/words.ts';
import { formatClock, formatMs, formatNumber } from '../units.ts';
import { unitAxis } from './axis.ts';
import { chart, type Line } from './chart.ts';
import { page } from './frame.ts';
import type { Content } from './html.ts';
import { badge, banner, grid, list, type Tone, table } from './parts.ts';

const TONES: Readonly<Record<Outcome, Tone>> = { held: 'good', broke: 'bad', generator: 'warn', unsettled: 'warn', unjudged: 'warn' };

function pointsOf(steps: readonly Step[], read: (step: Step) => number | null): Line[] {
  const sorted = steps.filter(isOfTarget).sort((a, b) => a.load - b.load);
  return [...Map.groupBy(sorted, ({ outcome }) => outcome)].map(([name, own]) => ({
    name,
    x: own.map(({ load }) => load),
    y: own.map(read),
    style: 'points',
    color: name === 'held' ? 1 : 3,
  }));
}

function plots({ steps, fit, carries, unit }: Sizing): Content {
  if (!steps.some((step) => isOfTarget(step) && step.latencyMs !== null)) return null;
  const curve = fit?.curve ?? [];
  const x = { format: formatNumber, label: UNIT_WORDS[unit], min: 0, max: Math.max(...[...steps, ...curve].map(({ load }) => load)) };
  const marks = carries === null ? [] : [{ at: carries.load, text: `capacity ${loadText(carries.load, unit)}` }];
  const law: Line = {
    name: 'Universal Scalability Law, 95 % interval',
    x: curve.map(({ load }) => load),
    y: curve.map(({ value }) => value),
    low: curve.map(({ low }) => low),
    high: curve.map(({ high }) => high),
    style: 'dashed',
    color: 0,
  };
  const lines = [...(fit === null ? [] : [law]), ...pointsOf(steps, ({ throughputPerS }) => throughputPerS)];
  return grid([
    chart({ title: 'Successful requests per second', x, y: { format: formatNumber }, lines, marks }),
    chart({ title: 'Mean latency', x, y: unitAxis('ms'), lines: pointsOf(steps, ({ latencyMs }) => latencyMs), marks }),
  ]);
}

const rowOf = (step: Step): Content[] => [
  formatNumber(step.load),
  badge(TONES[step.outcome], outcomeWord(step)),
  formatNumber(step.throughputPerS),
  step.latencyMs === null ? '' : formatMs(step.latencyMs),
  `${formatClock(step.fromS * 1000)} to ${formatClock(step.untilS * 1000)}`,
  step.why,
];

export function sizePage(sizing: Sizing): string {
  const { scenario, steps, unit, upTo, ending, notes } = sizing;
  const tone = ending === 'done' && exitOf(sizing) === 'pass' ? 'good' : 'warn';
  const heads = [`>${UNIT_WORDS[unit]}`, 'outcome', '>successful requests/s', '>mean latency', 'measured during', 'reason'];
  return page({
    title: `Capacity of ${scenario}`,
    subtitle: `searched up to ${loadText(upTo, unit)}`,
    sections: [
      { title: 'Capacity', body: banner(tone, headline(sizing), list(limitLines(sizing))) },
      { title: 'Requirements', body: list(needLines(sizing)) },
      { title: 'Scalability', body: [plots(sizing), list(fitLines(sizing))] },
      { title: 'Steps', body: table(heads, steps.map(rowOf)) },
      { title: 'Load generator', body: list(generatorLines(sizing)) },
      { title: 'Notes', body: list(notes) },
    ],
  });
}
