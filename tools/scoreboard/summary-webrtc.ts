// WebRTC in a summary: simulated participants compared with real browsers, and the streams with the lowest scores.

import { clean } from '../../node/base/clean-text.ts';
import type { Summary } from '../../node/report/summary-types.ts';
import { formatValue } from '../../node/report/units.ts';
import { heading, type Page } from './page.ts';
import { type Cell, type Column, renderTable } from './table.ts';
import { truncate } from './text.ts';

const BROWSER_COLUMNS: readonly Column[] = [
  { title: '', align: 'left' },
  { title: '', align: 'left', isFlexible: true },
  { title: 'browsers', align: 'right' },
  { title: 'simulated', align: 'right' },
  { title: 'tolerance', align: 'right' },
];
const PAIR_COLUMNS: readonly Column[] = [
  { title: 'publisher', align: 'left', isFlexible: true },
  { title: 'subscriber', align: 'left' },
  { title: 'media', align: 'left' },
  { title: 'score', align: 'right' },
];

const tableLines = (columns: readonly Column[], rows: Cell[][], { edge, style }: Page): string[] =>
  renderTable({ columns, width: edge - 2, indent: 4, paintTitle: style.dim, hasTitles: true }, rows);

export function browserLines({ webrtc }: Summary, page: Page): string[] {
  if (webrtc === undefined || webrtc.besideBrowsers.length === 0) return [];
  const { style } = page;
  const rows = webrtc.besideBrowsers.map(({ metric, unit, browsers, light, differenceMax, isAlike }) => [
    isAlike ? { text: '✓', paint: style.good } : { text: '✗', paint: style.bad },
    { text: clean(metric) },
    { text: formatValue(browsers, unit) },
    { text: formatValue(light, unit) },
    { text: formatValue(differenceMax, unit), paint: style.dim },
  ]);
  const note = webrtc.besideBrowsers.every(({ isAlike }) => isAlike)
    ? 'simulated participants match'
    : 'simulated participants do not match';
  return [heading('BROWSER COMPARISON', note, page), ...tableLines(BROWSER_COLUMNS, rows, page)];
}

export function pairLines({ webrtc }: Summary, page: Page): string[] {
  if (webrtc === undefined || webrtc.worstPairs.length === 0) return [];
  const rows = webrtc.worstPairs.map(({ publisher, subscriber, media, score }) => [
    { text: clean(publisher) },
    { text: truncate(clean(subscriber), 28), paint: page.style.name },
    { text: clean(media), paint: page.style.dim },
    { text: formatValue(score, 'mos') },
  ]);
  return [heading('WORST STREAMS', 'lowest score in any 5 s, from 1 (bad) to 5', page), ...tableLines(PAIR_COLUMNS, rows, page)];
}
