// Draws what a session received: its quality over time, who heard whom, and the recorded audio and picture.

import type { QualityPoint } from '../../../base/trace/session-history.ts';
import type { Example, ExampleMedia, HearingGrid } from '../../../stats/examples/example-types.ts';
import { formatClock, formatMs, formatPercent } from '../../../stats/units.ts';
import { gridTone } from '../view/grid-tone.ts';
import { element, legend, percent, remark, type ViewContent } from './element.ts';

/** An axis reaches at least `max`, so that a harmless value does not fill its chart. */
const MEASURES = [
  { key: 'score', title: 'Score', min: 1, max: 5, format: (score: number) => score.toFixed(1) },
  { key: 'lossFraction', title: 'Packet loss', min: 0, max: 0.05, format: formatPercent },
  { key: 'jitterMs', title: 'Jitter', min: 0, max: 20, format: formatMs },
  { key: 'delayMs', title: 'Delay', min: 0, max: 400, format: formatMs },
] as const;
const MEDIA = ['audio', 'video'] as const;

function qualityChart(points: readonly QualityPoint[], { key, title, min, max, format }: (typeof MEASURES)[number]): ViewContent {
  if (points.every((point) => point[key] === undefined)) return false;
  const top = Math.max(max, ...points.map((point) => point[key] ?? 0));
  const endMs = Math.max(1000, ...points.map(({ atMs }) => atMs));
  const x = ({ atMs }: QualityPoint): string => percent(atMs / endMs);
  const y = (value: number): string => percent((top - value) / (top - min));
  const drawPoint = (point: QualityPoint, index: number, line: readonly QualityPoint[]): ViewContent => {
    const [value, next = point] = [point[key], line[index + 1]];
    if (value === undefined) return false;
    const tooltip = element('title', '', `${point.media} at ${formatClock(point.atMs)}: ${value === null ? 'missing' : format(value)}`);
    if (value === null) return element('circle', { class: 'ex-missing', cx: x(point), cy: '100%', r: 4 }, tooltip);
    const nextValue = next[key];
    return [
      typeof nextValue === 'number' && element('line', { x1: x(point), y1: y(value), x2: x(next), y2: y(nextValue) }),
      element('circle', { cx: x(point), cy: y(value), r: 2.5 }, tooltip),
    ];
  };
  const rules = [min, (min + top) / 2, top].map((value) => [
    element('line', { class: 'ex-rule', x2: '100%', y1: y(value), y2: y(value) }),
    element('text', { x: -6, y: y(value), dy: 4, 'text-anchor': 'end' }, format(value)),
  ]);
  const ticks = [0, 1].map((end) =>
    element('text', { x: percent(end), y: '100%', dy: 17, 'text-anchor': 'middle' }, formatClock(end * endMs)),
  );
  const lines = MEDIA.map((media) => element('g', `ex-${media}`, points.filter((point) => point.media === media).map(drawPoint)));
  return element('div', '', remark(title), element('svg', { role: 'img', 'aria-label': `${title} over time` }, rules, ticks, lines));
}

export function qualityCharts(points: readonly QualityPoint[]): ViewContent {
  const media = MEDIA.filter((name) => points.some((point) => point.media === name));
  const charts = MEASURES.map((measure) => qualityChart(points, measure));
  return [element('div', 'ex-charts', charts), legend(points.some(({ score }) => score === null) ? [...media, 'missing'] : media)];
}

function heardCell(fraction: number | null): ViewContent {
  if (fraction === null) return element('td', 'ex-dim', '–');
  return element('td', `ex-${gridTone(fraction)}`, `${Math.round(fraction * 100)}%`);
}

const GRID_TEXTS = {
  audio: { corner: 'listener \\ speaker', legend: 'Each row shows how much a listener heard of each speaker.' },
  video: { corner: 'viewer \\ sender', legend: 'Each row shows how often a viewer saw each sender.' },
};

export function hearingGrid({ participants, heard, isPartial }: HearingGrid, medium: keyof typeof GRID_TEXTS = 'audio'): ViewContent {
  const titles = [GRID_TEXTS[medium].corner, ...participants.map((_, index) => `${index + 1}`)];
  const head = element(
    'tr',
    '',
    titles.map((title) => element('th', { scope: 'col' }, title)),
  );
  const rows = participants.map((name, index) =>
    element('tr', '', element('th', { scope: 'row' }, `${index + 1}. ${name}`), heard[index]?.map(heardCell)),
  );
  return [
    element('div', { class: 'ex-grid', tabindex: 0 }, element('table', '', element('tbody', '', head, rows))),
    remark(`${GRID_TEXTS[medium].legend} A dash means not expected or not measured.`, isPartial && ' The meeting had more participants.'),
  ];
}

const dataUrl = ({ mediaType, base64 }: ExampleMedia): string => `data:${mediaType};base64,${base64}`;

export const recordings = ({ audio, picture, mediaNotes = [] }: Example): ViewContent => [
  audio && [
    element('h4', '', `Received audio, at ${formatClock(audio.atMs)}`),
    element('audio', { controls: true, preload: 'metadata', 'aria-label': 'Received audio', src: dataUrl(audio) }),
  ],
  picture && [
    element('h4', '', `Received picture, at ${formatClock(picture.atMs)}`),
    element('img', { alt: 'A picture from the received video', src: dataUrl(picture) }),
  ],
  mediaNotes.map((note) => remark(note)),
];
