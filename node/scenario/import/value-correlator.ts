// Writes the values of a recording into a scenario. A value that came from a cookie or a response (value-origins.ts)
// becomes a placeholder, a secret (base/secrets.ts) becomes a variable, and a name that may have to be unique goes under
// `values` (literal-values.ts). All other text is written literally, with `${` escaped.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import { credentialSpans, credentialsIn, isAmbiguousName, isOrdinaryValue, isSecretName } from '../../base/secrets.ts';
import { escapeReferences } from '../../plan/template.ts';
import { splitCookie } from './har-cookies.ts';
import { formatShortList } from './importer.ts';
import { isTypedName, LiteralValues } from './literal-values.ts';
import type { RecordedResponse } from './recording.ts';
import { type Captures, type Origin, type Sender, ValueOrigins } from './value-origins.ts';
import {
  type CaptureContext,
  createNamer,
  isCredentialField,
  isNameField,
  isPasswordField,
  isPlainWord,
  isShortId,
  isToken,
  type ValueLocation,
} from './value-shapes.ts';

/** Filter for numbers in JSON. A variable that is the whole value keeps its own type there. */
export const JSON_FILTER = ' | json';
export const URL_FILTER = ' | url';

/** The parts of a text that can be values: first with the characters of Base64 and of URLs, and then without them. */
const WORD_PATTERNS = [/[\w.~+/=%-]+/g, /[\w.~+/%-]+(?:=+(?![\w.~+/%=-]))?/g, /[\w.~%-]+/g, /[\w-]+/g];
/** The name before a word, as in `rooms/`, `id=` or `"id": "`. */
const PRECEDING_NAME = /(?<![\w-])([\w-]*)(?:(\/)|\\?["']? ?[:=] ?\\?["']?)$/;
const PRECEDING_LENGTH_MAX = 48;
/** In seconds or milliseconds. Two things that happen at once have the same time without being related. */
const UNIX_TIME = /^[12]\d{9}(\d{3})?$/;
/** A longer text cannot be part of a scenario anyway. */
const SEARCHED_LENGTH_MAX = 1024 * 1024;

/** What a first pass over the recording has found out. */
export interface SentValues {
  readonly texts: Set<string>;
  /** The field of each name that the user typed. */
  readonly typedNames: Map<string, string>;
}

interface Replacement {
  readonly start: number;
  readonly end: number;
  readonly placeholder: string;
}

function hasSecretName(text: string, { in: place, name }: ValueLocation): boolean {
  // `?key=title` sorts a list, and `"remember_password": "true"` is a setting.
  if ((place === 'query' && /^((sort_?)?key|token)=[a-z_]{1,16}$/.test(`${name}=${text}`)) || /^(true|false|null)$/.test(text))
    return false;
  const isFlag = (place === 'form' || place === 'json') && /^[01]$/.test(text) && !isPasswordField(name);
  if (place === 'path' || isFlag || !isSecretName(name)) return false;
  const isOrdinary = isOrdinaryValue(name, text) || /^[a-z]{1,12}(_[a-z]{1,12})+$/.test(text);
  return place === 'header' || !(isAmbiguousName(name) && isOrdinary);
}

/** Returns the filter that converts a value from the encoding of its source to that of its use. */
function filterFor(encoding: Origin['encoding'], text: string, location: ValueLocation, filter: string): string {
  if (encoding === 'html') return ' | html';
  if (encoding === undefined || filter === JSON_FILTER) return filter;
  const staysEncoded = filter === URL_FILTER || location.in === 'path' || location.in === 'query';
  return staysEncoded || /^\d+$/.test(text) ? '' : ' | urldecode';
}

function isOfSharedList({ name, isResult, isAfterChange, isContent }: Origin, capture: unknown): boolean {
  const isItem = isContent === true || (typeof capture === 'string' && /\[\d+\]/.test(capture));
  return isItem && isAfterChange && !isResult && !isCredentialField(name);
}

export class ValueCorrelator {
  /** Escapes recorded text for use in a scenario. */
  readonly literal: (text: string) => string;
  /** The recorded values of the secret variables, by name. */
  readonly secrets = new Map<string, string | number>();
  readonly sent: SentValues = { texts: new Set(), typedNames: new Map() };
  readonly literals: LiteralValues;
  /** True if the recorded texts already refer to variables, and have a literal `${` escaped. */
  readonly hasTemplates: boolean;
  readonly #origins: ValueOrigins | undefined;
  readonly #cookies = new Map<string, string>();
  readonly #cookieNames = new Map<string, string>();
  readonly #followed = new Set<string>();
  readonly #captureNames = new Map<Origin, string>();
  readonly #variableNames = new Map<string, string>();
  /** The captures that select a row of a shared list by its name, and those that rely on its position. */
  readonly #rowCaptures = { byName: [] as string[], byPosition: [] as string[] };
  readonly #nameCapture = createNamer();
  readonly #nameVariable: (text: string) => string;
  #sender: Sender = { route: '', action: 'read' };

  /** `variables` is given if the texts already refer to variables. Without `firstPass`, only secrets are replaced. */
  constructor(variables?: Readonly<Record<string, string>>, firstPass?: SentValues) {
    this.#origins = firstPass && new ValueOrigins(firstPass.texts);
    this.literals = new LiteralValues(firstPass?.typedNames ?? new Map());
    this.hasTemplates = variables !== undefined;
    this.literal = variables === undefined ? escapeReferences : (text) => text;
    this.#nameVariable = createNamer(Object.keys(variables ?? {}));
  }

  /** Names the sender of the values that are written next. */
  begin(sender: Sender): void {
    this.#sender = sender;
  }

  /** Notes the values of a response to the current sender. The returned map fills as later requests use them. */
  learn(response: RecordedResponse): Captures {
    const captures: Captures = new Map();
    this.#origins?.learn(response, this.#sender, captures, (value) => this.literals.isSlug(value));
    return captures;
  }

  /** Notes the cookies that a response has set, each as NAME=VALUE. */
  learnCookies(cookies: readonly string[]): void {
    for (const [name, value] of cookies.map(splitCookie)) {
      if (!/^[\w.-]+$/.test(name)) continue;
      this.#cookies.set(name, value);
      for (const text of [value, decodeOrKeep(value)]) if (!this.sent.texts.has(text)) this.#cookieNames.set(text, name);
    }
  }

  /** Says where all users may end up with the same value or object. */
  notes(): string[] {
    const { byName, byPosition } = this.#rowCaptures;
    const notes = this.literals.notes();
    if (byName.length > 0)
      notes.push(
        `the capture of ${formatShortList(byName)} finds an item by its name: make that name unique under values, or all users get the same item`,
      );
    if (byPosition.length > 0)
      notes.push(`the capture of ${formatShortList(byPosition)} finds an item by its position: check that it cannot be another user's`);
    return notes;
  }

  /** Whether a segment of a URL can differ in a replay. */
  readonly isVariable = (segment: string): boolean =>
    /\d/.test(segment) || isToken(segment) || this.#followed.has(segment) || this.literals.isSlug(segment);

  /** Converts a sent value to a placeholder, a variable or a literal. `filter` is the template filter that its position needs. */
  write(text: string, location: ValueLocation, filter = ''): string {
    if (text === '') return '';
    const isPassword = (location.in === 'form' || location.in === 'json') && this.#sender.passwordFields?.includes(location.name);
    if (isPassword && !hasSecretName(text, location)) return this.secret(text, 'password', filter);
    const isTyped = isTypedName(text, location, this.#sender);
    if (isTyped && !this.sent.typedNames.has(text)) this.sent.typedNames.set(text, location.name);
    const captured = this.captured(text, location, filter);
    if (captured !== undefined) return captured;
    this.#origins?.noteSent(text, location, this.#sender);
    const isSecret = hasSecretName(text, location);
    const isAtomic = isSecret || (isTyped && !text.includes('/')) || filter === JSON_FILTER || this.literals.nameOf(text) !== undefined;
    const replacements = isAtomic ? [] : this.#replacementsIn(text, location);
    if (replacements.length > 0) return this.#replace(text, replacements, filter === URL_FILTER || location.in === 'query');
    if (isSecret || credentialsIn(text).length > 0) return this.secret(text, location.in === 'path' ? 'token' : location.name, filter);
    return this.#listed(text, location, filter) ?? this.literal(text);
  }

  /** Converts a value to a secret variable. */
  secret(text: string, name: string, filter = ''): string {
    const value = this.#constantOf(text);
    if (value === null) return this.literal(text);
    return filter === JSON_FILTER ? this.#variable(name, Number(text)) : this.#variable(name, value, filter);
  }

  /** Returns a placeholder if a cookie or an earlier response provided the value. */
  captured(text: string, location: ValueLocation, filter = ''): string | undefined {
    this.sent.texts.add(text);
    const isInputAgain = location.in !== 'path' && isNameField(location.name) && this.literals.nameOf(text) !== undefined;
    if (this.#origins === undefined || isInputAgain) return undefined;
    const placeholder =
      this.#fromCookie(text, location, filter) ?? this.#fromResponse(this.#origins.find(text, location, this.#sender), location, filter);
    if (placeholder !== undefined) this.#followed.add(text);
    return placeholder;
  }

  /** Returns a placeholder for a whole URL. One that is part of another URL, as in `?back=%2Fa`, is encoded and serves another purpose. */
  capturedLink(url: string): string | undefined {
    this.sent.texts.add(url);
    const location: ValueLocation = { in: 'path', name: '' };
    const origins = this.#origins?.find(url, location, this.#sender).filter(({ encoding }) => encoding !== 'url');
    return this.#fromResponse(origins ?? [], location, '');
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
      if (name !== undefined && isAmbiguousName(name) && isOrdinaryValue(name, value) && !/\d/.test(value)) continue;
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

  /** Replaces the values within a text of unknown format. */
  writeText(text: string): string {
    return this.#replace(text, this.#replacementsIn(text, { in: 'text', name: '' }), false);
  }

  /** Replaces the values within the name of a JSON member, which can be an ID too. */
  writeKey(key: string): string {
    const replacements = this.#replacementsIn(key, { in: 'text', name: '' });
    return replacements.length === 0 ? this.literal(key) : this.#replace(key, replacements, false);
  }

  /** Finds the values within a text, the longest first. The text before each one gives its location. */
  #replacementsIn(text: string, outer: ValueLocation): Replacement[] {
    const replacements: Replacement[] = [];
    if (this.hasTemplates || text.length > SEARCHED_LENGTH_MAX || isPlainWord(text)) return replacements;
    const credentialMask = new Uint8Array(text.length);
    for (const { start, end } of credentialSpans(text)) credentialMask.fill(1, start, end);
    const search = (part: string, offset: number, level: number): void => {
      const pattern = WORD_PATTERNS[level];
      if (pattern === undefined) return;
      for (const { 0: word, index } of part.matchAll(pattern)) {
        const start = offset + index;
        const isTried = word === part && (level > 0 || outer.in !== 'text');
        const mayBeSecret = outer.in === 'header' || credentialMask.subarray(start, start + word.length).includes(1);
        // A placeholder after `$` would form the escape `$${`.
        const placeholder =
          isTried || text[start - 1] === '$' ? undefined : this.#writeWord(word, locationAt(text, start, outer), mayBeSecret);
        if (placeholder !== undefined) replacements.push({ start, end: start + word.length, placeholder });
        else if (!/^([\w-]+|[\d.]+)$/.test(word)) search(word, start, level + 1);
      }
    };
    search(text, 0, 0);
    return replacements;
  }

  #writeWord(word: string, location: ValueLocation, mayBeSecret: boolean): string | undefined {
    if (location.in === 'text' && isPlainWord(word)) return undefined;
    const text = decodeOrKeep(word);
    const filter = text === word ? '' : URL_FILTER;
    const captured = this.captured(text, location, filter);
    if (captured !== undefined) return captured;
    if (isToken(text) || location.in === 'path') this.#origins?.noteSent(text, location, this.#sender);
    return mayBeSecret ? undefined : this.#listed(text, location, filter);
  }

  #replace(text: string, replacements: readonly Replacement[], isInUrl: boolean): string {
    const between = (from: number, to?: number): string => {
      const written = this.withoutCredentials(text.slice(from, to));
      if (!isInUrl) return written;
      const parts = written.split(/((?<!\$)\$\{vars\.\w+\})/);
      const encode = (part: string): string => encodeURIComponent(part.replaceAll('$${', () => '${').toWellFormed());
      return parts.map((part, index) => (index % 2 === 0 ? encode(part) : part)).join('');
    };
    const parts = replacements.map(({ start, placeholder }, index) => between(replacements[index - 1]?.end ?? 0, start) + placeholder);
    return parts.join('') + between(replacements.at(-1)?.end ?? 0);
  }

  #listed(text: string, location: ValueLocation, filter: string): string | undefined {
    const isCredential = this.#sender.action === 'login' && this.literals.nameOf(text) === undefined;
    if (this.#origins === undefined || isCredential) return undefined;
    const name = this.literals.add(text, location, this.#origins.wasReceived(text, location.name));
    return name && `\${${name}${location.in === 'path' ? URL_FILTER : filter}}`;
  }

  #fromCookie(text: string, location: ValueLocation, filter: string): string | undefined {
    const name = this.#cookieNames.get(text);
    if (name === undefined) return undefined;
    const current = this.#cookies.get(name) ?? '';
    const isCopy = (isToken(text) && !UNIX_TIME.test(text)) || (isCredentialField(name) && isCredentialField(location.name));
    if (!isCopy || (current !== text && decodeOrKeep(current) !== text)) return undefined;
    // Whether a token needs escapes is a matter of chance, so it is decoded unless the page sent it with them.
    return `\${cookie.${name}${filterFor(text.includes('%') && current === text ? undefined : 'url', text, location, filter)}}`;
  }

  #fromResponse(origins: readonly Origin[], location: ValueLocation, filter: string): string | undefined {
    const [best] = origins;
    if (best === undefined) return undefined;
    const context: CaptureContext = {
      isVariable: this.isVariable,
      placeholderOf: (text) => this.literals.nameOf(text)?.replace(/.+/, (name) => `\${${name}}`),
    };
    const register = (origin: Origin, captureOf: Origin['ownCapture']): boolean => {
      if (this.#captureNames.has(origin)) return true;
      const capture = captureOf?.(context);
      if (capture === undefined) return false;
      const name = this.#nameCapture(origin.name);
      this.#captureNames.set(origin, name);
      origin.captures.set(name, capture);
      if (captureOf === origin.ownCapture) this.#rowCaptures.byName.push(name);
      else if (isOfSharedList(origin, capture)) this.#rowCaptures.byPosition.push(name);
      return true;
    };
    // Among the words that a page or a list shows, the position says nothing about which one is the user's.
    const isFoundByPosition = ({ value, name, isContent, isInList }: Origin): boolean =>
      !(isContent || isInList) || isShortId(value) || isToken(value) || isCredentialField(name) || this.literals.isSlug(value);
    const origin =
      origins.find((each) => (each === best || (!best.isResult && each.subject === best.subject)) && register(each, each.ownCapture)) ??
      origins.find((each) => isFoundByPosition(each) && register(each, each.capture));
    return origin && `\${captured.${this.#captureNames.get(origin)}${filterFor(origin.encoding, origin.value, location, filter)}}`;
  }

  /** Returns the value that a text stands for, or null if it has a reference, which a variable cannot contain. */
  #constantOf(text: string): string | null {
    if (!this.hasTemplates) return text;
    return /(?<!\$)\$\{/.test(text) ? null : text.replaceAll('$${', () => '${');
  }

  #variable(name: string, value: string | number, filter = ''): string {
    const baseName = name.toLowerCase() === 'authorization' ? 'token' : name;
    const key = JSON.stringify([baseName, value]);
    const uniqueName = this.#variableNames.getOrInsertComputed(key, () => this.#nameVariable(baseName));
    this.secrets.set(uniqueName, value);
    return `\${vars.${uniqueName}${filter}}`;
  }
}

/** A word takes the name that precedes it. In /rooms/7.json and ids=7,8, it has the location of the whole text. */
function locationAt(text: string, start: number, outer: ValueLocation): ValueLocation {
  const before = text.slice(Math.max(0, start - PRECEDING_LENGTH_MAX), start);
  const [, name, slash] = PRECEDING_NAME.exec(before) ?? [];
  if (name) return { in: slash === undefined ? 'json' : 'path', name };
  const isItem = outer.in === 'path' ? start === 0 : /^[\d,]+$/.test(before + text.slice(start, start + PRECEDING_LENGTH_MAX));
  return isItem ? outer : { in: 'text', name: '' };
}
