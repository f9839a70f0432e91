// The building blocks of HTML pages, other than charts. A component without content renders as nothing, so empty
// sections disappear. A component that truncates its content states how much it omitted.

import { formatCount } from '../../../stats/units.ts';
import { type ExampleTopic, panelIdOf } from '../examples/topics.ts';
import { isNumeric, type Table, type TableColumn, type WebCell, webTable } from '../view/table.ts';
import { type Html, type HtmlContent, html, renderHtml } from './html.ts';

export type HtmlTone = 'good' | 'warn' | 'bad' | 'calm';
export type LabeledValue = readonly [label: string, value: HtmlContent];
type Rows = readonly (readonly HtmlContent[])[];

/** Allows one row for each node of a large swarm, at about 300 kB. */
const ROWS_MAX = 1000;

const hasContent = (content: HtmlContent): boolean => renderHtml(content) !== '';

export const badge = (tone: HtmlTone, text: HtmlContent): Html => html`<span class="badge ${tone}">${text}</span>`;
export const note = (text: HtmlContent): Html => html`<p class="note">${text}</p>`;
export const code = (text: string): Html => html`<code>${text}</code>`;
export const grid = (charts: HtmlContent): HtmlContent => hasContent(charts) && html`<div class="charts">${charts}</div>`;
/** Stacks charts that have the same x axis, and labels that axis only once. */
export const stack = (charts: HtmlContent): HtmlContent => hasContent(charts) && html`<div class="stack">${charts}</div>`;
export const titled = (title: string, body: HtmlContent): HtmlContent => hasContent(body) && html`<h3>${title}</h3>${body}`;

export const banner = (tone: HtmlTone, headline: HtmlContent, body?: HtmlContent): Html =>
  html`<div class="banner ${tone}"><strong>${headline}</strong><div>${body}</div></div>`;

export const collapsible = (label: HtmlContent, body: HtmlContent): HtmlContent =>
  hasContent(body) && html`<details><summary>${label}</summary>${body}</details>`;

export const omittedNote = (count: number, noun: string): HtmlContent =>
  count > 0 && note(`${noun} that are not shown here: ${formatCount(count)}. They are included in the JSON output.`);

export const list = (items: readonly HtmlContent[]): HtmlContent =>
  items.length > 0 &&
  html`<ul>${items.slice(0, ROWS_MAX).map((item) => html`<li>${item}</li>`)}</ul>${omittedNote(items.length - ROWS_MAX, 'Lines')}`;

function definitionList(className: string, values: readonly LabeledValue[]): HtmlContent {
  const items = values
    .filter(([, value]) => hasContent(value))
    .map(([label, value]) => html`<div><dt>${label}</dt><dd>${value}</dd></div>`);
  return items.length > 0 && html`<dl class="${className}">${items}</dl>`;
}

export const labeledValues = (values: readonly LabeledValue[]): HtmlContent => definitionList('facts', values);
export const tiles = (values: readonly LabeledValue[]): HtmlContent => definitionList('tiles', values);

/** A header that begins with `>` marks a numeric, right-aligned column. */
export function table(headers: readonly string[], rows: Rows): HtmlContent {
  if (rows.length === 0) return null;
  const classNames = headers.map((head) => head.startsWith('>') && html` class="n"`);
  const head = headers.map((text, column) => html`<th${classNames[column]}>${text.replace(/^>/, '')}</th>`);
  const body = rows
    .slice(0, ROWS_MAX)
    .map((row) => html`<tr>${row.map((cell, column) => html`<td${classNames[column]}>${cell}</td>`)}</tr>\n`);
  return [
    html`<div class="scroll" tabindex="0"><table><thead><tr>${head}</tr></thead><tbody>${body}</tbody></table></div>`,
    omittedNote(rows.length - ROWS_MAX, 'Rows'),
  ];
}

/** Shows the first rows and collapses the others, unless only a few remain. */
export function longTable(headers: readonly string[], rows: Rows, openCount = 12): HtmlContent {
  if (rows.length <= openCount * 1.5) return table(headers, rows);
  return [
    table(headers, rows.slice(0, openCount)),
    collapsible(`${formatCount(rows.length - openCount)} more`, table(headers, rows.slice(openCount))),
  ];
}

/** Gives a sentence in a table a minimum width, so that a narrow screen does not wrap it after every word. */
export const prose = (text: HtmlContent): Html => html`<span class="prose">${text}</span>`;

/** Makes the text open a panel, if there is one. */
export const exampleLink = (text: string, panelId: string | undefined, title = 'Show examples'): HtmlContent =>
  panelId === undefined ? text : html`<button type="button" class="ex-link" title="${title}" popovertarget="${panelId}">${text}</button>`;

function modelCell(cell: WebCell, column: TableColumn | undefined, topics: readonly ExampleTopic[]): HtmlContent {
  const { note, tone } = cell;
  const text =
    cell.chartsId === undefined
      ? exampleLink(cell.text, panelIdOf(topics, cell.examples))
      : exampleLink(cell.text, cell.chartsId, 'Show charts');
  const color = tone === 'good' || tone === 'warn' || tone === 'bad' ? tone : null;
  if (column?.kind === 'status') return badge(color ?? 'calm', text);
  const content = [color === null ? text : html`<span class="${color}">${text}</span>`, note !== '' && html` <small>${note}</small>`];
  return column?.kind === 'prose' ? prose(content) : content;
}

/** Draws a table of ../view. With `openCount`, the rows after that many are collapsed, as in `longTable`. */
export function modelTable(model: Table, openCount = Number.POSITIVE_INFINITY, topics: readonly ExampleTopic[] = []): HtmlContent {
  const { columns, rows } = webTable(model);
  const headers = columns.map((column) => `${isNumeric(column) ? '>' : ''}${column.title}`);
  const cells = rows.map((row) => row.map((cell, index) => modelCell(cell, columns[index], topics)));
  return longTable(headers, cells, openCount);
}
