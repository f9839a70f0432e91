// Finds the secrets of a scenario. A variable, column or capture is secret if it is marked so. Without a mark, it is secret
// if it has a secret name or is used as a credential, as in `password: ${data.code}`. Credentials that are written in the
// file count too. Under an ambiguous name such as `key`, the value decides. This works on the file as written, so that the
// problems of an invalid file can be redacted.

import { isDeepStrictEqual } from 'node:util';
import type { Problem } from '../base/errors.ts';
import { createRedactor, redactedNames } from '../base/redactor.ts';
import {
  credentialsInScenario,
  credentialsOfHeader,
  isAmbiguousName,
  isOrdinaryValue,
  isSecretName,
  LOOKUP_KEY,
  occursByChance,
} from '../base/secrets.ts';
import { targetsOf } from '../plan/allowed-targets.ts';
import type { DataTable, ScenarioSecrets, ValidScenario } from '../plan/scenario-types.ts';
import { namesIn } from '../plan/substitute.ts';
import { isCookieName, withoutTableName } from '../plan/template.ts';
import { paramsIn } from '../protocols/clients/params.ts';
import { createTagRedactor, redactTags } from '../stats/redact-tags.ts';
import type { Threshold } from '../stats/threshold-syntax.ts';
import { columnReferences, selectedTables } from './data/group-tables.ts';
import { mapEntries } from './request-tree.ts';
import { forEachSteps, itemNameOf } from './validate/dynamic-names.ts';
import { namesBelow } from './validate/named-values.ts';
import { isMapping, type Mapping, mappingOf } from './validate/schema.ts';
import type { GroupMetrics } from './validate/thresholds.ts';

export type FoundSecrets = Omit<ScenarioSecrets, 'tagValues' | 'unredacted'>;

