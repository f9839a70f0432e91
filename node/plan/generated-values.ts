// The built-in generated values of templates, such as `${uuid}`, `${now.unix + 1h}` and `${random.int(1, 10)}`. Each
// reference is compiled once to a function of the session's ValueSource, which supplies the time and the randomness.

import { parseAnyDuration } from '../base/duration.ts';
import { jsonText, parseJson } from '../base/json-path.ts';
import type { Rng } from '../base/rng.ts';

type Values = Readonly<Record<string, string>>;

/** Supplies the values that are computed when a template is rendered. */
export interface ValueSource {
  readonly rng: Rng;
  /** The iteration's number in the swarm, and in its session. */
  readonly number: number;
  readonly count: number;
  readonly runId: string;
  wallNowMs(): number;
  uuid(): string;
  /** Returns an entry of the scenario's `values` section, or undefined if a name in it has no value. */
  named(name: string, values: Values, local: Values | undefined): string | undefined;
}

export interface GeneratedValue {
  /** `list` is the value that `listName` names. Returns undefined if it is not a JSON array with an item. */
  readonly generate: (source: ValueSource, list?: string) => string | undefined;
  readonly listName?: string;
  /** Whether the value is a number in JSON. */
  readonly isNumber: boolean;
}

const text = (generate: GeneratedValue['generate']): GeneratedValue => ({ generate, isNumber: false });
const number = (generate: (source: ValueSource) => number | string): GeneratedValue => ({
  generate: (source) => String(generate(source)),
  isNumber: true,
});

const PLAIN: ReadonlyMap<string, GeneratedValue> = new Map([
  ['uuid', text((source) => source.uuid())],
  ['run.id', text((source) => source.runId)],
  ['iteration', number((source) => source.number)],
  ['endpoint.iteration', number((source) => source.count)],
]);

const TIME_FORMATS: ReadonlyMap<string, (unixMs: number) => string> = new Map([
  ['now', (unixMs: number) => new Date(unixMs).toISOString()],
  ['now.date', (unixMs: number) => new Date(unixMs).toISOString().slice(0, 10)],
  ['now.http', (unixMs: number) => new Date(unixMs).toUTCString()],
  ['now.unix', (unixMs: number) => String(Math.floor(unixMs / 1000))],
  ['now.unixMs', (unixMs: number) => String(Math.floor(unixMs))],
]);

/** A hundred years. Much larger offsets are not valid dates. */
const OFFSET_MS_MAX = 36_525 * 86_400_000;
const STRING_LENGTH_MAX = 1_000_000;
const DECIMAL = /^-?\d{1,15}(?:\.(\d{1,15}))?$/;

function compileTime(name: string, sign: string, offset: string): GeneratedValue | string | undefined {
  const format = TIME_FORMATS.get(name);
  if (format === undefined) return undefined;
  const offsetMs = sign === '' ? 0 : parseAnyDuration(offset);
  if (offsetMs === null || offsetMs > OFFSET_MS_MAX) return 'the offset must be a duration of at most 100 years, such as 90s, 1h or 30d';
  const signedMs = sign === '-' ? -offsetMs : offsetMs;
  return { generate: (source) => format(source.wallNowMs() + signedMs), isNumber: name.startsWith('now.unix') };
}

/** A uniform float in [0, 1) with 53 bits, so that large ranges have no gaps. */
const fraction = (rng: Rng): number => ((rng.uint32() >>> 11) + rng.float()) / 2 ** 21;

function compileInt([min = '', max = '', ...rest]: readonly string[]): GeneratedValue | string {
  const [low, high] = [Number(min), Number(max)];
  if (rest.length > 0 || ![min, max].every((bound) => /^-?\d{1,15}$/.test(bound)) || low > high)
    return 'write the lowest and the highest whole number, as in ${random.int(1, 100)}';
  return number(({ rng }) => low + Math.floor(fraction(rng) * (high - low + 1)));
}

function compileFloat([min = '', max = '', decimals = '6', ...rest]: readonly string[]): GeneratedValue | string {
  const [low, high] = [Number(min), Number(max)];
  if (rest.length > 0 || !DECIMAL.test(min) || !DECIMAL.test(max) || low > high || !/^(?:\d|1[0-5])$/.test(decimals))
    return 'write the lowest and the highest number, and optionally up to 15 decimal places, as in ${random.float(0.5, 99.5, 2)}';
  return number(({ rng }) => (low + fraction(rng) * (high - low)).toFixed(Number(decimals)));
}

function compileString([length = '', alphabet = 'abcdefghijklmnopqrstuvwxyz0123456789', ...rest]: readonly string[]):
  | GeneratedValue
  | string {
  const count = /^\d+$/.test(length) ? Number(length) : 0;
  if (rest.length > 0 || count < 1 || count > STRING_LENGTH_MAX || alphabet === '')
    return 'write a length from 1 to 1000000, and optionally the characters to use, as in ${random.string(8, 0123456789abcdef)}';
  const characters = [...alphabet];
  return text(({ rng }) => {
    let result = '';
    for (let index = 0; index < count; index++) result += characters[rng.below(characters.length)];
    return result;
  });
}

function compilePickFromList(listName: string): GeneratedValue {
  // A list of the setup is the same for all endpoints, so it is parsed once.
  let parsed: { readonly list: string | undefined; readonly items: unknown } | null = null;
  const generate: GeneratedValue['generate'] = ({ rng }, list) => {
    if (parsed === null || parsed.list !== list) parsed = { list, items: parseJson(list ?? '') };
    const { items } = parsed;
    return Array.isArray(items) && items.length > 0 ? jsonText(items[rng.below(items.length)]) : undefined;
  };
  return { generate, listName, isNumber: false };
}

function compilePick(choices: readonly string[]): GeneratedValue | string {
  const [first = ''] = choices;
  if (choices.length === 1 && /^(?:setup|captured)\./.test(first)) return compilePickFromList(first);
  if (choices.includes('') || choices.some((choice) => /^'.*'$/.test(choice)))
    return 'write the choices with commas and without quotes, as in ${random.pick(red, green, blue)}';
  const isNumber = choices.every((choice) => DECIMAL.test(choice) && !/^-?0\d/.test(choice));
  return { generate: ({ rng }) => choices[rng.below(choices.length)] as string, isNumber };
}

const FUNCTIONS: ReadonlyMap<string, (args: readonly string[]) => GeneratedValue | string> = new Map([
  ['random.int', compileInt],
  ['random.float', compileFloat],
  ['random.string', compileString],
  ['random.pick', compilePick],
]);

/** The names without their arguments, for hints. */
export const GENERATED_NAMES: readonly string[] = [...PLAIN.keys(), ...TIME_FORMATS.keys(), ...FUNCTIONS.keys()];

export const ITERATION_NAMES: readonly string[] = ['iteration', 'endpoint.iteration'];

const EXPRESSION = /^([\w.]+)\s*(?:\((.*)\)|([+-])(.*))?$/s;

/** Returns undefined if the expression names no generated value, and a hint if its arguments are wrong. */
export function compileGenerated(expression: string): GeneratedValue | string | undefined {
  const [, name = '', args, sign = '', offset = ''] = EXPRESSION.exec(expression) ?? [];
  const compile = sign === '' ? FUNCTIONS.get(name) : undefined;
  if (compile !== undefined) return compile((args ?? '').split(',').map((argument) => argument.trim()));
  return PLAIN.get(expression) ?? (args === undefined ? compileTime(name, sign, offset) : undefined);
}

export function isGeneratedNumber(expression: string): boolean {
  const generated = compileGenerated(expression);
  return typeof generated === 'object' && generated.isNumber;
}
