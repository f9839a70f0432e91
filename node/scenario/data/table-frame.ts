// Removes the decoration that database clients print around a table: horizontal rules and the row count. Otherwise they
// would be read as data rows, and an endpoint would log in as `----`.

import type { TextGrid } from './csv.ts';

/** Number of rows examined at the top and at the bottom. */
const EDGE_ROWS = 5;
/** Only the start of a longer cell is examined. */
const CELL_BYTES_MAX = 1024;

const RULE = /^[\s|+:=-]*(--|==)[\s|+:=-]*$/;
/** Row counts of psql, mysql, sqlcmd and SQL*Plus. */
const ROW_COUNT_LINE = /^\(?\d+ rows?( affected| selected\.?| in set.*)?\)?$/i;

function isFrame(grid: TextGrid, row: number): boolean {
  const columns = grid.filledColumnsOf(row);
  const matches = (pattern: RegExp): boolean => columns.every((column) => pattern.test(grid.cell(row, column, CELL_BYTES_MAX)));
  return columns.length > 0 && (matches(RULE) || (columns.length === 1 && matches(ROW_COUNT_LINE)));
}

/** Returns the same grid if it has no decoration. */
export function withoutFrame(grid: TextGrid): TextGrid {
  const { height } = grid;
  const edgeRows = Array.from({ length: Math.min(EDGE_ROWS, height) }, (_, index) => [index, height - 1 - index]).flat();
  const frame = new Set(edgeRows.filter((row) => isFrame(grid, row)));
  if (frame.size === 0) return grid;
  const kept = new Uint32Array(height - frame.size);
  for (let row = 0, count = 0; row < height; row++) if (!frame.has(row)) kept[count++] = row;
  return {
    height: kept.length,
    widthOf: (row) => grid.widthOf(kept[row]!),
    filledWidthOf: (row) => grid.filledWidthOf(kept[row]!),
    cell: (row, column, bytesMax) => grid.cell(kept[row]!, column, bytesMax),
    filledColumnsOf: (row) => grid.filledColumnsOf(kept[row]!),
    lineOf: (row) => grid.lineOf(kept[row]!),
  };
}
