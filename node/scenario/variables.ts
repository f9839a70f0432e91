// Resolves variables and targets. It checks the -e values against the scenario's declarations and performs the first
// ${...} pass over the whole file. Every reference is checked against the names in scope, so that ${meeting.id} in a
// group without meetings is reported here and not by a request to /meetings//join during the run.

import { nearest, suggestion } from '../base/suggest.ts';
import { AMBIGUOUS_THOUSANDS, BOOLEAN_WORDS, parseLenientNumber } from '../base/yaml/coerce.ts';
import { findingsOf, type ScenarioFinding } from '../base/yaml/schema-problems.ts';
import { compileGenerated, ITERATION_NAMES } from '../plan/generated-values.ts';
import { malformedReference, nameHint, namesIn, type Scalar, SOLE_REFERENCE, substituteKnown } from '../plan/substitute.ts';
import { urlEscape } from '../plan/template-filters.ts';
import { isName, NOT_A_NAME, variableSchema } from './schema.ts';
import { dependenciesOf, isNumericValue } from './validate/named-values.ts';
import { isMapping, keyFinding, mappingOf, valueFinding } from './validate/schema.ts';

export interface ResolvedVariables {
  /** Variable values as text, by name. */
  readonly variables: Record<string, string>;
  /** The typed values of vars.X and targets.X. */
  readonly known: Map<string, Scalar>;
  /** The numeric values, for use in JSON, of number variables that `known` holds as text to keep their spelling (9.90). */
  readonly jsonNumbers: Map<string, number>;
  /** Names that have a placeholder value because the real one is missing or invalid. Problems that they cause are suppressed. */
  readonly placeholders: Set<string>;
  readonly findings: ScenarioFinding[];
}

/** Errors in `cliValues` have the path ['-e NAME'] and no position in the file. */
export function resolveVariables(
  section: unknown,
  cliValues: Readonly<Record<string, string>>,
  spellingOf: (path: readonly PropertyKey[]) => string | undefined = () => undefined,
): ResolvedVariables {
  const resolved: ResolvedVariables = { variables: {}, known: new Map(), jsonNumbers: new Map(), placeholders: new Set(), findings: [] };
  if (section !== undefined && section !== null && !isMapping(section)) {
    resolved.findings.push(valueFinding(['variables'], 'QUILT_SCENARIO_TYPE', 'must be a map of names'));
  }
  const declared = mappingOf(section);
  for (const [name, declaration] of Object.entries(declared)) {
    const text = Object.hasOwn(cliValues, name) ? cliValues[name] : undefined;
    declare(resolved, name, declaration, { text, spelling: spellingOf(['variables', name]) ?? spellingOf(['variables', name, 'default']) });
  }
  for (const name of Object.keys(cliValues)) {
    if (Object.hasOwn(declared, name)) continue;
    const hint = Object.keys(declared).length === 0 ? 'the scenario declares no variables' : suggestion(name, Object.keys(declared));
    resolved.findings.push(keyFinding([`-e ${name}`], 'QUILT_VARIABLE_UNDECLARED', 'is not a variable of this scenario', hint));
  }
  return resolved;
}

interface VariableInput {
  /** The value from the command line. */
  readonly text: string | undefined;
  /** The original spelling of a numeric default. */
  readonly spelling: string | undefined;
}

function declare(resolved: ResolvedVariables, name: string, declaration: unknown, { text, spelling }: VariableInput): void {
  const path = ['variables', name];
  const reportError = (message: string, hint: string | undefined, at: readonly PropertyKey[] = path): void => {
    resolved.findings.push(keyFinding(at, 'QUILT_VARIABLE', message, hint));
    resolved.placeholders.add(`vars.${name}`);
  };
  if (!isName(name)) reportError(NOT_A_NAME, undefined);
  const parsed = variableSchema.safeParse(declaration);
  if (!parsed.success) {
    resolved.findings.push(...findingsOf(parsed.error.issues, variableSchema, declaration, path));
    resolved.placeholders.add(`vars.${name}`);
  }
  const options = !parsed.success ? {} : typeof parsed.data === 'object' ? parsed.data : { default: parsed.data };
  if (typeof options.default === 'string' && options.default.includes('${'))
    reportError('cannot use a reference in its default', 'combine the values where they are used');
  const type = options.default === undefined ? (options.type ?? 'string') : typeof options.default;
  const placeholder: Scalar = type === 'number' ? 1 : type === 'boolean' ? false : 'value';
  let value: Scalar = options.default ?? placeholder;
  if (text !== undefined) {
    const typed = typedScalar(text, type);
    if (typed === null)
      reportError(`must be ${type === 'boolean' ? 'true or false' : `a ${type}`}, not '${text}'`, undefined, [`-e ${name}`]);
    else value = typed;
  } else if (parsed.success && (options.default === undefined || options.required === true)) {
    reportError('has no value', `pass -e ${name}=VALUE${options.required === true ? '' : ', or give it a default'}`);
  }
  const sourceText = text ?? spelling;
  // 0471 is a number where one is expected, and keeps its spelling everywhere else.
  const isSpelled = typeof value === 'number' && sourceText !== undefined && sourceText.trim() !== String(value);
  resolved.variables[name] = isSpelled ? sourceText.trim() : String(value);
  resolved.known.set(`vars.${name}`, isSpelled ? sourceText.trim() : value);
  if (isSpelled && isQuantity(sourceText.trim())) resolved.jsonNumbers.set(`vars.${name}`, Number(sourceText));
}

