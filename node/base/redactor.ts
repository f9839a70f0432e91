// Hides secrets in text: known values in any encoding (value-search.ts), and whatever its name or syntax marks as a
// credential (secrets.ts). Workers, `run --once`, validation and reports all use it. Redacting a text twice changes nothing.

import type { SecretShape } from './secret-shape.ts';
import {
  credentialSpans,
  headerCredentialSpans,
  MASK,
  occursByChance,
  quotedHeaderSpans,
  type Span,
  TRACE_MASK,
  urlCredentialSpans,
  writtenCredentialSpans,
} from './secrets.ts';
import { ValueSearch } from './value-search.ts';

export interface Redactor {
  /** Redacts what a target or a program wrote: known values, also if the text was cut off within one, and all credential syntax. */
  readonly text: (text: string) => string;
  /** Redacts a name, a tag or a message of this program: known values and the credentials in URLs. */
  readonly name: (text: string) => string;
  /** Redacts a name that the scenario declares, and keeps its references and ordinary parameters. */
  readonly declaredName: (text: string) => string;
  /** Redacts only known values, also if the text was cut off within one. */
  readonly values: (text: string) => string;
  /** Redacts the value of a header or another named value. */
  readonly field: (name: string, value: string) => string;
  /** Makes a value known for good. */
  readonly add: (value: string) => void;
  /** Makes a value known while it is in use, so that memory follows the active sessions and not the length of the run. */
  readonly hold: (value: string) => void;
  /** Reverses one call of `hold`. The latest released values stay known, because a program's output can arrive late. */
  readonly release: (value: string) => void;
}

/** The part of a session's context through which a protocol keeps secrets out of what it reports. */
export interface SecretKeeper {
  /** For text that is shortened before it is reported, because only a whole value is recognized with certainty. */
  readonly redactor?: Redactor | undefined;
  /**
   * Reports the new value of a template name such as `captured.token`, so that it is redacted if it is secret. A candidate
   * is a value that the name may never take, so it does not replace the current one.
   */
  noteValue?(name: string, value: string, isCandidate?: boolean): void;
  /** Names the values that the endpoint itself holds in `redactor`, so that its examples are masked even after their release. */
  shareSecrets?(holder: SecretHolder): void;
}

export interface SecretHolder {
  readonly secrets: readonly string[];
  /** Describes the values that no longer fit into `secrets`. */
  readonly forgottenSecrets?: SecretShape | undefined;
}

const RELEASED_MAX = 1000;
/** A log is redacted line by line, so each long line of a value, such as a PEM key, is a value too. */
const LINE_LENGTH_MIN = 16;

export const NO_REDACTION: Redactor = {
  text: (text) => text,
  name: (text) => text,
  declaredName: (text) => text,
  values: (text) => text,
  field: (_, value) => value,
  add: () => {},
  hold: () => {},
  release: () => {},
};

/** Overlapping spans share one mask. */
function withMasks(text: string, spans: Span[], mask: string): string {
  let masked = '';
  let copiedTo = 0;
  for (const { start, end, isJson } of spans.sort((left, right) => left.start - right.start || right.end - left.end)) {
    if (start >= copiedTo && end > start) masked += text.slice(copiedTo, start) + (isJson ? `"${mask}"` : mask);
    if (end > start) copiedTo = Math.max(copiedTo, end);
  }
  return masked + text.slice(copiedTo);
}

function formsOf(value: string): string[] {
  const lines = value.split(/\r?\n/).filter(({ length }) => length >= LINE_LENGTH_MIN);
  // A value may have been given with URL encoding, which the target removes.
  const decoded = value.replace(/(?:%[\da-f]{2})+/gi, (code) => Buffer.from(code.replaceAll('%', ''), 'hex').toString());
  return [...new Set([value.trim(), decoded.trim(), ...lines])].filter((form) => !/^(?:true|false|null|none)$/i.test(form));
}

/** Returns the characters that only the value determines, at each alignment in base64 and base64url. */
function base64FormsOf(value: string): string[] {
  const forms = [0, 1, 2].flatMap((offset) => {
    const bytes = Buffer.concat([Buffer.alloc(offset), Buffer.from(value)]);
    const [start, end] = [Math.ceil((offset * 4) / 3), Math.floor((bytes.length * 4) / 3)];
    return [bytes.toString('base64').slice(start, end), bytes.toString('base64url').slice(start, end)];
  });
  return [...new Set(forms)].filter((form) => !occursByChance(form));
}

