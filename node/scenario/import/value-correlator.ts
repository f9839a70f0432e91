// Correlates the values of a recording while writing them into a scenario. A value that a response returned and a later
// request sends back becomes a capture, and a secret (base/secrets.ts) becomes a variable. All other text is written
// literally, with `${` escaped. A value that the user sent before any response contained it is treated as user input.

import { credentialSpans, credentialsIn, isSecretName } from '../../base/secrets.ts';
import type { RecordedResponse } from './recording.ts';
import { type ResponseValue, responseValuesOf } from './response-values.ts';

/** Where a value occurs in a request. The surrounding names distinguish short IDs from other numbers. */
export interface ValueLocation {
  readonly in: 'path' | 'query' | 'header' | 'json' | 'form' | 'text';
  /** The field name, or the preceding segment in a path. */
  readonly name: string;
}

interface Origin extends ResponseValue {
  readonly request: number;
}

/** Field names that denote IDs. */
const ID_NAME =
  /(^|[_-])(id|uuid|guid|key|code|token|nonce|slug|number|no|hash|cursor)$|[a-z](Id|ID|Uuid|Key|Code|Token|Nonce|Hash|Cursor)$/;
const ID_LENGTH_MAX = 64;
/** Shorter values are usually page numbers or counts. */
const SAME_LENGTH_MIN = 4;
/** Maximum origins kept per value, because the same short number can mean many things. */
const ORIGINS_MAX = 16;
/** Filter for numbers in JSON. A variable that is the whole value keeps its own type there. */
export const JSON_FILTER = ' | json';
const NAME_LENGTH_MAX = 40;

