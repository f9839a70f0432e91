// Reads the sections that the rest of a scenario refers to, and that must therefore be read first: data tables and targets.

import type { Problem } from '../base/errors.ts';
import { targetPatternOf } from '../base/host-port.ts';
import { isSecretName } from '../base/secrets.ts';
import { suggestion } from '../base/suggest.ts';
import { findingsOf, kindOf, type ScenarioFinding } from '../base/yaml/schema-problems.ts';
import type { DataTable } from '../plan/scenario-types.ts';
import { substituteKnown } from '../plan/substitute.ts';
import { referencedColumns } from './data/column-spelling.ts';
import { selectedTableNames } from './data/group-tables.ts';
import { quotableColumns } from './data/header-evidence.ts';
import { readTable } from './data/read-table.ts';
import type { ScenarioFiles } from './endpoint-kind.ts';
import { dataSchema, isName, NOT_A_NAME, targetSchema } from './schema.ts';
import { columnMarks, findSecrets } from './secrets.ts';
import { isMapping, type KeyPath, keyFinding, type Mapping, mappingOf, valueFinding } from './validate/schema.ts';
import type { ResolvedVariables } from './variables.ts';

export interface LoadedTables {
  /** The tables with only the columns that a hint may name. These include all that the scenario refers to. */
  readonly quotable: ReadonlyMap<string, DataTable>;
  readonly tables: ReadonlyMap<string, DataTable>;
  readonly names: readonly string[];
  readonly findings: readonly ScenarioFinding[];
  /** Notes on ambiguities in the files and how they were resolved. */
  readonly notes: readonly Problem[];
}

function isUsedAsCredential(root: Mapping, table: string, column: string): boolean {
  const { references } = findSecrets(root, {}, new Map([[table, { columns: [column] }]]));
  return Object.values(references).some((names) => names.includes(`data.${column}`));
}

export function loadTables(root: Mapping, resolved: ResolvedVariables, files: ScenarioFiles): LoadedTables {
  const section = root.data;
  const tables = new Map<string, DataTable>();
  const quotable = new Map<string, DataTable>();
  const findings: ScenarioFinding[] = checkIsMapping(section, ['data']);
  const notes: Problem[] = [];
  const declared = mappingOf(section);
  for (const [name, value] of Object.entries(declared)) {
    const path = ['data', name];
    findings.push(...checkName(name, path));
    const parsed = dataSchema.safeParse(value);
    if (!parsed.success) {
      findings.push(...findingsOf(parsed.error.issues, dataSchema, value, path));
      continue;
    }
    const { per, order } = parsed.data;
    if (order !== undefined && per !== 'iteration') findings.push(keyFinding([...path, 'order'], 'QUILT_DATA', 'requires per: iteration'));
    const file = String(substituteKnown(parsed.data.file, resolved.known));
    const marks = columnMarks(value);
    const isSecret = (column: string): boolean => marks.get(column) ?? (isSecretName(column) || isUsedAsCredential(root, name, column));
    const groups = Object.values(mappingOf(root.groups)).filter((group) => selectedTableNames(mappingOf(group).data).includes(name));
    const usedNames = [...referencedColumns([groups, root.values], name), ...marks.keys()];
    const read = readTable({ ...parsed.data, name, file, isSecret, usedNames }, files);
    if (read.ok) {
      const columns = quotableColumns(read.value.table.columns, usedNames);
      for (const column of marks.keys()) {
        if (columns.includes(column)) continue;
        const message = `${file} has no column ${column}`;
        const hint = columns.length === 0 ? 'the first line must name the columns' : suggestion(column, columns);
        findings.push(valueFinding([...path, 'secret'], 'QUILT_DATA', message, hint));
      }
      const isCombined = groups.some((group) => selectedTableNames(mappingOf(group).data).length > 1);
      const table: DataTable = {
        ...read.value.table,
        ...(per === 'iteration' && { perIteration: order ?? 'sequential' }),
        ...(isCombined && { randomKey: tables.size + 1 }),
      };
      tables.set(name, table);
      quotable.set(name, { ...table, columns });
      notes.push(...read.value.notes.map((note) => ({ ...note, file })));
      continue;
    }
    for (const { code, message, line, hint } of read.problems) {
      const location = line === undefined ? file : `${file}:${line}`;
      const text = message.includes(file) ? message : `${location} ${message}`;
      findings.push(valueFinding([...path, 'file'], code, text, hint));
    }
  }
  return { tables, quotable, names: Object.keys(declared), findings, notes };
}

/** Checks that each target is a string with a host and a port. `targets` holds the values after substitution. */
export function checkTargets(
  section: unknown,
  targets: Readonly<Record<string, string>>,
  resolved: ResolvedVariables,
  findings: ScenarioFinding[],
): void {
  findings.push(...checkIsMapping(section, ['targets']));
  for (const [name, value] of Object.entries(mappingOf(section))) {
    const path = ['targets', name];
    findings.push(...checkName(name, path));
    const parsed = targetSchema.safeParse(value);
    if (!parsed.success) findings.push(...findingsOf(parsed.error.issues, targetSchema, value, path));
    else if (targetPatternOf(targets[name] ?? '') === null && !resolved.placeholders.has(`targets.${name}`)) {
      const message = portTooLarge(targets[name] ?? '') ?? `${kindOf(targets[name])} does not specify a host and port`;
      const hint = 'e.g. http://127.0.0.1:8080, 10.0.0.5:5060, or 10.0.0.6:* for media on any port of a host';
      findings.push(valueFinding(path, 'QUILT_TARGET', message, hint));
    }
  }
}

function portTooLarge(target: string): string | null {
  const port = /:(\d{5,})(?:[/?#]|$)/.exec(target)?.[1];
  return port === undefined || Number(port) <= 65_535 ? null : `port ${port} is out of range: the highest is 65535`;
}

export const checkName = (name: string, path: KeyPath): ScenarioFinding[] =>
  isName(name) ? [] : [keyFinding(path, 'QUILT_SCENARIO_NAME', NOT_A_NAME)];

function checkIsMapping(section: unknown, path: readonly string[]): ScenarioFinding[] {
  if (section === undefined || section === null || isMapping(section)) return [];
  return [valueFinding(path, 'QUILT_SCENARIO_TYPE', `must be a map of names, not ${kindOf(section)}`)];
}
