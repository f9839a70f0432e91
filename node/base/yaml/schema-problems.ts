// Converts zod issues to messages for the author of a file. An unknown key gets a suggestion, a wrong type is reported
// as expected versus found, and a value that matches no member of a union gets the errors of the closest member.

import type { ZodType, z } from 'zod';
import { nearest, suggestion } from '../suggest.ts';
import { declaredKeysOf, formsAt, formsOf } from './schema-forms.ts';

/** A problem that has no position in the file yet. `part` indicates whether the key or the value is wrong. */
export interface ScenarioFinding {
  readonly path: readonly PropertyKey[];
  readonly part: 'key' | 'value';
  readonly code: `QUILT_${string}`;
  readonly message: string;
  readonly hint?: string;
  /** The name or text in the value that the finding is about. */
  readonly reference?: string;
  /** Set if the problem is in another file, such as a script that the value names. */
  readonly position?: { readonly file: string; readonly line: number; readonly column: number };
}

type Issue = z.core.$ZodIssue;

/** `path` is the location of `value` in the file. `schema` provides the known keys for suggestions. */
export function findingsOf(issues: readonly Issue[], schema: ZodType, value: unknown, path: readonly PropertyKey[]): ScenarioFinding[] {
  const findings = issues.flatMap((issue) => findingsOfIssue(issue, schema, value, path));
  // If `ovr` is a misspelling of `over`, the missing `over` is the same mistake.
  const intendedPaths = new Set(
    findings.flatMap(({ path: at, intendedKey }) => (intendedKey ? [[...at.slice(0, -1), intendedKey].join('\u0000')] : [])),
  );
  return findings
    .filter(({ path: at, isMissing }) => !isMissing || !intendedPaths.has(at.join('\u0000')))
    .map(({ intendedKey: _intendedKey, isMissing: _isMissing, ...finding }) => finding);
}

interface SchemaFinding extends ScenarioFinding {
  /** For an unknown key: the known key that was probably intended. */
  readonly intendedKey?: string | null;
  readonly isMissing?: boolean;
}

function findingsOfIssue(issue: Issue, schema: ZodType, value: unknown, base: readonly PropertyKey[]): SchemaFinding[] {
  const path = [...base, ...issue.path];
  const found = valueAt(value, issue.path);
  if (issue.code === 'unrecognized_keys') {
    const declared = keysAt(schema, issue.path);
    return issue.keys.map((key) => {
      // Another member of a union may accept the key, but suggesting it would not help.
      const known = declared.filter((each) => each !== key);
      const intendedKey = otherToolKeyHint(key, known) === null ? nearest(key, known) : null;
      const hint = hintForKey(key, known);
      return { path: [...path, key], part: 'key', code: 'QUILT_SCENARIO_UNKNOWN_KEY', message: 'is an unknown key', hint, intendedKey };
    });
  }
  if (issue.code === 'invalid_union') {
    const best = closestUnionMember(issue.errors, found);
    if (best !== null)
      return best.flatMap((inner) => findingsOfIssue({ ...inner, path: [...issue.path, ...inner.path] }, schema, value, base));
    const allowed = 'options' in issue ? (issue.options ?? []).map(String) : expectedValuesOf(issue.errors);
    return [unionFinding(path, allowed, found)];
  }
  if (issue.code === 'invalid_key') {
    const [reason] = issue.issues;
    const hint = nameHint(String(path.at(-1)));
    const message = reason?.message ?? 'is not a valid name';
    return [{ path, part: 'key', code: 'QUILT_SCENARIO_NAME', message, ...(hint === undefined ? {} : { hint }) }];
  }
  if (issue.code === 'invalid_type' && found === undefined) {
    const message = `is missing: it must be ${describeType(issue.expected)}`;
    return [{ path, part: 'key', code: 'QUILT_SCENARIO_MISSING', message, isMissing: true }];
  }
  if (issue.code === 'invalid_type' && issue.expected === 'string' && typeof found === 'number' && looksLikeDuration(path))
    return [{ path, part: 'value', code: 'QUILT_SCENARIO_TYPE', ...unitlessDuration(found) }];
  const hint = issue.code === 'custom' ? hintOf(issue.params) : hintFor(issue, found, path);
  const code = issue.code === 'invalid_type' ? 'QUILT_SCENARIO_TYPE' : 'QUILT_SCENARIO_VALUE';
  const isMissing = found === undefined && issue.code === 'custom';
  return [{ path, part: 'value', code, isMissing, message: messageOf(issue, found), ...(hint !== undefined && { hint }) }];
}