/** Returns true for a machine-generated value, as opposed to a word or something that a person would type. */
const isToken = (text: string): boolean =>
  text.length >= 8 && !/[\s,;"'<>{}]/.test(text) && /\d/.test(text) && (/[A-Za-z]/.test(text) || /^\d{8,}$/.test(text));
const isId = (text: string): boolean => text.length <= ID_LENGTH_MAX && /^[\w-]*\d[\w-]*$/.test(text);

function isSecret(text: string, { in: place, name }: ValueLocation): boolean {
  // `?key=title` sorts a list, and `"remember_password": "true"` is a setting.
  if ((place === 'query' && /^((sort_?)?key|token)=[a-z_]{1,16}$/.test(`${name}=${text}`)) || /^(true|false|null)$/.test(text))
    return false;
  return (place !== 'path' && isSecretName(name)) || credentialsIn(text).length > 0;
}

/** Returns a valid scenario identifier that is not taken yet. */
function unusedName(text: string, isTaken: (name: string) => boolean): string {
  const base = text
    .replace(/\W+/g, '_')
    .replace(/^(?=\d)|^$/, '_')
    .slice(0, NAME_LENGTH_MAX);
  let name = base;
  for (let count = 2; isTaken(name); count++) name = `${base}${count}`;
  return name;
}

const singular = (word: string): string => word.toLowerCase().replace(/ies$/, 'y').replace(/s$/, '');

export class ValueCorrelator {
  /** Escapes recorded text for use in a scenario. */
  readonly literal: (text: string) => string;
  /** The recorded values of the secret variables, by name. */
  readonly secrets = new Map<string, string | number>();
  readonly #hasTemplates: boolean;
  readonly #declared: Readonly<Record<string, string>>;
  readonly #origins = new Map<string, Origin[]>();
  readonly #sent = new Set<string>();
  readonly #captures: Map<string, unknown>[] = [];
  readonly #names = new Map<string, string>();

  readonly #wanted: ReadonlySet<string> | undefined;

  /**
   * `variables` is given if the texts already refer to variables. `wanted` holds every text that will be written, so
   * that only those are kept from long responses; without it, nothing is learned from responses.
   */
  constructor(variables?: Readonly<Record<string, string>>, wanted?: ReadonlySet<string>) {
    this.#wanted = wanted;
    this.#hasTemplates = variables !== undefined;
    this.literal = variables === undefined ? (text) => text.replaceAll('${', () => '$${') : (text) => text;
    this.#declared = variables ?? {};
  }

  /** Records the values of a response. `url` provides context: IDs in the response to /rooms are room IDs. */
  learn(request: number, url: string, response: RecordedResponse): void {
    const wanted = this.#wanted;
    if (wanted === undefined) return;
    for (const found of responseValuesOf(response)) {
      const { value } = found;
      if (!wanted.has(value) || this.#sent.has(value) || !(isToken(value) || isId(value))) continue;
      const origins = this.#origins.get(value) ?? [];
      if (origins.length < ORIGINS_MAX) origins.push({ ...found, request, context: `${url} ${found.context}`.toLowerCase() });
      this.#origins.set(value, origins);
    }
  }

  /** Every text that has been written. */
  get sent(): ReadonlySet<string> {
    return this.#sent;
  }

  /** Returns the captures that this request needs. */
  capturesOf(request: number): Readonly<Record<string, unknown>> | undefined {
    const captures = this.#captures[request];
    return captures === undefined ? undefined : Object.fromEntries(captures);
  }

  /** Converts a sent value to a capture reference, a variable or a literal. `filter` is the template filter that its position needs. */
  write(text: string, location: ValueLocation, filter = ''): string {
    if (text === '') return '';
    const captured = this.captured(text, location, filter);
    if (captured !== undefined) return captured;
    const value = this.#constantOf(text);
    if (!isSecret(text, location) || value === null) return this.literal(text);
    return this.#variable(
      location.in === 'path' ? 'token' : location.name,
      filter === JSON_FILTER ? Number(text) : value,
      filter === JSON_FILTER ? '' : filter,
    );
  }

  /** Returns the reference to a capture if an earlier response provided the value. */
  captured(text: string, location: ValueLocation, filter = ''): string | undefined {
    const origin = this.#originOf(text, location);
    this.#sent.add(text);
    return origin && this.#reference(text, origin, filter);
  }

  /** Replaces the credentials within a text by variables, and keeps all other text as it is. */
  withoutCredentials(text: string): string {
    let output = '';
    let from = 0;
    for (const { start, end, isJson } of credentialSpans(text).sort((left, right) => left.start - right.start || right.end - left.end)) {
      const quote = isJson && text[start] === '"' ? 1 : 0;
      // The user name of a URL stays, because a variable would encode the colon.
      const userLength = text[end] === '@' ? text.slice(start, end).indexOf(':') + 1 : 0;
      const [first, last] = [start + quote + userLength, end - quote];
      const value = this.#constantOf(text.slice(first, last));
      if (first < from || !value || /^\{(captured|vars)\./.test(value) || text[first - 1] === '$') continue;
      const name = text[end] === '@' ? 'password' : /([\w.-]+)\W*$/.exec(text.slice(Math.max(0, first - 80), first))?.[1];
      output += this.literal(text.slice(from, first)) + this.#variable(name !== undefined && isSecretName(name) ? name : 'token', value);
      from = last;
    }
    return output + this.literal(text.slice(from));
  }

  /** Handles a value after a scheme word, such as `Bearer TOKEN` or `Token token=...`. */
  writeHeader(name: string, text: string): string {
    const [, scheme, token] = /^([A-Za-z][\w-]* )(\S+)$/.exec(text) ?? [];
    if (scheme === undefined || token === undefined) return this.write(text, { in: 'header', name });
    return this.literal(scheme) + this.write(token, { in: 'header', name });
  }

  /** Replaces the tokens in a text of unknown format. */
  writeText(text: string): string {
    let output = '';
    let from = 0;
    for (const match of text.matchAll(/[\w.~+/=-]{16,}/g)) {
      const origin = this.#originOf(match[0], { in: 'text', name: '' });
      this.#sent.add(match[0]);
      // A reference after `$` would form the escape `$${`.
      if (origin === undefined || text[match.index - 1] === '$') continue;
      output += this.withoutCredentials(text.slice(from, match.index)) + this.#reference(match[0], origin, '');
      from = match.index + match[0].length;
    }
    return output + this.withoutCredentials(text.slice(from));
  }

  /** Returns the value that a text stands for, or null if it has a reference, which a variable cannot contain. */
  #constantOf(text: string): string | null {
    if (!this.#hasTemplates) return text;
    return /(?<!\$)\$\{/.test(text) ? null : text.replaceAll('$${', () => '${');
  }

  #variable(name: string, value: string | number, filter = ''): string {
    const { secrets } = this;
    const baseName = name.toLowerCase() === 'authorization' ? 'token' : name;
    const uniqueName = unusedName(baseName, (taken) => Object.hasOwn(this.#declared, taken) || (secrets.get(taken) ?? value) !== value);
    secrets.set(uniqueName, value);
    return `\${vars.${uniqueName}${filter}}`;
  }

  #originOf(text: string, location: ValueLocation): Origin | undefined {
    const origins = this.#origins.get(text);
    if (origins === undefined || isToken(text)) return origins?.[0];
    // Matches a value that is sent back under the same name, such as passcode.
    const sameName = text.length < SAME_LENGTH_MIN ? undefined : origins.find(({ name }) => name === location.name);
    if (sameName !== undefined || (location.in !== 'path' && !ID_NAME.test(location.name))) return sameName;
    const ids = origins.filter(({ name }) => ID_NAME.test(name));
    // room_id and /rooms/7 refer to IDs that came from rooms.
    const subject = singular(location.in === 'path' ? location.name : location.name.replace(/[_-]?(id|uuid|key|code|number|no)$/i, ''));
    if (subject === '') return ids.length === 1 ? ids[0] : undefined;
    return ids.find(({ context }) => context.includes(subject));
  }

  #reference(text: string, { request, name, capture, isHtml }: Origin, filter: string): string {
    const captures = this.#captures[request] ?? new Map<string, unknown>();
    this.#captures[request] = captures;
    const key = `${request} ${text}`;
    let uniqueName = this.#names.get(key);
    if (uniqueName === undefined) {
      const taken = new Set(this.#names.values());
      uniqueName = unusedName(name, (each) => taken.has(each));
      this.#names.set(key, uniqueName);
      captures.set(uniqueName, capture);
    }
    return `\${captured.${uniqueName}${isHtml ? ' | html' : filter}}`;
  }
}
