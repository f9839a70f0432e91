// Lays out terminal tables, with each column as wide as its content. If a table is too wide, the optional columns are
// dropped (highest `optional` first), and then the flexible column is truncated with an ellipsis.

import type { TableColumn } from '../view/table.ts';
import { displayWidth, padLeft, padRight, splitAtWidth, truncatorFor } from './text.ts';

export interface TerminalColumn extends Pick<TableColumn, 'title' | 'optional' | 'isFlexible' | 'widthMax'> {
  readonly align: 'left' | 'right';
}

export interface TerminalCell {
  readonly text: string;
  readonly paint?: (text: string) => string;
}

export interface TableInit {
  readonly columns: readonly TerminalColumn[];
  readonly width: number;
  readonly indent: number;
  readonly paintTitle: (text: string) => string;
  readonly hasTitles: boolean;
  /** Minimum width of the flexible column if there is room, which aligns tables that follow each other. */
  readonly flexibleWidthMin?: number;
  /** Text that does not fit in the flexible column continues on the next line instead of being truncated. */
  readonly isWrapped?: boolean;
}
export type TerminalRow = readonly TerminalCell[];

const GAP = 2;
const FLEXIBLE_MIN = 8;

/** The columns that remain, with their widths. */
type ColumnLayout = readonly { readonly index: number; readonly width: number; readonly truncate: (text: string) => string }[];

function layout({ columns, width, indent, hasTitles, flexibleWidthMin = 0 }: TableInit, rows: readonly TerminalRow[]): ColumnLayout {
  const natural = columns.map(({ title, isFlexible = false, widthMax = Number.POSITIVE_INFINITY }, index) =>
    rows.reduce(
      (widest, row) => Math.max(widest, Math.min(widthMax, displayWidth(row[index]?.text ?? ''))),
      Math.max(hasTitles ? displayWidth(title) : 0, isFlexible ? flexibleWidthMin : 0),
    ),
  );
  // A column that is empty in every row is omitted.
  const isUsed = (index: number): boolean => columns[index]!.isFlexible === true || rows.some((row) => (row[index]?.text ?? '') !== '');
  let kept = columns.map((_, index) => index).filter(isUsed);
  const total = (): number => kept.reduce((sum, index) => sum + natural[index]! + GAP, indent - GAP);
  while (total() > width) {
    const droppable = kept.filter((index) => columns[index]!.optional !== undefined);
    if (droppable.length === 0) break;
    const last = droppable.reduce((worst, index) => (columns[index]!.optional! > columns[worst]!.optional! ? index : worst));
    kept = kept.filter((index) => index !== last);
  }
  const excess = Math.max(0, total() - width);
  return kept.map((index) => {
    const isShrinkable = columns[index]!.isFlexible === true;
    const columnWidth = isShrinkable ? Math.max(FLEXIBLE_MIN, natural[index]! - excess) : natural[index]!;
    const texts = rows.map((row) => row[index]?.text ?? '');
    return { index, width: columnWidth, truncate: truncatorFor(texts, columnWidth) };
  });
}

function renderRow(init: TableInit, columnLayout: ColumnLayout, cellAt: (index: number) => TerminalCell): string {
  const parts = columnLayout.map(({ index, width, truncate }, position) => {
    const { text, paint = (plain: string) => plain } = cellAt(index);
    const truncated = truncate(text);
    // Color codes do not count toward the width. The last column needs no padding.
    if (init.columns[index]!.align === 'right') return padLeft(paint(truncated), width);
    return position === columnLayout.length - 1 ? paint(truncated) : padRight(paint(truncated), width);
  });
  return (' '.repeat(init.indent) + parts.join(' '.repeat(GAP))).trimEnd();
}

function renderWrappedRow(init: TableInit, columnLayout: ColumnLayout, row: TerminalRow): string[] {
  const flexible = columnLayout.find(({ index }) => init.columns[index]!.isFlexible);
  const cellAt = (index: number): TerminalCell => row[index] ?? { text: '' };
  if (!init.isWrapped || flexible === undefined) return [renderRow(init, columnLayout, cellAt)];
  const cell = cellAt(flexible.index);
  return splitAtWidth(cell.text, flexible.width).map((text, line) =>
    renderRow(init, columnLayout, (index) => (index === flexible.index ? { ...cell, text } : line === 0 ? cellAt(index) : { text: '' })),
  );
}

/** Renders several tables with a shared layout, so that their columns line up. */
export function renderTables(init: TableInit, tables: readonly (readonly TerminalRow[])[]): string[][] {
  const columnLayout = layout(init, tables.flat());
  const titles = init.hasTitles
    ? [renderRow(init, columnLayout, (index) => ({ text: init.columns[index]!.title, paint: init.paintTitle }))]
    : [];
  return tables.map((rows) => (rows.length === 0 ? [] : [...titles, ...rows.flatMap((row) => renderWrappedRow(init, columnLayout, row))]));
}

export const renderTable = (init: TableInit, rows: readonly TerminalRow[]): string[] => renderTables(init, [rows])[0]!;