const QUOTE_HINT_PREFIX = 'quote it: ';

/** YAML reads 0049171 as 49171, so the hint must quote the original spelling, or the user would dial another number. */
export function withOriginalSpelling(finding: ScenarioFinding, spelling: string | undefined): ScenarioFinding {
  if (spelling === undefined || !finding.hint?.startsWith(QUOTE_HINT_PREFIX)) return finding;
  return { ...finding, hint: `${QUOTE_HINT_PREFIX}'${spelling}'` };
}

/** Suggests `token` for `$token`. */
function nameHint(key: string): string | undefined {
  const name = key.replace(/[^\w-]+/g, '_').replace(/^[^A-Za-z]+|_+$/g, '');
  return name === '' || name === key ? undefined : `use ${name}`;
}

/** Hints for the keys that users know from other tools or from earlier releases. A hint applies where its `known` key is valid. */
const OTHER_TOOL_KEY_HINTS: Readonly<Record<string, readonly [known: string, here: string]>> = {
  body: ['json', 'json, text or form'],
  data: ['json', 'json, text or form'],
  verb: ['method', 'method'],
  get: ['url', 'url'],
  post: ['url', 'url, and method: POST'],
  vus: ['endpoints', 'endpoints'],
  users: ['endpoints', 'endpoints'],
  duration: ['shape', 'shape: [{ step: 100%, for: 30s }]'],
  stages: ['shape', 'shape: [{ ramp: 100%, over: 1m }, { hold: 5m }]'],
  thinkTime: ['think', 'think'],
  sleep: ['think', 'think'],
  fastStart: ['fastConnect', 'fastConnect'],
  h245Tunneling: ['tunnelling', 'tunnelling'],
  gatekeeper: ['fastConnect', 'register: { gatekeeper: HOST }'],
  alias: ['register', 'from'],
  password: ['register', 'auth: { password: ... }'],
  atOnce: ['maxConcurrent', 'maxConcurrent'],
  behindMax: ['maxLag', 'maxLag'],
  firstPacketWithin: ['firstPacketTimeout', 'firstPacketTimeout'],
  goodbye: ['onClose', 'onClose'],
  hello: ['onOpen', 'onOpen'],
  jsonAfter: ['jsonPrefix', 'jsonPrefix'],
  lines: ['networks', 'networks'],
  longest: ['maxDuration', 'maxDuration'],
  retryPause: ['retryDelay', 'retryDelay'],
  save: ['captures', 'captures'],
  share: ['percentage', 'percentage'],
  silenceMax: ['idleTimeout', 'idleTimeout'],
  steadyOver: ['steadyWindow', 'steadyWindow'],
  toAll: ['broadcast', 'broadcast'],
};

/** Keys that belong under `load` but are often written next to it. */
const LOAD_KEY_EXAMPLES: Readonly<Record<string, string>> = {
  count: 'endpoints: 50',
  endpoints: 'endpoints: 50',
  users: 'endpoints: 50',
  vus: 'endpoints: 50',
  rate: 'rate: 10',
};

export const hintForKey = (key: string, known: readonly string[]): string => otherToolKeyHint(key, known) ?? suggestion(key, known);