/** False for digits that identify something: a PIN with leading zeros, a phone number, or an ID that a double would round. */
const isQuantity = (text: string): boolean => Number.isFinite(Number(text)) && !/^[+-]?\d+$/.test(text);

function typedScalar(text: string, type: string): Scalar | null {
  if (type === 'number') {
    const isPlain = text.trim() !== '' && Number.isFinite(Number(text)) && !AMBIGUOUS_THOUSANDS.test(text.trim());
    return isPlain ? Number(text) : (parseLenientNumber(text) ?? null);
  }
  if (type === 'boolean') return BOOLEAN_WORDS[text.trim().toLowerCase()] ?? null;
  return text;
}

/** Adds targets.X to the known names. Targets may refer to variables. */
export function resolveTargets(resolved: ResolvedVariables, section: unknown): Record<string, string> {
  const targets: Record<string, string> = {};
  if (!isMapping(section)) return targets;
  for (const [name, url] of Object.entries(section)) {
    if (typeof url !== 'string') continue;
    targets[name] = String(substituteKnown(url, resolved.known)).replaceAll('$${', () => '${');
    resolved.known.set(`targets.${name}`, targets[name]);
    if (namesIn(url).some((used) => resolved.placeholders.has(used) || !resolved.known.has(used)))
      resolved.placeholders.add(`targets.${name}`);
  }
  return targets;
}

/** A name that ends in a dot is a prefix that matches any name. */
export interface NameSet extends Iterable<string> {
  has(name: string): boolean;
}

/** Returns the additional names in scope at a path. It is called for every reference, so the large sets must be shared. */
export type NamesAt = (path: readonly PropertyKey[]) => readonly NameSet[];

export interface SubstitutedTree {
  readonly value: unknown;
  /** Keys of the paths whose value came from a reference, to distinguish '7' from 7. */
  readonly replaced: Set<string>;
  /** Keys of the paths that contain a placeholder value or an unresolvable reference. */
  readonly poisoned: Set<string>;
}

export const pathKey = (path: readonly PropertyKey[]): string => path.map(String).join('\u0000');

/** Whether a key holds free-form JSON: a body or message, the settings of a program, or the value of a JSON check. */
function holdsJson(mapping: Record<string, unknown>, key: string, path: readonly PropertyKey[]): boolean {
  // Above this depth, keys are names that the user chose, such as those of groups and targets.
  if (path.length < 2) return false;
  if (path[0] === 'values' ? key === 'claims' : key === 'forEach' || (key === 'collect' && 'forEach' in mapping)) return true;
  return key === 'json' || key === 'settings' || (key === 'equals' && 'json' in mapping);
}

/** Returns a copy of the tree with the known values substituted, and reports every reference that can never be resolved. */
export function substituteTree(tree: unknown, resolved: ResolvedVariables, namesAt: NamesAt): SubstitutedTree {
  const replaced = new Set<string>();
  const poisoned = new Set<string>();
  const knownInJson = new Map([...resolved.known, ...resolved.jsonNumbers]);
  const namedValues = mappingOf(mappingOf(tree).values);
  const visit = (value: unknown, path: readonly PropertyKey[], isJson = false): unknown => {
    if (typeof value === 'string') {
      if (!value.includes('${')) return value;
      const isKnown = checkReferences(value, path, resolved, namesAt, namedValues);
      if (!isKnown) poisoned.add(pathKey(path));
      const soleName = (isJson && SOLE_REFERENCE.exec(value)?.[1]) || '';
      if (isNumericValue(soleName, namedValues, resolved.known)) return `\${${soleName} | json}`;
      const asJson = isJson ? substituteKnown(value, knownInJson) : undefined;
      const escapeAt = path.at(-1) === 'url' || path.at(-1) === 'goto' ? urlEscape : undefined;
      const substituted = typeof asJson === 'number' ? asJson : substituteKnown(value, resolved.known, escapeAt);
      if (substituted !== value) replaced.add(pathKey(path));
      if (namesIn(value).some((name) => resolved.placeholders.has(name))) poisoned.add(pathKey(path));
      return substituted;
    }
    if (Array.isArray(value)) return value.map((item, index) => visit(item, [...path, index], isJson));
    if (!isMapping(value)) return value;
    // fromEntries defines own properties, so a key such as __proto__ stays a key.
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [
        key,
        path.length === 0 && key === 'variables' ? item : visit(item, [...path, key], isJson || holdsJson(value, key, path)),
      ]),
    );
  };
  return { value: visit(tree, []), replaced, poisoned };
}

