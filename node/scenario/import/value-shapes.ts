// Classifies the values of a recording and the names under which they occur. A token identifies itself, whereas a short
// ID or a word means something only together with its subject: the kind of object that it names.

import { isAmbiguousName, isSecretName } from '../../base/secrets.ts';

/** Where a value occurs in a request. */
export interface ValueLocation {
  readonly in: 'path' | 'query' | 'header' | 'json' | 'form' | 'text';
  /** The field name, or the preceding segment in a path. */
  readonly name: string;
  /** In JSON, the names of the enclosing objects, the innermost last. */
  readonly parents?: readonly string[];
}

/** What a capture must know about the text around its value, which can change in a replay too. */
export interface CaptureContext {
  readonly isVariable: (segment: string) => boolean;
  /** Returns the placeholder of a value that the user chose. */
  readonly placeholderOf: (text: string) => string | undefined;
}

export interface ResponseValue {
  readonly value: string;
  /** Its name in the response, such as token, csrf_token or id. */
  readonly name: string;
  /** The kind of object that it names, or '' if that is the subject of the request. */
  readonly subject: string;
  /** A `string` is quoted text in a page, whose meaning is unknown. */
  readonly source: 'member' | 'field' | 'header' | 'segment' | 'parameter' | 'string';
  /** How the captured text encodes the value. */
  readonly encoding?: 'html' | 'url';
  /** True for what a page displays, which is mostly the same for all users. */
  readonly isContent?: boolean;
  /** True for the value of a form field that the user did not have to choose. */
  readonly isPrefilled?: boolean;
  /** True within one of several items of a JSON array. */
  readonly isInList?: boolean;
  /** Returns the capture in scenario syntax, or undefined if none finds the value reliably. */
  readonly capture: (context: CaptureContext) => unknown;
  /** Returns a capture that selects the item by a name that the user chose, if it has one. */
  readonly ownCapture?: (context: CaptureContext) => unknown;
}

const TOKEN_LENGTH_MIN = 8;
const ID_LENGTH_MAX = 64;
const NAME_LENGTH_MAX = 40;
const ID_WORD = /^(i?ids?|uu?id|guid|pk|key|code|token|nonce|slug|number|no|hash|cursor)$/;
const NAME_WORD = /^((user|file|nick|page)?name|title|subject|slug|handle|alias|label|email|path|sku)$/;
/** These parts of a path say what happens to an object, and not what it is. */
const VERB = /^(api|v\d+|new|add|create|edit|update|change|delete|remove|save|get|show|view|list|search|index|json|php|html?|aspx?)$/;

/** Random letters change case far more often than words in camel case. */
const hasRandomCase = (text: string): boolean => /^[\w+/=-]+$/.test(text) && (text.match(/[a-z][A-Z]/g)?.length ?? 0) * 5 > text.length;

/** Returns true for a machine-generated value, as opposed to a word or something that a person would type. */
export function isToken(text: string): boolean {
  if (text.length < TOKEN_LENGTH_MIN || /[\s,;"'<>{}]/.test(text)) return false;
  return /\d/.test(text) ? /[A-Za-z]|^\d+$/.test(text) : hasRandomCase(text);
}

/** Zero and negative numbers mean "none", and python3 is a word. */
export const isShortId = (text: string): boolean =>
  text.length <= ID_LENGTH_MAX && /^\w[\w-]*$/.test(text) && /\d/.test(text) && !/^(0|[a-z]{5,}\d)$/.test(text);

/** Such a word can equal a route or an option by chance. */
export const isPlainWord = (text: string): boolean => /^[A-Za-z][a-z]*$/.test(text);

export const isPageFile = (segment: string): boolean => /\.(php|html?|aspx?|jsp|do|cgi)$/.test(segment);

const wordsOf = (name: string): string[] =>
  (name.slice(-200).match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? []).map((word) => word.toLowerCase());

export const isIdField = (name: string): boolean => ID_WORD.test(wordsOf(name).at(-1) ?? '');
export const isNameField = (name: string): boolean => NAME_WORD.test(wordsOf(name).at(-1) ?? '');
export const isPasswordField = (name: string): boolean => wordsOf(name).some((word) => /passw|^(pass|pwd?|passphrase)$/.test(word));
export const isCredentialField = (name: string): boolean => /[cx]srf|nonce/i.test(name) || (isSecretName(name) && !isAmbiguousName(name));

const stemOf = (word: string): string => word.replace(/(ies|ie)$/, 'y').replace(/(?<=..)e?s?$/, '');

/** Returns the stems of the nouns in a name or a path. */
export const subjectsOf = (text: string): string[] =>
  wordsOf(text)
    .filter((word) => !ID_WORD.test(word) && !VERB.test(word) && word !== 'name' && word !== 'path')
    .map(stemOf);

/** `room_id`, `createRoom` and `/api/rooms/new` have the same subject, and `id` has none. */
export const subjectOf = (text: string): string => subjectsOf(text).at(-1) ?? '';

/** Returns the path of a URL without its IDs. */
export const routeOf = (url: string): string =>
  (URL.parse(url)?.pathname ?? '')
    .split('/')
    .filter((segment) => !/\d/.test(segment))
    .join('/');

export const escapeRegex = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/** Returns a function that turns any text into a scenario identifier which it has not returned before. */
export function createNamer(reserved: readonly string[] = []): (text: string) => string {
  const taken = new Set(reserved);
  const counts = new Map<string, number>();
  return (text) => {
    const base = text
      .replace(/\W+/g, '_')
      .replace(/^(?=\d)|^$/, '_')
      .slice(0, NAME_LENGTH_MAX);
    let count = counts.get(base) ?? 1;
    let name = base;
    while (taken.has(name)) name = `${base}${++count}`;
    counts.set(base, count);
    taken.add(name);
    return name;
  };
}