export function otherToolKeyHint(key: string, known: readonly string[]): string | null {
  // `{ endpoints: 1,000 }` has a key 000.
  if (/^\d+$/.test(key)) return 'a comma ends a value here: write numbers without thousands separators';
  if (known.includes('load') && Object.hasOwn(LOAD_KEY_EXAMPLES, key))
    return `it belongs under load: { ${LOAD_KEY_EXAMPLES[key]}, shape: ... }`;
  const equivalent = OTHER_TOOL_KEY_HINTS[key];
  return equivalent !== undefined && known.includes(equivalent[0]) ? `the equivalent is ${equivalent[1]}` : null;
}

function messageOf(issue: Issue, found: unknown): string {
  switch (issue.code) {
    case 'invalid_type':
      return `must be ${describeType(issue.expected)}, not ${kindOf(found)}`;
    case 'too_small':
      return rangeMessage('at least', 'more than', issue.minimum, issue.inclusive === true, issue.origin);
    case 'too_big':
      return rangeMessage('at most', 'less than', issue.maximum, issue.inclusive === true, issue.origin);
    case 'invalid_value':
      return `must be ${issue.values.map(String).join(' or ')}, not ${kindOf(found)}`;
    default:
      return issue.message;
  }
}

function rangeMessage(inclusive: string, exclusive: string, limit: number | bigint, isInclusive: boolean, origin: string): string {
  const amount = `${isInclusive ? inclusive : exclusive} ${limit}`;
  if (origin === 'string') return limit === 1 ? 'must not be empty' : `must have ${amount} characters`;
  if (origin === 'array') return `must have ${amount} ${limit === 1 ? 'entry' : 'entries'}`;
  return `must be ${amount}`;
}

function hintFor(issue: Issue, found: unknown, path: readonly PropertyKey[]): string | undefined {
  if (issue.code === 'invalid_value' && typeof found === 'string') {
    return typoHint(found, issue.values.map(String));
  }
  if (issue.code === 'invalid_type' && issue.expected === 'string' && (typeof found === 'number' || typeof found === 'boolean')) {
    if (looksLikeDuration(path)) return 'write a duration such as 10s';
    return percentageHint(found, path) ?? `${QUOTE_HINT_PREFIX}'${String(found)}'`;
  }
  if (issue.code === 'invalid_type' && issue.expected === 'object') return MINIMAL_MAP_HINTS.get(path.at(-1));
  return undefined;
}

/** Hints for maps that are often mistakenly written as a single value. */
const MINIMAL_MAP_HINTS = new Map<unknown, string>([
  ['register', 'write register: {}, or remove it'],
  ['traceContext', 'write traceContext: { sampling: 1% }'],
  ['pin', "write pin: { digits: '1234#' }"],
]);

/** Keys that hold durations, where a bare number needs a unit rather than quotes. */
const DURATION_KEYS =
  /^(over|for|hold|period|stay|pause|timeout|deadline|setupTimeout|gracefulStop|warmUp|delayAbortEval|think|every|wait|start|at|recoverWithin|steadyWindow|stopWindow|expires|after|keyframeEvery)$|Timeout$/;
const looksLikeDuration = (path: readonly PropertyKey[]): boolean => DURATION_KEYS.test(String(path.at(-1) ?? ''));

const unitlessDuration = (found: number): Pick<ScenarioFinding, 'message' | 'hint'> => ({
  message: `must be a duration, not ${found}`,
  hint: `add a unit: ${found}s`,
});

const percentageHint = (found: unknown, path: readonly PropertyKey[]): string | undefined =>
  typeof found === 'number' && /^(percentage|loss|reorder|duplicate|cut|sample|sampling)$/.test(String(path.at(-1)))
    ? 'write it as a percentage: 2%'
    : undefined;

function hintOf(params: Record<string, unknown> | undefined): string | undefined {
  return typeof params?.hint === 'string' ? params.hint : undefined;
}

