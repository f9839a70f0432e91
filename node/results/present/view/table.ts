// The table model that the terminal, Markdown, the HTML report and the console all render. The modules in this folder
// decide every title, value and tone; a renderer only chooses how many rows to show and how to draw them. Texts can
// come from users and targets, so each renderer must clean or escape them.

import type { MetricUnit } from '../../../stats/stats-types.ts';
import { formatCount, formatMeasured, formatValue } from '../../../stats/units.ts';

/** The text of a value that was not measured. */
export const EMPTY_CELL = '-';

/** `name` marks the name of a group, node or request; `dim` marks secondary information. */
export type CellTone = 'good' | 'warn' | 'bad' | 'dim' | 'name';

/** Selects example sessions by why they were kept. An absent property matches every value. */
export type ExampleQuery = { readonly kind: 'error' | 'slow' | 'quality' | 'healthy' } & {
  readonly [Key in 'group' | 'type' | 'side' | 'cause' | 'request' | 'media']?: string | undefined;
} & {
  /** Applies if this query selects nothing. */
  readonly otherwise?: ExampleQuery;
};

export interface TableCell {
  readonly text: string;
  /** The examples that the cell opens in a web page. */
  readonly examples?: ExampleQuery | undefined;
  /** The ID of a panel of charts that the cell opens in a web page. */
  readonly chartsId?: string | undefined;
  /** Replaces `text` in the terminal, where space is limited. */
  readonly short?: string | undefined;
  readonly tone?: CellTone | undefined;
  readonly isBold?: boolean;
}

export interface TableColumn {
  readonly title: string;
  /** Replaces `title` in the terminal. */
  readonly short?: string;
  /**
   * Defaults to `number`, the only kind that is right-aligned. Web pages draw a `status` as a badge, and keep `prose`
   * wide enough to read.
   */
  readonly kind?: 'number' | 'text' | 'status' | 'prose';
  /** The column qualifies the previous one. It has no title in the terminal, and web pages merge it into that column. */
  readonly isNote?: boolean;
  /** Restricts the column to the terminal, or to all other outputs. */
  readonly only?: 'terminal' | 'document';
  /** A narrow terminal drops optional columns, starting with the highest number. */
  readonly optional?: number | undefined;
  /** A narrow terminal truncates this column after it has dropped all optional ones. */
  readonly isFlexible?: boolean;
  /** Maximum width in the terminal. */
  readonly widthMax?: number;
}

export interface Table {
  readonly columns: readonly TableColumn[];
  readonly rows: readonly (readonly TableCell[])[];
}

export interface TableSection extends Table {
  readonly title: string;
  /** A short remark next to the title. */
  readonly note?: string;
}

export interface ColumnDefinition<Item> extends TableColumn, Pick<TableCell, 'tone' | 'isBold'> {
  /** A cell inherits `tone` and `isBold` from its column. */
  readonly cell: (item: Item) => TableCell | string;
}

export function buildTable<Item>(items: readonly Item[], columns: readonly ColumnDefinition<Item>[]): Table {
  const rows = items.map((item) =>
    columns.map(({ cell, tone, isBold = false }): TableCell => {
      const value = cell(item);
      return { tone, isBold, ...(typeof value === 'string' ? { text: value } : value) };
    }),
  );
  return { columns, rows };
}

export const isNumeric = ({ kind = 'number' }: TableColumn): boolean => kind === 'number';

export function filterColumns<Kind extends Table>(table: Kind, keep: (column: TableColumn) => boolean): Kind {
  const kept = table.columns.map(keep);
  return { ...table, columns: table.columns.filter(keep), rows: table.rows.map((row) => row.filter((_, index) => kept[index])) };
}

export const documentTable = (table: Table): Table => filterColumns(table, ({ only }) => only !== 'terminal');

export interface WebCell extends TableCell {
  readonly note: string;
}

/** Arranges a table for the HTML report and the console, which merge each note column into the one before it. */
export function webTable(table: Table): { readonly columns: readonly TableColumn[]; readonly rows: readonly (readonly WebCell[])[] } {
  const { columns, rows } = documentTable(table);
  const shown = [...columns.entries()].filter(([, { isNote }]) => !isNote);
  const cellAt = (row: readonly TableCell[], index: number): WebCell => {
    const cell = row[index] ?? { text: '' };
    const next = columns[index + 1];
    const note = next?.isNote ? (row[index + 1]?.text ?? '') : '';
    return { ...cell, text: cell.text === EMPTY_CELL ? '–' : cell.text, note: note !== '' && next && isNumeric(next) ? `(${note})` : note };
  };
  return { columns: shown.map(([, column]) => column), rows: rows.map((row) => shown.map(([index]) => cellAt(row, index))) };
}

/** A number of failures, which leads to the errors in its scope. */
export const failureCountCell = (count: number, scope: Omit<ExampleQuery, 'kind'>): TableCell =>
  count > 0 ? { text: formatCount(count), tone: 'bad', examples: { kind: 'error', ...scope } } : { text: '0', tone: 'dim' };

export const valueText = (value: number | null, unit: MetricUnit): string => (value === null ? EMPTY_CELL : formatValue(value, unit));

interface BudgetedValue {
  readonly second: number | null;
  readonly limit: number | null;
  readonly unit: MetricUnit;
}

/** Formats the second run's value with enough digits to tell it from the limit of its budget. */
export const measuredText = ({ second, limit, unit }: BudgetedValue): string =>
  second === null ? EMPTY_CELL : formatMeasured(second, limit ?? second, unit);
