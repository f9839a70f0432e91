// Matches the columns of a table to the names that a scenario uses for them, when the two differ only in letter case. The
// system that exports a file decides between EMAIL, Email and email, and may change its mind.

const PLACEHOLDER = /\$\{[^}]*\}/g;
const COLUMN_REFERENCE = /(?<![\p{L}\p{N}_.])data\.(?:([\w-]+)\.)?([\p{L}\p{M}\p{N}_-]+)/gu;

/** Returns the column of every `${data.COLUMN}`, and of every `${data.TABLE.COLUMN}` of this table, in a part of a scenario. */
export function referencedColumns(tree: unknown, table?: string): string[] {
  const placeholders = JSON.stringify(tree).match(PLACEHOLDER) ?? [];
  const references = [...placeholders.join('').matchAll(COLUMN_REFERENCE)];
  return references.flatMap(([, owner = table, column = '']) => (owner === table ? column : []));
}

/** Renames a column only if the table has one spelling of its name, and so has the scenario. */
export function respellColumns(columns: readonly string[], usedNames: readonly string[]): string[] {
  const fold = (name: string): string => name.toLowerCase();
  const inTable = Map.groupBy(columns, fold);
  const inScenario = Map.groupBy(new Set(usedNames), fold);
  return columns.map((column) => {
    const [spelling = column, ...otherSpellings] = inScenario.get(fold(column)) ?? [];
    const isUnambiguous = otherSpellings.length === 0 && inTable.get(fold(column))?.length === 1;
    return isUnambiguous ? spelling : column;
  });
}