/** Returns the issues of the union member that was probably intended, or null if the value has the type of none of them. */
function closestUnionMember(errors: readonly (readonly Issue[])[], value: unknown): readonly Issue[] | null {
  const candidates = errors.filter((issues) => matchesMemberType(issues, value)).map((issues) => ({ issues, cost: costOf(issues, value) }));
  const best = candidates.sort((a, b) => a.cost - b.cost)[0]?.issues ?? null;
  // A misspelled key is the cause. The missing key is only a consequence.
  const unknownKeyIssues = best?.filter((issue) => issue.code === 'unrecognized_keys') ?? [];
  return unknownKeyIssues.length > 0 ? unknownKeyIssues : best;
}

function matchesMemberType(issues: readonly Issue[], value: unknown): boolean {
  return issues.every((issue) => {
    if (issue.path.length > 0) return true;
    if (issue.code === 'invalid_union') return closestUnionMember(issue.errors, value) !== null;
    return issue.code !== 'invalid_type' && issue.code !== 'invalid_value';
  });
}

/** Ranks members by unknown keys first, and then by the number of issues. */
function costOf(issues: readonly Issue[], value: unknown): number {
  let cost = issues.length;
  for (const issue of issues) {
    if (issue.code === 'unrecognized_keys') cost += 10 * issue.keys.length;
    else if (issue.code === 'invalid_type' && valueAt(value, issue.path) === undefined) cost += 5;
  }
  return cost;
}

function unionFinding(path: readonly PropertyKey[], allowed: readonly string[], found: unknown): ScenarioFinding {
  const expected = [...new Set(allowed)];
  const [list, key] = path.slice(-2);
  // `captures: { text: true }` specifies a source but no name.
  const isUnnamed = list === 'captures' && /^(json|header|regex|text)$/.test(String(key));
  if (typeof found === 'number' && expected.includes('text') && looksLikeDuration(path))
    return { path, part: 'value', code: 'QUILT_SCENARIO_TYPE', ...unitlessDuration(found) };
  const hint = isUnnamed
    ? `name it: NAME: { ${String(key)}: ... }`
    : typeof found === 'string'
      ? typoHint(found, expected)
      : typeof found === 'number' && expected.join() === 'text,a list'
        ? `${QUOTE_HINT_PREFIX}'${found}'`
        : percentageHint(found, path);
  const message = `must be ${expected.join(' or ') || 'something else'}, not ${kindOf(found)}`;
  return { path, part: 'value', code: 'QUILT_SCENARIO_TYPE', message, ...(hint === undefined ? {} : { hint }) };
}

/** Returns what each member of a union would have accepted in place of the whole value. */
function expectedValuesOf(errors: readonly (readonly Issue[])[]): string[] {
  return errors.flat().flatMap((issue) => {
    if (issue.path.length > 0) return [];
    if (issue.code === 'invalid_type') return [describeType(issue.expected)];
    if (issue.code === 'invalid_value') return issue.values.map(String);
    return issue.code === 'invalid_union' ? expectedValuesOf(issue.errors) : [];
  });
}

function typoHint(found: string, known: readonly string[]): string | undefined {
  const closestMatch = nearest(found, known);
  return closestMatch === null ? undefined : `did you mean ${closestMatch}?`;
}

const TYPE_DESCRIPTIONS: Readonly<Record<string, string>> = {
  object: 'a map of keys',
  record: 'a map of names',
  array: 'a list',
  tuple: 'a list',
  string: 'text',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  nonoptional: 'given',
};
const describeType = (expected: string): string => TYPE_DESCRIPTIONS[expected] ?? expected;

export function kindOf(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (value === null) return 'empty';
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object') return 'a map';
  if (typeof value === 'string') return `'${value.length > 40 ? `${value.slice(0, 40)}...` : value}'`;
  return String(value);
}

export function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  let at = value;
  for (const step of path) {
    if (at === null || typeof at !== 'object' || !Object.hasOwn(at, step)) return undefined;
    at = (at as Record<PropertyKey, unknown>)[step];
  }
  return at;
}

/** Returns the keys that a schema accepts at a path, looking through wrappers and all members of a union. */
export function keysAt(schema: ZodType, path: readonly PropertyKey[]): string[] {
  return declaredKeysOf(path.reduce(formsAt, formsOf(schema)));
}
