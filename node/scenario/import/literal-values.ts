// Keeps track of the values that no response provided, but that may have to differ between users. A name that the user
// typed and an ID that the page generated are written once, under `values`, so that one edit changes all their uses.
// The short IDs of existing objects stay in place. The import lists both kinds.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import { formatShortList } from './importer.ts';
import type { RecordedRequest } from './recording.ts';
import type { Sender } from './value-origins.ts';
import { createNamer, isIdField, isNameField, isPageFile, isPlainWord, isToken, type ValueLocation } from './value-shapes.ts';
import { withComment } from './yaml-text.ts';

const NAME_LENGTH_MAX = 200;
/** A name further down in JSON is part of a document's content. */
const NAME_DEPTH_MAX = 4;
/** More would not fit a note. The scenario has them all. */
const SHOWN_MAX = 12;
const SHOWN_LENGTH_MAX = 40;
/** Each candidate is searched for in the whole recording. */
const CHOSEN_IDS_MAX = 50;
/** Stands for the field of a name that occurs only in paths. */
export const STORED_NAME = 'storedName';
const UUID = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/i;
/** These fields describe the application, and not an object in it. */
const CONSTANT_FIELD = /^(_|v|ver|client_?id)$|(hash|version|(operation|type|class|event|method|field)_?name)$/i;

/** Whether the user seems to give this name to an object. */
export function isTypedName(text: string, { in: place, name, parents = [] }: ValueLocation, { action }: Sender): boolean {
  if (parents.length > NAME_DEPTH_MAX) return false;
  const isField = action === 'change' && (place === 'form' || place === 'json') && isNameField(name) && !CONSTANT_FIELD.test(name);
  return isField && text.length <= NAME_LENGTH_MAX && /\p{L}/u.test(text) && !/^\/|\n|^(true|false|on|off)$/.test(text);
}

