// Validates the files that data rows choose, with a path such as ./photos/${data.photo}: uploads and client certificates.
// Looking for each file also adds it to the bundle. Only a row can choose a file, so all of them are known before the run.

import { dirname, sep } from 'node:path';
import type { DataTable } from '../../plan/scenario-types.ts';
import type { TemplateValues } from '../../plan/template.ts';
import { columnReferences } from '../data/group-tables.ts';
import type { ScenarioFiles } from '../endpoint-kind.ts';

/** Returns the table that has a column for each of these names. */
export function tableWith(names: readonly string[], tables: readonly DataTable[]): DataTable | undefined {
  return tables.find(({ name, columns }) => {
    const references = columns.flatMap((column) => columnReferences(name, column));
    return names.every((used) => references.includes(used));
  });
}

/** Yields the values of each row, and its name for messages. */
export function* rowsOf({ rows, columns, file }: DataTable): Generator<{ readonly values: TemplateValues; readonly where: string }> {
  const names = columns.map((column) => `data.${column}`);
  let number = 0;
  for (const row of rows)
    yield { values: Object.fromEntries(names.map((name, at) => [name, row[at] ?? ''])), where: `data row ${++number} of ${file}` };
}

/**
 * Returns how a row's path leaves the scenario's files, or null if it does not. `written` is the path with its
 * placeholders. The folder that it names may be a link, because the scenario's author has chosen it.
 */
export function escapeOf(path: string, written: string, files: ScenarioFiles): string | null {
  if (path.includes('\\')) return 'has a backslash';
  if (/^\/|\/\/|(^|\/)[A-Za-z]:\//.test(path)) return 'is absolute';
  if (path.split('/').includes('..')) return 'contains ..';
  const realPath = files.realPath?.(path);
  if (realPath === undefined) return null;
  const writtenFolder = dirname(written.replace(/\$\{.*/s, 'file'));
  const isInside = ['.', writtenFolder].some((folder) => realPath.startsWith(`${files.realPath?.(folder)}${sep}`));
  return isInside ? null : "leaves the scenario's folder through a symbolic link";
}

export const ESCAPE_HINT = "a row can choose only a file in the scenario's folder: write a relative path with forward slashes";
