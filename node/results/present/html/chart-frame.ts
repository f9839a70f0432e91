// Draws the frame of a chart: title, axes, bands, annotations and legend. The plot is an SVG that stretches to any
// size. The labels are HTML, so they keep their font size on a phone and on paper without a script.

import type { Scale } from './axis.ts';
import type { HtmlTone } from './components.ts';
import { type Html, type HtmlContent, html } from './html.ts';

export interface ChartBand {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  readonly tone: HtmlTone;
}

export interface ChartAnnotation {
  readonly at: number;
  readonly text: string;
}

export interface ChartBackground {
  readonly bands?: readonly ChartBand[];
  readonly annotations?: readonly ChartAnnotation[];
}

interface ChartFrameInit extends ChartBackground {
  readonly title: string;
  readonly x: Scale;
  readonly y: Scale;
  readonly drawing: HtmlContent;
  readonly legend: HtmlContent;
}

/** Width and height of the SVG view box. Coordinates are integers. */
export const VIEW_BOX_SIZE = 2000;
/** More annotations would hide the lines. Above this limit none is drawn, and the legend shows their number. */
const ANNOTATIONS_MAX = 40;
const BAND_WIDTH_MIN = 4;
const NAMED_MAX = 3;
const LABEL_LENGTH_MAX = 80;

export const toSvgX = (position: number): number => Math.round(Math.max(0, Math.min(1, position)) * VIEW_BOX_SIZE);
export const toSvgY = (position: number): number => VIEW_BOX_SIZE - toSvgX(position);

const truncateLabel = (text: string): string => (text.length > LABEL_LENGTH_MAX ? `${text.slice(0, LABEL_LENGTH_MAX)}…` : text);

export const legendKey = (className: string, text: string): Html => html`<span><i class="${className}"></i>${truncateLabel(text)}</span>`;

function namesOf(items: readonly { readonly text: string }[]): string {
  const texts = [...new Set(items.map(({ text }) => text))];
  return texts.length > NAMED_MAX ? `${texts[0]} and ${texts.length - 1} more` : texts.join(', ');
}

/**
 * Merges adjacent bands, which limits their number. If there are many, they are drawn as a strip at the top so that
 * they do not tint the whole chart.
 */
function bandsPath(bands: readonly ChartBand[], x: Scale): string {
  const spans: { left: number; right: number }[] = [];
  for (const { from, to } of bands.toSorted((leftBand, rightBand) => leftBand.from - rightBand.from)) {
    const left = toSvgX(x.positionOf(from));
    const right = Math.max(left + BAND_WIDTH_MIN, toSvgX(x.positionOf(to)));
    const last = spans.at(-1);
    if (last !== undefined && left <= last.right + BAND_WIDTH_MIN) last.right = Math.max(last.right, right);
    else spans.push({ left, right });
  }
  const height = bands.length > ANNOTATIONS_MAX ? VIEW_BOX_SIZE / 25 : VIEW_BOX_SIZE;
  return spans.map(({ left, right }) => `M${left} 0H${right}V${height}H${left}z`).join('');
}

export function chartFrame({ title, x, y, drawing, legend, bands = [], annotations = [] }: ChartFrameInit): Html {
  const byTone = [...Map.groupBy(bands, ({ tone }) => tone)];
  const drawn = annotations.length > ANNOTATIONS_MAX ? [] : annotations;
  const ticks = (scale: Scale, side: string): Html[] =>
    scale.ticks.map(({ share: position, text }) => html`<span style="${side}:${(position * 100).toFixed(1)}%">${text}</span>`);
  const gutter = Math.max(6, ...y.ticks.map(({ text }) => text.length)) + 1;
  return html`<figure><figcaption><b>${title} <small>${y.label}</small></b>${legend}
<span class="events">${byTone.map(([tone, items]) => legendKey(`band ${tone}`, namesOf(items)))}
${annotations.length > 0 && legendKey('mark', drawn.length > 0 ? namesOf(drawn) : `${annotations.length} events, too many to draw`)}</span></figcaption>
<div class="plot" style="--gutter:${gutter}ch"><div class="y">${ticks(y, 'bottom')}</div><div class="x">${ticks(x, 'left')}</div>
<svg viewBox="0 0 ${VIEW_BOX_SIZE} ${VIEW_BOX_SIZE}" preserveAspectRatio="none" role="img" aria-label="${title}">
<path class="rule" d="${y.ticks.map(({ share: position }) => `M0 ${toSvgY(position)}H${VIEW_BOX_SIZE}`)}"/>
${byTone.map(([tone, items]) => html`<path class="band ${tone}" d="${bandsPath(items, x)}"/>`)}${drawing}
${drawn.map(({ at, text }) => html`<path class="mark" d="M${toSvgX(x.positionOf(at))} 0V${VIEW_BOX_SIZE}"><title>${truncateLabel(text)}</title></path>`)}
</svg></div>${x.label !== undefined && html`<p class="axis">${x.label}</p>`}</figure>`;
}