function isInScope(name: string, scope: readonly NameSet[]): boolean {
  const has = (word: string): boolean => scope.some((names) => names.has(word));
  if (has(compileGenerated(name) === undefined ? name : name.replace(/[^\w.].*/s, ''))) return true;
  return !/[\s(+]/.test(name) && name.matchAll(/\./g).some(({ index }) => has(name.slice(0, index + 1)));
}

/** A hint compares its name with all others, so hints for thousands of findings would take minutes. */
const HINTED_FINDINGS_MAX = 50;

/** An entry of `values` may use any name, because its names are checked where the entry is used. */
function checkReferences(
  written: string,
  path: readonly PropertyKey[],
  resolved: ResolvedVariables,
  namesAt: NamesAt,
  namedValues: Readonly<Record<string, unknown>>,
): boolean {
  const findingCount = resolved.findings.length;
  const report = (code: ScenarioFinding['code'], reference: string, message: string, hint: string | undefined): void =>
    void resolved.findings.push({ path, part: 'value', code, reference, message, ...(hint !== undefined && { hint }) });
  // The arguments of a generated value may be variables.
  const text = malformedReference(written) === null ? written : String(substituteKnown(written, resolved.known));
  const malformed = malformedReference(text);
  const syntaxHint = 'write ${vars.NAME}, or ${vars.NAME | url} or | base64; a literal ${ is written $${';
  if (malformed !== null)
    report('QUILT_REFERENCE', malformed.replace(/[\s"].*/s, ''), `'${malformed}' is not a valid reference`, syntaxHint);
  const scope = namesAt(path);
  const isDefined = (name: string): boolean => resolved.known.has(name) || isInScope(name, scope);
  const hintFor = (name: string): string | undefined => {
    if (resolved.findings.length >= HINTED_FINDINGS_MAX) return undefined;
    const local = scope.flatMap((names) => [...names]);
    return hintForReference(name, path, local, [...local.filter((word) => !word.endsWith('.')), ...resolved.known.keys()]);
  };
  const isInHeader = path.includes('headers') || path.includes('auth');
  for (const name of namesIn(text)) {
    const generated = compileGenerated(name);
    if (typeof generated === 'string') report('QUILT_REFERENCE', name, `\${${name}} is not valid`, generated);
    else if (path[0] === 'values' && !name.startsWith('vars.')) continue;
    else if (!isDefined(name)) report('QUILT_REFERENCE_UNKNOWN', name, `\${${name}} is not defined here`, hintFor(name));
    const listName = typeof generated === 'object' ? generated.listName : undefined;
    for (const used of listName === undefined ? dependenciesOf(name, namedValues) : [listName]) {
      if (used.startsWith('vars.') || isDefined(used) || (isInHeader && REQUEST_NAMES.includes(used))) continue;
      report('QUILT_REFERENCE_UNKNOWN', name, `\${${name}} uses \${${used}}, which is not defined here`, hintFor(used));
    }
  }
  return resolved.findings.length === findingCount;
}

const REQUEST_NAMES = ['request.method', 'request.path', 'request.body'];
const BEFORE_HINT =
  '`before` runs before the first iteration, so it has no iteration number, and a data row only from a table with per: endpoint';

/** Returns null unless the name lacks a table that it needs, or has the wrong one. */
function sharedColumnHint(name: string, columns: readonly string[]): string | null {
  const ending = name.slice(name.lastIndexOf('.'));
  const spellings = columns.filter((column) => column.endsWith(ending)).map((column) => `\${${column}}`);
  return spellings.length === 0 ? null : `write ${spellings.join(' or ')}`;
}

function hintForReference(name: string, path: readonly PropertyKey[], local: readonly string[], known: readonly string[]): string {
  const namesOf = (prefix: string): string[] => local.flatMap((word) => (word.startsWith(prefix) ? [word.slice(prefix.length)] : []));
  if (name.startsWith('request.')) return `only an entry of values that is used in a header can refer to ${REQUEST_NAMES.join(', ')}`;
  const isBeforeIterations = path[3] === 'before' && !local.includes('iteration');
  if (isBeforeIterations && ITERATION_NAMES.includes(name)) return BEFORE_HINT;
  if (path[0] === 'groups' && name.startsWith('data.')) {
    const columns = local.filter((word) => word.startsWith('data.'));
    if (columns.length === 0)
      return isBeforeIterations ? BEFORE_HINT : 'the group needs a table (data:) whose first line names this column';
    const hint = sharedColumnHint(name, columns) ?? nameHint(name, known);
    return isBeforeIterations ? `${BEFORE_HINT}; ${hint}` : hint;
  }
  if (name.startsWith('cookie.')) return 'cookies are kept only with `before` requests, or with `cookies: true` in an http group';
  if (name.startsWith('captured.')) {
    const closest = nearest(name.slice('captured.'.length), namesOf('captured.'));
    return closest === null ? 'no earlier request or message captures it' : `did you mean \${captured.${closest}}?`;
  }
  if (name.startsWith('setup.') && namesOf('setup.').length === 0)
    return '${setup.NAME} is a capture of the top-level setup, and is available in behaviors, meetings and the teardown';
  if (nearest(name, known) === null && name.startsWith('meeting.') && namesOf('meeting.').length === 0)
    return '${meeting.NAME} is available only in groups with meetings (perMeeting: or meetings:)';
  return nameHint(name, known);
}
