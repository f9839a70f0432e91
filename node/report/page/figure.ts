// Draws the frame of a chart: title, axes, bands, annotations and legend. The plot is an SVG that stretches to any
// size. The labels are HTML, so they keep their font size on a phone and on paper without a script.

import type { Scale } from './axis.ts';
import { type Content, type Html, html } from './html.ts';
import type { Tone } from './parts.ts';

export interface Band {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  readonly tone: Tone;
}

export interface Mark {
  readonly at: number;
  readonly text: string;
}

export interface Backdrop {
  readonly bands?: readonly Band[];
  readonly marks?: readonly Mark[];
}

interface FigureInit extends Backdrop {
  readonly title: string;
  readonly x: Scale;
  readonly y: Scale;
  readonly drawing: Content;
  readonly legend: Content;
}

/** Width and height of the SVG view box. Coordinates are integers. */
export const SIDE = 2000;
/** More annotations would hide the lines. Above this limit none is drawn, and the legend shows their number. */
const MARKS_MAX = 40;
const BAND_WIDTH_MIN = 4;
const NAMED_MAX = 3;
const LABEL_LENGTH_MAX = 80;

export const across = (share: number): number => Math.round(Math.max(0, Math.min(1, share)) * SIDE);
export const down = (share: number): number => SIDE - across(share);

const short = (text: string): string => (text.length > LABEL_LENGTH_MAX ? `${text.slice(0, LABEL_LENGTH_MAX)}…` : text);

export const legendKey = (look: string, text: string): Html => html`<span><i class="${look}"></i>${short(text)}</span>`;

function namesOf(all: readonly { readonly text: string }[]): string {
  const texts = [...new Set(all.map(({ text }) => text))];
  return texts.length > NAMED_MAX ? `${texts[0]} and ${texts.length - 1} more` : texts.join(', ');
}

/**
 * Merges adjacent bands, which limits their number. If there are many, they are drawn as a strip at the top so that
 * they do not tint the whole chart.
 */
function bandsPath(bands: readonly Band[], x: Scale): string {
  const spans: { left: number; right: number }[] = [];
  for (const { from, to } of bands.toSorted((one, other) => one.from - other.from)) {
    const left = across(x.shareOf(from));
    const right = Math.max(left + BAND_WIDTH_MIN, across(x.shareOf(to)));
    const last = spans.at(-1);
    if (last !== undefined && left <= last.right + BAND_WIDTH_MIN) last.right = Math.max(last.right, right);
    else spans.push({ left, right });
  }
  const height = bands.length > MARKS_MAX ? SIDE / 25 : SIDE;
  return spans.map(({ left, right }) => `M${left} 0H${right}V${height}H${left}z`).join('');
}

export function figure({ title, x, y, drawing, legend, bands = [], marks = [] }: FigureInit): Html {
  const byTone = [...Map.groupBy(bands, ({ tone }) => tone)];
  const drawn = marks.length > MARKS_MAX ? [] : marks;
  const ticks = (scale: Scale, side: string): Html[] =>
    scale.ticks.map(({ share, text }) => html`<span style="${side}:${(share * 100).toFixed(1)}%">${text}</span>`);
  const gutter = Math.max(6, ...y.ticks.map(({ text }) => text.length)) + 1;
  return html`<figure><figcaption>${title} <small>${y.label}</small></figcaption>
<div class="plot" style="margin-left:${gutter}ch"><div class="y">${ticks(y, 'bottom')}</div><div class="x">${ticks(x, 'left')}</div>
<svg viewBox="0 0 ${SIDE} ${SIDE}" preserveAspectRatio="none" role="img" aria-label="${title}">
<path class="rule" d="${y.ticks.map(({ share }) => `M0 ${down(share)}H${SIDE}`)}"/>
${byTone.map(([tone, all]) => html`<path class="band ${tone}" d="${bandsPath(all, x)}"/>`)}${drawing}
${drawn.map(({ at, text }) => html`<path class="mark" d="M${across(x.shareOf(at))} 0V${SIDE}"><title>${short(text)}</title></path>`)}
</svg></div><div>${x.label !== undefined && html`<p class="axis">${x.label}</p>`}
<p class="legend">${legend}${byTone.map(([tone, all]) => legendKey(`band ${tone}`, namesOf(all)))}
${marks.length > 0 && legendKey('mark', drawn.length > 0 ? namesOf(drawn) : `${marks.length} events, too many to draw`)}</p></div></figure>`;
}
