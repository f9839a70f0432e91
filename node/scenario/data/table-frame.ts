// Removes the decoration that database clients print around a table: horizontal rules and the row count. Otherwise they
// would be read as data rows, and an endpoint would log in as `----`.

import type { Grid } from './csv.ts';

/** Number of rows examined at the top and at the bottom. */
const ROWS_LOOKED_AT = 5;

const RULE = /^[\s|+:=-]*(--|==)[\s|+:=-]*$/;
/** Row counts of psql, mysql, sqlcmd and SQL*Plus. */
const COUNT = /^\(?\d+ rows?( affected| selected\.?| in set.*)?\)?$/i;

function isFrame(grid: Grid, row: number): boolean {
  const cells = Array.from({ length: grid.widthOf(row) }, (_, column) => grid.cell(row, column)).filter((cell) => cell !== '');
  return cells.length > 0 && (cells.every((cell) => RULE.test(cell)) || (cells.length === 1 && COUNT.test(cells[0]!)));
}

/** Returns the same grid if it has no decoration. */
export function withoutFrame(grid: Grid): Grid {
  const { height } = grid;
  const ends = Array.from({ length: Math.min(ROWS_LOOKED_AT, height) }, (_, index) => [index, height - 1 - index]).flat();
  const frame = new Set(ends.filter((row) => isFrame(grid, row)));
  if (frame.size === 0) return grid;
  const kept = Uint32Array.from({ length: height }, (_, row) => row).filter((row) => !frame.has(row));
  return {
    height: kept.length,
    widthOf: (row) => grid.widthOf(kept[row]!),
    filledOf: (row) => grid.filledOf(kept[row]!),
    cell: (row, column) => grid.cell(kept[row]!, column),
    isEmpty: (row, column) => grid.isEmpty(kept[row]!, column),
    lineOf: (row) => grid.lineOf(kept[row]!),
  };
}