/** Under a name such as `key` or `session`, a short literal is usually an ordinary word or number. */
const WEAK_LITERAL_LENGTH_MIN = 8;
const STRONG_NAME = /pass|pw|pin|secret|credential|token|bearer|authorization/i;
/** A file of the scenario, or a JSON path. */
const NOT_A_VALUE = /^(?:\.{1,2}\/|\$[.[])/;

/** Returns the name that tells what an entry holds, which is not always its key. */
function nameOfEntry(parent: Mapping, key: string, parentName: string): string {
  if (key === 'digits') return parentName;
  if (key === 'key' && (parentName === 'jwt' || parentName === 'hmac')) return 'secret';
  return key === 'with' && typeof parent.fill === 'string' ? parent.fill : key;
}

type NameFilter = (name: string) => boolean;

/** Returns the texts in the place of a credential, unless `isIgnored` holds for the name of that place. They may contain references. */
function credentialTexts(value: unknown, isIgnored: NameFilter, name = ''): string[] {
  // In a command, the flag before an argument names it.
  if (Array.isArray(value))
    return value.flatMap((item, index) => credentialTexts(item, isIgnored, /^--?[\w-]+$/.exec(String(value[index - 1]))?.[0] ?? name));
  if (isMapping(value))
    return Object.entries(value).flatMap(([key, item]) =>
      key === 'captures' ? [] : credentialTexts(item, isIgnored, nameOfEntry(value, key, name)),
    );
  if ((typeof value !== 'string' && typeof value !== 'number') || NOT_A_VALUE.test(String(value))) return [];
  const isLikely = (text: string): boolean => text.length >= WEAK_LITERAL_LENGTH_MIN || text.includes('${');
  const written = String(value).replace(/([\w.-]{1,64})=[^&;\s]*/g, (parameter, key: string) => (isIgnored(key) ? '' : parameter));
  const named = credentialsOfHeader(isIgnored(name) ? '' : name, String(value)).filter((text) => isLikely(text) || STRONG_NAME.test(name));
  // The keys that end a PIN are not part of it.
  return [...named.map((text) => text.replace(/(?<=^\d+)[#*]$/, '')), ...credentialsInScenario(written).filter(isLikely)];
}

/** The keys of `targets` are names, so they say nothing about their values. */
const sectionTexts = (root: Mapping, isIgnored: NameFilter): string[] =>
  credentialTexts(
    [
      Object.values(mappingOf(root.targets)),
      Object.values(mappingOf(root.groups)),
      root.values,
      root.meetings,
      root.setup,
      root.teardown,
      root.faults,
    ],
    isIgnored,
  );

const markOf = (declaration: unknown): boolean | undefined => {
  const { secret } = mappingOf(declaration);
  return typeof secret === 'boolean' ? secret : undefined;
};

/** A variable, column or capture. */
interface Declared {
  readonly name: string;
  readonly mark: boolean | undefined;
  /** The JSON field or header of a capture. */
  readonly source?: string;
}

/** Returns every capture below `value`. */
export function capturesIn(value: unknown): Declared[] {
  if (Array.isArray(value)) return value.flatMap(capturesIn);
  return Object.entries(mappingOf(value)).flatMap(([key, item]) => {
    if (key !== 'captures') return capturesIn(item);
    return Object.entries(mappingOf(item)).map(([name, capture]) => {
      const { json, header, value: part } = mappingOf(capture);
      const source = typeof capture === 'string' ? capture : String(part ?? json ?? header ?? '');
      return { name, mark: markOf(capture), source: source.split('.').at(-1) ?? '' };
    });
  });
}

/** Returns the entries of `values`, except tokens, which their syntax reveals at less cost. */
const namedValuesIn = (root: Mapping): Declared[] =>
  Object.entries(mappingOf(root.values)).flatMap(([name, value]) =>
    mappingOf(value).jwt === undefined ? { name, mark: markOf(value) } : [],
  );

/** Whether a reference, in either spelling of a column, is one of the names under which values are stored. */
export const isAmong = (reference: string, names: readonly string[] = []): boolean =>
  names.includes(reference) || names.includes(withoutTableName(reference));

/** Returns the items and their fields that the rounds of a `forEach` step use. They inherit a secret from their list. */
function itemsIn(step: Mapping, secretLists: readonly string[]): Declared[] {
  const isListSecret = namesBelow(step.forEach).some((name) => isAmong(name, secretLists));
  const used = namesBelow(step).filter((name) => name.split('.')[0] === itemNameOf(step));
  return used.map((name) => ({ name, mark: isListSecret || undefined }));
}

/** The marks of a table's columns. A list marks its columns as secret. */
export function columnMarks(table: unknown): ReadonlyMap<string, boolean> {
  const { secret } = mappingOf(table);
  return new Map(
    Array.isArray(secret)
      ? secret.map((column) => [String(column), true])
      : Object.entries(mappingOf(secret)).map(([column, mark]) => [column, mark === true]),
  );
}

/**
 * `tree` is the parsed YAML, which need not be valid. `given` holds the values that replace the defaults of variables.
 * Without `tables`, the result lacks their columns.
 */
export function findSecrets(
  tree: unknown,
  given: Readonly<Record<string, string>> = {},
  tables: ReadonlyMap<string, Pick<DataTable, 'columns'>> = new Map(),
): FoundSecrets {
  const root = mappingOf(tree);
  const texts = sectionTexts(root, () => false);
  const certainTexts = new Set(sectionTexts(root, isAmbiguousName));
  const [used, certainlyUsed] = [new Set(texts.flatMap(namesIn)), new Set([...certainTexts].flatMap(namesIn))];
  const referenceTo = (prefix: string, name: string): string => (prefix === '' ? name : `${prefix}.${name}`);
  const isSecret = (prefix: string, { name, mark, source = '' }: Declared): boolean =>
    mark ?? (isSecretName(name) || isSecretName(source) || used.has(referenceTo(prefix, name)));
  const isCertain = (prefix: string, { name, mark, source = '' }: Declared): boolean =>
    mark ?? ([name, source].some((each) => isSecretName(each) && !isAmbiguousName(each)) || certainlyUsed.has(referenceTo(prefix, name)));
  const declared = mappingOf(root.variables);
  const literals = sectionTexts(root, (name) => isAmbiguousName(name) && LOOKUP_KEY.test(name));
  const values = new Set(literals.filter((text) => !text.includes('${') && (certainTexts.has(text) || !occursByChance(text))));
  const marked: Record<string, string> = {};
  const variables = Object.keys({ ...declared, ...given }).filter((name) => {
    const declaration = declared[name];
    const value = String(given[name] ?? (isMapping(declaration) ? declaration.default : declaration) ?? '');
    const mark = markOf(declaration);
    if (mark === true) marked[name] = value;
    const isWhole = isCertain('vars', { name, mark }) || (isSecret('vars', { name, mark }) && !isOrdinaryValue(name, value));
    // A value such as a URL can contain a credential, and `Bearer TOKEN` ends with one.
    const parts = mark === false ? [] : credentialsInScenario(value);
    for (const secret of isWhole ? [value, ...parts] : parts) values.add(secret);
    return isWhole || parts.length > 0;
  });
  const secretCaptures = (prefix: string, calls: unknown): string[] =>
    capturesIn(calls).flatMap((each) => (isSecret(prefix, each) || isSecret('captured', each) ? each.name : []));
  const meeting = secretCaptures('meeting', root.meetings);
  const setupCaptures = secretCaptures('setup', root.setup);
  // A list of secret captures is secret. In a list of objects, the workers find the secrets by their keys.
  for (const [name, item] of forEachSteps(root.setup).flatMap(({ collect }) => Object.entries(mappingOf(collect)))) {
    const hasSecretItems = typeof item === 'string' && namesIn(item).some((each) => setupCaptures.includes(each.replace('captured.', '')));
    if (hasSecretItems || isSecret('setup', { name, mark: undefined })) setupCaptures.push(name);
  }
  const setup = root.setup === undefined ? {} : { setup: setupCaptures };
  const certain = new Set(meeting.map((name) => `meeting.${name}`));
  const secretReferences = (prefix: string, all: readonly Declared[]): string[] => {
    for (const each of all) if (isCertain(prefix, each)) certain.add(referenceTo(prefix, each.name));
    return all.flatMap((each) => (isSecret(prefix, each) ? referenceTo(prefix, each.name) : []));
  };
  const secretColumns = ({ name: table, columns }: Pick<DataTable, 'name' | 'columns'>): string[] => {
    const marks = columnMarks(mappingOf(root.data)[table]);
    return columns.flatMap((column) => {
      const name = column.slice(column.indexOf('.') + 1);
      const spellings = columnReferences(table, column);
      const found = spellings.flatMap((spelling) =>
        secretReferences(spelling.slice(0, -name.length - 1), [{ name, mark: marks.get(name) }]),
      );
      // A use as a credential under one spelling makes the column secret under both.
      if (spellings.some((spelling) => certain.has(spelling))) certain.add(`data.${column}`);
      return found.length > 0 ? `data.${column}` : [];
    });
  };
  const referencesOf = ({ data, ...group }: Mapping): string[] => {
    const steps = forEachSteps(group);
    const collected = steps.flatMap(({ collect }) => Object.keys(mappingOf(collect)).map((name) => ({ name, mark: undefined })));
    const cookies = [...new Set(namesBelow([group, root.values]))].filter(isCookieName).map((name) => ({ name, mark: true }));
    const found = [
      ...secretReferences('', cookies),
      ...secretReferences('values', namedValuesIn(root)),
      ...selectedTables(data, tables).flatMap(secretColumns),
      ...meeting.map((name) => `meeting.${name}`),
      ...secretReferences(
        'params',
        paramsIn(group).map((name) => ({ name, mark: undefined })),
      ),
      ...secretReferences('captured', [...capturesIn(group), ...collected]),
    ];
    for (const step of steps) found.push(...secretReferences('', itemsIn(step, found)));
    return found;
  };
  const hooks = ['setup', 'teardown'].flatMap((hook) => (root[hook] === undefined ? [] : [[`(${hook})`, { calls: root[hook] }] as const]));
  const references = Object.fromEntries(
    [...Object.entries(mappingOf(root.groups)), ...hooks].map(([name, group]) => [name, referencesOf(mappingOf(group))]),
  );
  const ambiguous = [...new Set(Object.values(references).flat())].filter((name) => !certain.has(name));
  return { values: [...values].filter((value) => value !== ''), variables, meeting, ...setup, references, ambiguous, marked };
}

export function redactProblems(problems: readonly Problem[], values: readonly string[]): Problem[] {
  const redact = createRedactor(values).values;
  return problems.map(({ key, hint, ...problem }) => ({
    ...problem,
    message: redact(problem.message),
    // Only the key of a threshold is written by the user.
    ...(key === undefined ? {} : { key: key.replace(/\{.*/s, redact) }),
    ...(hint === undefined ? {} : { hint: redact(hint) }),
  }));
}

/** Returns a copy of plain data in which every threshold, at any depth, has been replaced. */
function mapThresholds<T>(data: T, replace: (threshold: Threshold) => Threshold): T {
  if (Array.isArray(data)) return data.map((item) => mapThresholds(item, replace)) as T;
  if (!isMapping(data)) return data;
  if ('selectorText' in data && 'tags' in data) return replace(data as unknown as Threshold) as T;
  return mapEntries(data, (item) => mapThresholds(item, replace)) as T;
}

const tagValuesIn = (emitted: readonly GroupMetrics[]): string[] =>
  emitted.flatMap(({ tags, tagValues }) => [...Object.values(tags), ...Object.values(tagValues).flat()]);

/** Returns what the groups emit if these variables had other values. */
export type EmittedWith = (changes: Readonly<Record<string, string>>) => readonly GroupMetrics[];

/**
 * The password `admin` must not change the name `GET /admin`, where the gap would also give it away. A secret that occurs
 * by chance is therefore redacted only in the names that are made from it, which are those that change with it.
 */
function declaredNameRedactor(
  { values, variables }: FoundSecrets,
  resolved: ValidScenario['variables'],
  emitted: readonly string[],
  emittedWith: EmittedWith,
): (name: string) => string {
  const [all, distinctive] = [createRedactor(values), createRedactor(values.filter((value) => !occursByChance(value)))];
  const doubtful = new Set(emitted.filter((name) => all.declaredName(name) !== distinctive.declaredName(name)));
  if (doubtful.size === 0) return distinctive.declaredName;
  const changed = (value: string): string => value.replace(/\d$|$/, (digit) => String(Number(digit) ^ 1));
  const changes = Object.entries(resolved).flatMap(([name, value]) =>
    variables.includes(name) && values.some((secret) => occursByChance(secret) && value.includes(secret)) ? [[name, changed(value)]] : [],
  );
  for (const name of tagValuesIn(emittedWith(Object.fromEntries(changes)))) doubtful.delete(name);
  return (name) => (doubtful.has(name) ? all : distinctive).declaredName(name);
}

/** Adds the secrets to a scenario, and redacts the parts that results repeat: its tags and the selectors of its thresholds. */
export function withSecrets(
  scenario: Omit<ValidScenario, 'secrets'>,
  found: FoundSecrets,
  emitted: readonly GroupMetrics[],
  emittedWith: EmittedWith,
): ValidScenario {
  const { groups: _groups, meetings: _meetings, notes: _notes, ...shown } = scenario;
  const redactor = createRedactor(found.values);
  const declared = tagValuesIn(emitted);
  const name = declaredNameRedactor(found, scenario.variables, declared, emittedWith);
  mapThresholds(shown, (threshold) => {
    declared.push(...Object.values(threshold.tags));
    return threshold;
  });
  const tagValues = new Map([...declared.map((value) => [value, value] as const), ...redactedNames(declared, { name })]);
  const redact = createTagRedactor(redactor, tagValues);
  const redacted = mapThresholds({ ...shown, tags: redactTags(shown.tags, redact) }, (threshold) => ({
    ...threshold,
    tags: redactTags(threshold.tags, redact),
    selectorText: Object.entries(threshold.tags).reduce(
      (text, [tag, value]) => text.replace(value, () => redact(tag, value)),
      threshold.selectorText,
    ),
  }));
  const changed = Object.entries(shown).filter(([key, value]) => !isDeepStrictEqual(value, redacted[key as keyof typeof shown]));
  // Host names are converted to lowercase, and so is a secret within one.
  const hosts = targetsOf(scenario).join(' ');
  const inHosts = found.values.map((value) => value.toLowerCase()).filter((value) => hosts.includes(value));
  const values = [...new Set([...found.values, ...inHosts])];
  return { ...scenario, ...redacted, secrets: { ...found, values, tagValues: [...tagValues], unredacted: Object.fromEntries(changed) } };
}