export interface LineRedactor extends Pick<Redactor, 'add'> {
  /** Like `add`, but the value is not recognized in base64, which takes several times the memory. */
  readonly addPlain: (value: string) => void;
  readonly line: (line: string) => string;
}

/**
 * Redacts known values in the lines of a server's log, which are too many for a `Redactor`. It searches for the base64 of
 * each value instead of decoding the line, and so misses base64 within base64.
 */
export function createLineRedactor(): LineRedactor {
  const search = new ValueSearch({ decodesBase64: false });
  const addAll = (forms: readonly string[]): void => {
    for (const form of forms) search.add(form);
  };
  return {
    add: (value) => addAll(formsOf(value).flatMap((form) => [form, ...base64FormsOf(form)])),
    addPlain: (value) => addAll([value.trim()]),
    line: (line) => withMasks(line, search.find(line, line.endsWith(MASK)), TRACE_MASK),
  };
}

/** Redacts the credential syntax in a line of a server's log, including a header that it quotes. */
export const redactLogCredentials = (line: string): string =>
  withMasks(line, [...credentialSpans(line), ...quotedHeaderSpans(line)], TRACE_MASK);

const searches = new WeakMap<Redactor, ValueSearch>();

export const createRedactor = (values: Iterable<string> = [], mask = MASK): Redactor => redactorOf(values, mask);

/**
 * Returns a redactor for whole messages that knows more values than `base`, which stays unchanged. Applying two redactors
 * in turn is not enough, because the first may mask a part of a value that only the second knows.
 */
export const extendRedactor = (base: Redactor, values: Iterable<string>): Redactor => redactorOf(values, TRACE_MASK, searches.get(base));

function redactorOf(values: Iterable<string>, mask: string, inherited?: ValueSearch): Redactor {
  const search = new ValueSearch();
  const find = (text: string, mayBeCut: boolean): Span[] => [...search.find(text, mayBeCut), ...(inherited?.find(text, mayBeCut) ?? [])];
  const released: string[] = [];
  let releasedCount = 0;
  // A mask is not a secret, although a stored run has it in place of one.
  const hold = (value: string): void => void (value === MASK || value === mask || search.add(value));
  const add = (value: string): void => formsOf(value).forEach(hold);
  for (const value of values) add(value);
  const text = (original: string, spans: Span[] = []): string =>
    withMasks(original, [...spans, ...credentialSpans(original), ...find(original, true)], mask);
  const redactor: Redactor = {
    text: (original) => text(original),
    name: (original) => withMasks(original, [...urlCredentialSpans(original), ...find(original, false)], mask),
    declaredName: (original) => withMasks(original, [...writtenCredentialSpans(original), ...find(original, false)], mask),
    values: (original) => withMasks(original, find(original, true), mask),
    field: (name, value) => text(value, headerCredentialSpans(name, value)),
    add,
    hold,
    release(value) {
      const slot = releasedCount++ % RELEASED_MAX;
      search.remove(released[slot] ?? '');
      released[slot] = value;
    },
  };
  searches.set(redactor, search);
  return redactor;
}

/** Returns the redacted form of each name that has a secret. Names that differ only in their secrets are numbered, so that they stay distinct. */
export function redactedNames(names: Iterable<string>, redactor: Pick<Redactor, 'name'>): Map<string, string> {
  const entries = [...Map.groupBy(new Set(names), redactor.name)].flatMap(([redacted, same]) =>
    same.sort().map((name, index) => [name, same.length === 1 ? redacted : `${redacted} #${index + 1}`] as const),
  );
  return new Map(entries.filter(([name, redacted]) => name !== redacted));
}

/** Returns a deep copy of plain data with `redact` applied to every string. */
export const redactStrings = <T>(data: T, redact: (text: string) => string): T =>
  JSON.parse(JSON.stringify(data, (_key, value: unknown) => (typeof value === 'string' ? redact(value) : value))) as T;
