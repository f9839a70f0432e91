// Substitutes ${...} references in scenarios, in two passes. vars.X and targets.X are substituted before validation, so
// that a variable can stand for a number. Per-endpoint values (meeting.X, data.X, endpoint.X, group.name and names
// defined by the endpoint type) remain templates (template.ts) and are filled from valuesFor. Every name is checked
// before the run, and the environment is not accessible.

import { nearest } from '../base/suggest.ts';
import { tableSharesOf } from './data-rows.ts';
import { GENERATED_NAMES } from './generated-values.ts';
import type { MeetingFacts, PlannedSession } from './plan-types.ts';
import type { DataTable, ValidScenario } from './scenario-types.ts';
import { COLUMNS_OF, compileTemplate, EXPRESSION_PATTERN, escapeReferences, REFERENCE, type TemplateEscape } from './template.ts';
import { filters } from './template-filters.ts';

export type Scalar = string | number | boolean;

/** Returns each distinct ${name} in a string. `$${` is an escape, not a reference. */
export const namesIn = (text: string): readonly string[] => compileTemplate(text).names;

/** Matches a string that consists of a single reference. */
export const SOLE_REFERENCE = new RegExp(String.raw`^\$\{\s*(${EXPRESSION_PATTERN})\s*\}$`, 'u');

/** Returns the first malformed reference, such as `${`, `${a b}` or `${x`, or null if there is none. */
export function malformedReference(text: string): string | null {
  // Replace with a space, so that a `$` before a reference and a `{` after it do not form a new one.
  const rest = text.replace(REFERENCE, ' ');
  const at = rest.indexOf('${');
  return at < 0 ? null : rest.slice(at, at + 24);
}

/**
 * Substitutes known values and leaves unknown references unchanged. A string that consists of a single reference takes
 * the value's type, so a number stays a number. `${` inside a value is escaped, so that a value passed with -e is never
 * expanded as a template. `escapeAt` encodes values for their position.
 */
export function substituteKnown(text: string, known: ReadonlyMap<string, Scalar>, escapeAt?: TemplateEscape): Scalar {
  const soleMatch = SOLE_REFERENCE.exec(text);
  const soleValue = soleMatch === null ? undefined : known.get(soleMatch[1]!);
  if (soleValue !== undefined && typeof soleValue !== 'string') return soleValue;
  return text.replace(REFERENCE, (reference, _literal, name: string | undefined, filter: string | undefined, at: number) => {
    const found = name === undefined ? undefined : known.get(name);
    if (found === undefined) return reference;
    const value = filter === undefined ? String(found) : (filters[filter]?.(String(found)) ?? '');
    const escaped = escapeAt?.(text.slice(0, at), filter)?.(value) ?? value;
    // Avoid a double slash when joining `http://host/` and `/users`.
    const hasDoubleSlash = name?.startsWith('targets.') && escaped.endsWith('/') && text[at + reference.length] === '/';
    return escapeReferences(hasDoubleSlash ? escaped.slice(0, -1) : escaped);
  });
}

/** Returns a hint for an unknown name: a known name that ends with it (`meeting.id` for `id`), or the closest known name. */
export function nameHint(name: string, known: readonly string[]): string {
  if (name.startsWith('env.') || name === 'env')
    return 'the environment is not available to scenarios: declare a variable, and pass it with -e NAME=VALUE or, from the environment, with -e NAME';
  if (name === 'endpoint.life' && known.includes('endpoint.session')) return 'did you mean ${endpoint.session}?';
  const [family] = name.split(/\W/);
  const siblings = GENERATED_NAMES.filter((candidate) => candidate.split('.')[0] === family && known.includes(candidate));
  if (siblings.length > 1) return `use one of: ${siblings.join(', ')}`;
  const suffixMatch = known.find((candidate) => candidate.endsWith(`.${name}`));
  const closest = suffixMatch ?? nearest(name, known);
  if (closest !== null && closest !== undefined) return `did you mean \${${closest}}?`;
  const own = known.filter((candidate) => !GENERATED_NAMES.includes(candidate));
  const shown = own.slice(0, 16).map((candidate) => `\${${candidate}}`);
  return shown.length === 0
    ? 'no references are available here'
    : `known here: ${shown.join(', ')}${own.length > shown.length ? ', ...' : ''}`;
}

/**
 * Returns the flat map of values that a session's templates can reference (EndpointContext.values). `meeting` is null
 * if the group has no meetings.
 */
export function valuesFor(session: PlannedSession, scenario: ValidScenario, meeting: MeetingFacts | null): Record<string, string> {
  const group = scenario.groups[session.groupIndex];
  const values = scenarioValues(scenario);
  if (group === undefined) return values;
  values['group.name'] = group.name;
  values['endpoint.index'] = String(session.endpointIndex);
  values['endpoint.id'] = `${group.name}-${session.endpointIndex}`;
  values['endpoint.session'] = String(session.sessionIndex);
  if (session.meetingIndex >= 0) values['meeting.index'] = String(session.meetingIndex);
  if (meeting !== null) for (const [name, value] of Object.entries(meeting.values)) values[`meeting.${name}`] = value;
  if (group.data === null) return values;
  addDataRow(values, group.data, session.dataRow);
  group.otherTables?.forEach(({ data }, at) => {
    addDataRow(values, data, session.otherRows?.[at] ?? -1);
  });
  const columnsOf = (table: string) => tableSharesOf(group).find(({ data }) => data.name === table)?.data.columns;
  return Object.defineProperty(values, COLUMNS_OF, { value: columnsOf });
}

/** Returns the values that provisioning and teardown templates can reference. Teardown also gets the captured values. */
export function meetingValues(scenario: ValidScenario, meetingIndex: number, facts: MeetingFacts | null): Record<string, string> {
  const values = scenarioValues(scenario);
  values['meeting.index'] = String(meetingIndex);
  if (facts !== null) for (const [name, value] of Object.entries(facts.values)) values[`meeting.${name}`] = value;
  return values;
}

function scenarioValues(scenario: ValidScenario): Record<string, string> {
  const values: Record<string, string> = {};
  for (const [name, value] of Object.entries(scenario.variables)) values[`vars.${name}`] = value;
  for (const [name, value] of Object.entries(scenario.targets)) values[`targets.${name}`] = value;
  return values;
}

export function addDataRow(values: Record<string, string>, data: DataTable | null, rowIndex: number): void {
  const row = rowIndex < 0 ? undefined : data?.rows.at(rowIndex);
  if (data === null || row === undefined) return;
  data.columns.forEach((column, at) => {
    values[`data.${column}`] = row[at] ?? '';
  });
}
