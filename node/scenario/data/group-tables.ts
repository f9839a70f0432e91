// Finds the tables that a group selects, and the names of their columns in that group. Every column is
// `${data.TABLE.COLUMN}`. One that only one of the group's tables has is also `${data.COLUMN}`, and is stored under that name.

import type { DataTable } from '../../plan/scenario-types.ts';

/** `selection` is the key `data` of a group as written, which need not be valid. */
export const selectedTableNames = (selection: unknown): string[] =>
  selection === undefined ? [] : [...new Set([selection].flat().map(String))];

/**
 * Returns the selected tables that exist. Their columns have the names that follow `data.` in the group. Pass `complete` if
 * `tables` lack some of their columns.
 */
export function selectedTables<Table extends Pick<DataTable, 'columns'>>(
  selection: unknown,
  tables: ReadonlyMap<string, Table>,
  complete = tables,
): (Table & { readonly name: string })[] {
  const selected = selectedTableNames(selection).flatMap((name) => {
    const table = tables.get(name);
    return table === undefined ? [] : [{ ...table, name }];
  });
  // A scenario may write a column in any letter case.
  const columnSets = selected.map(({ name }) => new Set(complete.get(name)?.columns.map((column) => column.toLowerCase())));
  const isShared = (column: string): boolean => columnSets.filter((columns) => columns.has(column.toLowerCase())).length > 1;
  return selected.map((table) => ({
    ...table,
    columns: table.columns.map((column) => (isShared(column) ? `${table.name}.${column}` : column)),
  }));
}

/** Returns the names by which a scenario can refer to a column of a selected table. The first is the one under which it is stored. */
export const columnReferences = (table: string, column: string): string[] =>
  column.includes('.') ? [`data.${column}`] : [`data.${column}`, `data.${table}.${column}`];