/** Returns the names under which the user stored something: the ends of new paths that a later response lists. */
export function storedNamesOf(requests: readonly RecordedRequest[]): string[] {
  const seen = new Set<string>();
  const pending = new Set<string>();
  const names: string[] = [];
  for (const { method, url, response } of requests) {
    const last = decodeOrKeep(URL.parse(url)?.pathname.split('/').at(-1) ?? '');
    const isStoring = method === 'PUT' || (method === 'POST' && /[. ]/.test(last) && !isPageFile(last));
    if (isStoring && /\p{L}/u.test(last) && !UUID.test(last)) {
      if (method === 'PUT' && response?.status === 201) names.push(last);
      else if (!seen.has(last)) pending.add(last);
    }
    if (response?.status !== 404) seen.add(last);
    if (pending.size === 0) continue;
    for (const [, text = ''] of response?.text.matchAll(/[">]([^"<>]{1,200})(?="[^:]|<)/g) ?? [])
      if (pending.delete(text)) names.push(text);
  }
  // The extension of a file must stay at the end.
  return names.map((name) => /^([\w-]+)\.\w+$/.exec(name)?.[1] ?? name);
}

/** Returns the words that a form sends as an ID, each with its field, if the user sent them before the site showed them. */
export function chosenIdsOf(requests: readonly RecordedRequest[], senders: readonly Sender[]): [string, string][] {
  const candidates = new Map<string, string>();
  for (const [index, { body }] of requests.entries()) {
    if (senders[index]?.action !== 'change') continue;
    for (const [name, text] of formFieldsOf(body)) {
      const isWord = text.length <= NAME_LENGTH_MAX && /^\p{L}[\p{L}\d :_-]+$/u.test(text) && !isToken(text);
      if (isWord && /(^|_)(id|page)$/i.test(name) && !CONSTANT_FIELD.test(name)) candidates.set(text, name);
    }
  }
  return [...candidates].slice(0, CHOSEN_IDS_MAX).filter(([text]) => {
    const firstShown = requests.findIndex(({ response }) => response?.text.includes(text));
    const sendsText = ({ url, body }: RecordedRequest): boolean =>
      decodeOrKeep(url.replaceAll('+', ' ')).includes(text) || formFieldsOf(body).some(([, value]) => value === text);
    // The first request opens a page that existed before the visit.
    return requests.slice(0, firstShown + 1).findIndex(sendsText) > 0;
  });
}

const formFieldsOf = (body: RecordedRequest['body']): [string, string][] =>
  body !== null && 'text' in body ? [...new URLSearchParams(body.text)] : [];

function isGeneratedId(text: string, { in: place, name }: ValueLocation): boolean {
  if (place === 'header' || !isToken(text) || text.length > NAME_LENGTH_MAX || CONSTANT_FIELD.test(name)) return false;
  return /^[\w.-]+$/.test(text) && (UUID.test(text) || isIdField(name) || (/^[\da-f]{16,}$/.test(text) && /[a-f]/.test(text)));
}

const lettersOf = (text: string): string =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[^\p{L}\d]/gu, '');

const formatList = (items: readonly string[]): string => formatShortList(items, SHOWN_MAX);

export class LiteralValues {
  readonly #typedNames: ReadonlyMap<string, string>;
  readonly #slugs: ReadonlySet<string>;
  readonly #names = new Map<string, string>();
  readonly #routeWords = new Set<string>();
  readonly #ids = new Set<string>();
  readonly #nameFor = createNamer();

  /** `typedNames` maps each name to its field. It covers the whole recording, because a page may look a name up first. */
  constructor(typedNames: ReadonlyMap<string, string>) {
    this.#typedNames = typedNames;
    this.#slugs = new Set(typedNames.keys().map(lettersOf));
  }

  /** Returns the name of the value's placeholder, if it has one already. */
  nameOf(text: string): string | undefined {
    const name = this.#names.get(text);
    return name && `values.${name}`;
  }

  /** Whether the text is a typed name in any spelling, such as hello-world for "Hello, World". */
  isSlug(text: string): boolean {
    return this.#slugs.has(lettersOf(text));
  }

  /** Notes a value that is sent as recorded. Returns the name of its placeholder, or undefined if it stays in place. */
  add(text: string, location: ValueLocation, wasReceived: boolean): string | undefined {
    const field = this.#typedNames.get(text);
    if (field !== undefined && isPlainWord(text) && !this.#isUseOfWord(text, location)) return undefined;
    if (!this.#names.has(text) && !wasReceived && (field !== undefined || isGeneratedId(text, location)))
      this.#names.set(text, this.#nameFor(field ?? (location.name || 'id')));
    if (!this.#names.has(text)) this.#noteId(text, location);
    return this.nameOf(text);
  }

  /** A user can call an object "test" on a site that also has /test/ and mode=test. */
  #isUseOfWord(text: string, { in: place, name }: ValueLocation): boolean {
    if (place !== 'path') return isNameField(name) || isIdField(name) || /^(q|query|search)$/.test(name);
    if (!this.#names.has(text) && this.#typedNames.get(text) !== STORED_NAME) this.#routeWords.add(`${name}/${text}`);
    return !this.#routeWords.has(`${name}/${text}`);
  }

  #noteId(text: string, location: ValueLocation): void {
    const isId = /^[1-9]\d{0,19}$/.test(text) || isGeneratedId(text, location);
    // Names such as `userid` have no word boundary.
    const isIdName = isIdField(location.name) || location.name.endsWith('id');
    if (location.in === 'path' && (isId || this.isSlug(text))) this.#ids.add(`${isToken(location.name) ? '' : location.name}/${text}`);
    else if (isId && isIdName && !CONSTANT_FIELD.test(location.name)) this.#ids.add(`${location.name}=${text}`);
  }

  /** Returns the scenario's `values`. `literal` escapes recorded text. */
  section(literal: (text: string) => string): Record<string, unknown> {
    const entries = [...this.#names].map(([text, name]) => [
      name,
      withComment(literal(text), `to make it unique, ${this.#adviceFor(text)}`),
    ]);
    return Object.fromEntries(entries);
  }

  #adviceFor(text: string): string {
    if (UUID.test(text)) return 'replace the UUID with ${uuid}';
    return this.#typedNames.has(text) ? 'add ${uuid} to it' : `use \${random.string(${text.length}, 0123456789abcdef)}`;
  }

  notes(): string[] {
    const named = [...this.#names].map(([text, name]) => `${name} (${text.slice(0, SHOWN_LENGTH_MAX)})`);
    const notes: string[] = [];
    if (named.length > 0)
      notes.push(`all users send the same ${formatList(named)}: if one must be unique, put \${uuid} into its line under values`);
    if (this.#ids.size > 0)
      notes.push(`all users work on the recorded ${formatList([...this.#ids])}: to spread the load, use a capture or a data table`);
    return notes;
  }
}
