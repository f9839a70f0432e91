// Validates the files that requests send, in every endpoint type and in the calls outside the groups. Looking for a file
// also adds it to the bundle.

import { decodeText } from '../../base/decode-text.ts';
import type { Problem } from '../../base/errors.ts';
import type { DataTable, Upload } from '../../plan/scenario-types.ts';
import { namesIn } from '../../plan/substitute.ts';
import { compileTemplate } from '../../plan/template.ts';
import { missingFiles } from '../../protocols/http/transport/connection-settings.ts';
import { lineOfReference, TEMPLATE_BYTES_MAX } from '../body-templates.ts';
import type { ScenarioFiles } from '../endpoint-kind.ts';
import { mapFileSenders } from '../request-tree.ts';
import { isAmong } from '../secrets.ts';
import { ESCAPE_HINT, escapeOf, rowsOf, tableWith } from './row-files.ts';
import type { Findings, KeyPath } from './schema.ts';

/** A wrong folder would otherwise be reported for every row. */
const REPORTED_FILES_MAX = 5;

export interface RequestFileContext {
  readonly machine: ScenarioFiles;
  /** The tables of the group. Absent outside a group, and if one of them is invalid. */
  readonly groupTables?: readonly DataTable[] | undefined;
  /** The group's secret columns and captures. */
  readonly secretNames?: readonly string[] | undefined;
}

/** `options` is a parsed behavior or list of calls, and `path` locates it. */
export function checkRequestFiles(options: unknown, path: KeyPath, context: RequestFileContext, { findings, warnings }: Findings): void {
  mapFileSenders(options, path, (sender, senderPath) => {
    const { file, template } = sender;
    const located = ({ code, message, hint = '' }: Problem) =>
      ({ path: [...senderPath, 'file'], part: 'value', code, message, hint }) as const;
    const isChosen = namesIn(file).length > 0;
    // A template has been read already.
    if (template === true) return sender;
    const problems = isChosen ? chosenFileProblems(file, context) : missingFiles([{ key: '', path: file }], context.machine);
    findings.push(...problems.map(located));
    if (!isChosen && problems.length === 0 && template === undefined)
      warnings.push(...templateWarnings(file, context.machine).map(located));
    return sender;
  });
}

/** Returns the files that these options send as they are. A template is already part of its request. */
export function uploadsOf(options: unknown, tables: readonly DataTable[], machine: ScenarioFiles): Upload[] {
  const written = new Set<string>();
  mapFileSenders(options, [], (sender) => {
    if (sender.template !== true) written.add(sender.file);
    return sender;
  });
  return [...written].map((file) => {
    const template = compileTemplate(file);
    const table = template.names.length === 0 ? undefined : tableWith(template.names, tables);
    const paths = new Set(table === undefined ? [file] : rowsOf(table).map(({ values }) => template.render(values) ?? ''));
    return { file, bytes: paths.values().reduce((largest, path) => Math.max(largest, machine.sizeOf?.(path) ?? 0), 0) };
  });
}

function chosenFileProblems(written: string, { machine, groupTables, secretNames }: RequestFileContext): Problem[] {
  const template = compileTemplate(written);
  const problem = (message: string, hint: string): Problem => ({ code: 'QUILT_FILE', message, hint });
  const other = template.names.find((name) => !name.startsWith('data.'));
  if (other !== undefined)
    return [problem(`\${${other}} cannot choose a file`, 'only a variable or a data row can, as in ./photos/${data.photo}')];
  // The missing table has been reported.
  if (groupTables === undefined) return [];
  const table = tableWith(template.names, groupTables);
  if (table === undefined) return [problem('must take all of its columns from one table', 'put the whole file name into one column')];
  const isSecret = template.names.some((name) => isAmong(name, secretNames));
  const problems: Problem[] = [];
  const seen = new Set<string>();
  for (const { values, where } of rowsOf(table)) {
    const path = template.render(values) ?? '';
    if (seen.has(path)) continue;
    seen.add(path);
    const chosen = isSecret ? `the path in ${where}` : `${JSON.stringify(path.slice(0, 200))} in ${where}`;
    const way = escapeOf(path, written, machine);
    if (way !== null) problems.push(problem(`${chosen} ${way}`, ESCAPE_HINT));
    else if (!machine.fileExists(path)) problems.push(problem(`${chosen} is not an existing file`, 'paths are relative to the scenario'));
    if (problems.length === REPORTED_FILES_MAX) break;
  }
  return problems;
}

function templateWarnings(file: string, files: ScenarioFiles): Problem[] {
  const source = (files.open ?? files.read)(file);
  if (!source.ok || source.value.length > TEMPLATE_BYTES_MAX) return [];
  // The file is sent unchanged, so its encoding is free. Placeholders are ASCII, and every byte is valid in Latin-1.
  const decoded = decodeText(source.value.subarray(0, source.value.length), { encoding: 'latin1' });
  const text = decoded.ok ? decoded.value : '';
  const [name] = namesIn(text);
  if (name === undefined) return [];
  const message = `${file} has \${${name}} in line ${lineOfReference(text, name)}, which is sent as written`;
  return [{ code: 'QUILT_BODY_TEMPLATE', message, hint: 'add template: true to replace placeholders, or template: false to keep them' }];
}
