// Removes the decoration that database clients print around a table: horizontal rules and the row count. Otherwise they
// would be read as data rows, and an endpoint would log in as `----`.

import type { TextGrid } from './csv.ts';

/** Number of rows examined at the top and at the bottom. */
const EDGE_ROWS = 5;

const RULE = /^[\s|+:=-]*(--|==)[\s|+:=-]*$/;
/** Row counts of psql, mysql, sqlcmd and SQL*Plus. */
const ROW_COUNT_LINE = /^\(?\d+ rows?( affected| selected\.?| in set.*)?\)?$/i;

function isFrame(grid: TextGrid, row: number): boolean {
  const cells = Array.from({ length: grid.widthOf(row) }, (_, column) => grid.cell(row, column)).filter((cell) => cell !== '');
  return cells.length > 0 && (cells.every((cell) => RULE.test(cell)) || (cells.length === 1 && ROW_COUNT_LINE.test(cells[0]!)));
}

/** Returns the same grid if it has no decoration. */
export function withoutFrame(grid: TextGrid): TextGrid {
  const { height } = grid;
  const edgeRows = Array.from({ length: Math.min(EDGE_ROWS, height) }, (_, index) => [index, height - 1 - index]).flat();
  const frame = new Set(edgeRows.filter((row) => isFrame(grid, row)));
  if (frame.size === 0) return grid;
  const kept = Uint32Array.from({ length: height }, (_, row) => row).filter((row) => !frame.has(row));
  return {
    height: kept.length,
    widthOf: (row) => grid.widthOf(kept[row]!),
    filledWidthOf: (row) => grid.filledWidthOf(kept[row]!),
    cell: (row, column) => grid.cell(kept[row]!, column),
    isEmpty: (row, column) => grid.isEmpty(kept[row]!, column),
    lineOf: (row) => grid.lineOf(kept[row]!),
  };
}
