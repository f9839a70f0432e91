// The building blocks of HTML pages, other than charts. A component without content renders as nothing, so empty
// sections disappear. A component that truncates its content states how much it omitted.

import { formatCount } from '../units.ts';
import { isNumeric, type Table, type TableColumn, type WebCell, webTable } from '../view/table.ts';
import { type Content, type Html, html, render } from './html.ts';

export type Tone = 'good' | 'warn' | 'bad' | 'calm';
export type Fact = readonly [label: string, value: Content];
type Rows = readonly (readonly Content[])[];

/** Allows one row for each node of a large swarm, at about 300 kB. */
const ROWS_MAX = 1000;

const isSomething = (content: Content): boolean => render(content) !== '';

export const badge = (tone: Tone, text: Content): Html => html`<span class="badge ${tone}">${text}</span>`;
export const note = (text: Content): Html => html`<p class="note">${text}</p>`;
export const code = (text: string): Html => html`<code>${text}</code>`;
export const grid = (charts: Content): Content => isSomething(charts) && html`<div class="charts">${charts}</div>`;
export const titled = (title: string, body: Content): Content => isSomething(body) && html`<h3>${title}</h3>${body}`;

export const banner = (tone: Tone, headline: Content, body?: Content): Html =>
  html`<div class="banner ${tone}"><strong>${headline}</strong><div>${body}</div></div>`;

export const fold = (label: Content, body: Content): Content =>
  isSomething(body) && html`<details><summary>${label}</summary>${body}</details>`;

export const leftOut = (count: number, what: string): Content =>
  count > 0 && note(`${what} that are not shown here: ${formatCount(count)}. They are included in the JSON output.`);

export const list = (items: readonly Content[]): Content =>
  items.length > 0 &&
  html`<ul>${items.slice(0, ROWS_MAX).map((item) => html`<li>${item}</li>`)}</ul>${leftOut(items.length - ROWS_MAX, 'Lines')}`;

function terms(look: string, all: readonly Fact[]): Content {
  const items = all.filter(([, value]) => isSomething(value)).map(([label, value]) => html`<div><dt>${label}</dt><dd>${value}</dd></div>`);
  return items.length > 0 && html`<dl class="${look}">${items}</dl>`;
}

export const facts = (all: readonly Fact[]): Content => terms('facts', all);
export const tiles = (all: readonly Fact[], look?: 'key'): Content => terms(look === undefined ? 'tiles' : `tiles ${look}`, all);

/** A header that begins with `>` marks a numeric, right-aligned column. */
export function table(heads: readonly string[], rows: Rows): Content {
  if (rows.length === 0) return null;
  const looks = heads.map((head) => head.startsWith('>') && html` class="n"`);
  const head = heads.map((text, column) => html`<th${looks[column]}>${text.replace(/^>/, '')}</th>`);
  const body = rows.slice(0, ROWS_MAX).map((row) => html`<tr>${row.map((cell, column) => html`<td${looks[column]}>${cell}</td>`)}</tr>\n`);
  return [
    html`<div class="scroll" tabindex="0"><table><thead><tr>${head}</tr></thead><tbody>${body}</tbody></table></div>`,
    leftOut(rows.length - ROWS_MAX, 'Rows'),
  ];
}

/** Shows the first rows and collapses the others, unless only a few remain. */
export function longTable(heads: readonly string[], rows: Rows, openCount = 12): Content {
  if (rows.length <= openCount * 1.5) return table(heads, rows);
  return [
    table(heads, rows.slice(0, openCount)),
    fold(`${formatCount(rows.length - openCount)} more`, table(heads, rows.slice(openCount))),
  ];
}

/** Gives a sentence in a table a minimum width, so that a narrow screen does not wrap it after every word. */
export const prose = (text: Content): Html => html`<span class="prose">${text}</span>`;

function modelCell({ text, note, tone }: WebCell, column: TableColumn | undefined): Content {
  const color = tone === 'good' || tone === 'warn' || tone === 'bad' ? tone : null;
  if (column?.kind === 'status') return badge(color ?? 'calm', text);
  const content = [color === null ? text : html`<span class="${color}">${text}</span>`, note !== '' && html` <small>${note}</small>`];
  return column?.kind === 'prose' ? prose(content) : content;
}

/** Draws a table of ../view. With `openCount`, the rows after that many are collapsed, as in `longTable`. */
export function modelTable(model: Table, openCount = Number.POSITIVE_INFINITY): Content {
  const { columns, rows } = webTable(model);
  const heads = columns.map((column) => `${isNumeric(column) ? '>' : ''}${column.title}`);
  const cells = rows.map((row) => row.map((cell, index) => modelCell(cell, columns[index])));
  return longTable(heads, cells, openCount);
}
