// Draws the tables of node/results/present/view in the terminal.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { filterColumns, isNumeric, type Table, type TableSection } from '../view/table.ts';
import { heading, type TerminalPage } from './page.ts';
import type { Style } from './style.ts';
import { renderTables, type TableInit, type TerminalColumn, type TerminalRow } from './table.ts';
import { displayWidth } from './text.ts';

/** Selects the terminal's columns and short texts, removes control characters, and turns tones into colors. */
function terminalTable(table: Table, style: Style): { columns: TerminalColumn[]; rows: TerminalRow[] } {
  const { columns, rows } = filterColumns(table, ({ only }) => only !== 'document');
  return {
    columns: columns.map((column) => ({
      ...column,
      title: column.isNote ? '' : (column.short ?? column.title),
      align: isNumeric(column) ? 'right' : 'left',
    })),
    rows: rows.map((row) =>
      row.map(({ text, short = text, tone, isBold }) => {
        const color = (plain: string): string => (tone === undefined ? plain : style[tone](plain));
        return {
          text: sanitizeLine(short),
          paint: isBold ? (plain: string) => style.bold(color(plain)) : color,
        };
      }),
    ),
  };
}

/** Draws tables that have the same columns, with each column at the same position in all of them. */
export function alignedTables(tables: readonly Table[], { truncateAt, style }: TerminalPage, options: Partial<TableInit> = {}): string[][] {
  const converted = tables.map((table) => terminalTable(table, style));
  const columns = converted[0]?.columns ?? [];
  const hasTitles = columns.some(({ title }) => title !== '');
  return renderTables(
    { columns, width: truncateAt - 2, indent: 4, paintTitle: style.dim, hasTitles, ...options },
    converted.map(({ rows }) => rows),
  );
}

export const tableLines = (table: Table, page: TerminalPage, options?: Partial<TableInit>): string[] =>
  alignedTables([table], page, options).flat();

export const sectionHeading = ({ title, note = '' }: Pick<TableSection, 'title' | 'note'>, page: TerminalPage): string =>
  heading(sanitizeLine(title).toUpperCase(), note, page);

/** Returns the heading and the table, or nothing if the table has no rows. */
export const sectionLines = (section: TableSection, page: TerminalPage, options?: Partial<TableInit>): string[] =>
  section.rows.length === 0 ? [] : [sectionHeading(section, page), ...tableLines(section, page, options)];

export const firstColumnWidth = (tables: readonly Table[]): number =>
  tables
    .flatMap(({ rows }) => rows)
    .reduce((widest, [cell]) => Math.max(widest, displayWidth(sanitizeLine(cell?.short ?? cell?.text ?? ''))), 0);
