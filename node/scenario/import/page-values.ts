// Finds the values in an HTML page that a later request might send back: form fields, meta tags, the parts of links, and
// tokens and IDs in scripts and attributes. Every quantifier is limited, because pages can contain megabyte-long words.

import { filters } from '../../plan/template-filters.ts';
import { urlValuesOf } from './url-values.ts';
import { type CaptureContext, escapeRegex, isIdField, isToken, type ResponseValue, subjectOf } from './value-shapes.ts';

const FIELD = /<(?:input|meta|button)\b[^<>]{0,20000}>/gi;
const LINK = /[\s-](href|(?:form)?action|src|url|link|hx-\w{3,6})=(["'])([^"'<>\s]{1,2000})\2/gi;
const ASSIGNMENT = /(?<![\w-])([\w-]{2,80})["']?\s{0,5}[:=]\s{0,5}(?:(["'])([^"'\\<>\s]{1,4000})\2|(\d{1,20})\b)/g;
const QUOTED_WORD = /(["'])([\w.~+/=-]{8,4000})\1/g;
/** The last word before a quoted one, with the punctuation between them. */
const LEAD_IN = /(?<![\w-])[A-Za-z_][\w-]{1,63}\W{1,16}$/;
const LEAD_IN_LENGTH_MAX = 80;
const TOKEN_NAME = /csrf|xsrf|token|nonce|sess|secret|api_?key/i;
/** The largest distance between an ID and the name of its item. */
const ROW_LENGTH_MAX = 2000;
/** Each search reads the whole page. */
const SEARCHES_MAX = 300;

/** Returns a capture that finds the written value in the recorded page, or undefined if no pattern singles it out. */
type Search = (patterns: readonly string[], written: string) => { regex: string; pick?: 'last' } | undefined;

const decodeHtml = (text: string): string => filters.html?.(text) ?? text;

export function* pageValuesOf(page: string): Generator<ResponseValue> {
  let searches = 0;
  const search: Search = (patterns, written) => {
    if (++searches > SEARCHES_MAX) return undefined;
    const first = patterns.find((regex) => new RegExp(regex).exec(page)?.[1] === written);
    if (first !== undefined) return { regex: first };
    const last = patterns.find((regex) => [...page.matchAll(new RegExp(regex, 'g'))].at(-1)?.[1] === written);
    return last === undefined ? undefined : { regex: last, pick: 'last' };
  };
  for (const match of page.matchAll(FIELD)) yield* fieldValues(match, search);
  for (const match of page.matchAll(LINK)) yield* linkValues(match, search);
  for (const match of page.matchAll(ASSIGNMENT)) {
    const [text, name = '', quote = '', quoted, number = ''] = match;
    const isTokenName = TOKEN_NAME.test(name);
    if (!isTokenName && (text.startsWith('id=') || !isIdField(name))) continue;
    const value = quoted ?? number;
    const prefix = text.slice(0, text.length - value.length - quote.length);
    const pattern = `${escapeRegex(prefix)}(${quote === '' ? '\\d+' : `[^${quote}]+`})`;
    yield {
      value,
      name,
      subject: subjectOf(name.replace(/^data-/, '')),
      source: 'member',
      isContent: !isTokenName,
      capture: () => search([pattern], value),
      ownCapture: (context) => (isTokenName ? undefined : rowCapture({ match, pattern, written: value }, context, search)),
    };
  }
  for (const match of page.matchAll(QUOTED_WORD)) yield* quotedTokens(match, search);
}

/** A script can receive a token without a telling name, for example as the argument of a call. */
function* quotedTokens({ 1: quote = '', 2: value = '', index, input }: RegExpExecArray, search: Search): Generator<ResponseValue> {
  if (!isToken(value)) return;
  const capture = (): unknown => {
    const leadIn = LEAD_IN.exec(input.slice(Math.max(0, index - LEAD_IN_LENGTH_MAX), index))?.[0];
    return leadIn && search([`${escapeRegex(leadIn).replace(/\s+/g, '\\s*')}${quote}([^${quote}]+)`], value);
  };
  yield { value, name: 'token', subject: '', source: 'string', isContent: true, capture };
}

/** Yields the name of each field of a page, and whether it takes a password. */
export function* fieldsOfPage(page: string): Generator<readonly [string, boolean]> {
  for (const [tag] of page.matchAll(FIELD)) {
    const name = attribute(tag, 'name');
    if (name !== null) yield [name.text, attribute(tag, 'type')?.text.toLowerCase() === 'password'];
  }
}

interface Occurrence {
  readonly match: RegExpExecArray;
  readonly pattern: string;
  readonly written: string;
}

/** In a list that all users add to, only the name that a user chose identifies that user's own row. */
function rowCapture({ match: { index, input }, pattern, written }: Occurrence, { placeholderOf }: CaptureContext, search: Search): unknown {
  const start = Math.max(0, index - ROW_LENGTH_MAX);
  const [nearest] = [...input.slice(start, index + ROW_LENGTH_MAX).matchAll(/>([^<>]+)</g)]
    .map(({ 1: text = '', index: at }) => ({ text: text.trim(), offset: start + at - index }))
    .filter(({ text }) => placeholderOf(text) !== undefined)
    .sort((left, right) => Math.abs(left.offset) - Math.abs(right.offset));
  if (nearest === undefined) return undefined;
  const gap = `{0,${ROW_LENGTH_MAX}}?`;
  const beside = (name: string): string =>
    nearest.offset < 0 ? `>\\s*${name}\\s*<[^]${gap}${pattern}` : `${pattern}(?:(?!${pattern})[^])${gap}>\\s*${name}\\s*<`;
  const capture = search([beside(escapeRegex(nearest.text))], written);
  return capture && { ...capture, regex: beside(placeholderOf(nearest.text) ?? '') };
}

function* linkValues(match: RegExpExecArray, search: Search): Generator<ResponseValue> {
  const [, attributeName = '', , url = ''] = match;
  for (const { patterns, written, ...found } of urlValuesOf(url)) {
    const patternsIn = ({ isVariable }: CaptureContext): string[] => patterns(isVariable, `["'?#]`);
    yield {
      ...found,
      encoding: 'url',
      // A list can have a form in each row, so a number in a form's address need not be the user's own.
      isContent: !/action/i.test(attributeName) || /^\d+$/.test(written),
      capture: (context) => search(patternsIn(context), written),
      ownCapture: (context) => rowCapture({ match, pattern: patternsIn(context).at(-1) ?? '', written }, context, search),
    };
  }
}

function* fieldValues(match: RegExpExecArray, search: Search): Generator<ResponseValue> {
  const [tag] = match;
  const name = attribute(tag, 'name');
  const value = attribute(tag, /^<meta/i.test(tag) ? 'content' : 'value');
  if (name === null || value === null || value.text === '') return;
  const [first, second] = name.at < value.at ? [name, value] : [value, name];
  const pattern = [first, second].map((each) => (each === value ? value.pattern : escapeRegex(each.written))).join('[^>]*?\\s');
  const isOfRow = (): boolean => isIdField(name.text) && !TOKEN_NAME.test(name.text);
  const type = attribute(tag, 'type')?.text ?? '';
  const decoded = decodeHtml(value.text);
  yield {
    value: decoded,
    name: name.text,
    subject: subjectOf(name.text),
    source: 'field',
    isPrefilled: /^<input/i.test(tag) && !/^(submit|button|checkbox|radio)$/i.test(type),
    isContent: /^(checkbox|radio)$/i.test(type),
    ...(decoded === value.text ? {} : { encoding: 'html' }),
    capture: () => search([pattern], value.text),
    ownCapture: (context) => (isOfRow() ? rowCapture({ match, pattern, written: value.text }, context, search) : undefined),
  };
}

interface Attribute {
  readonly at: number;
  readonly text: string;
  /** The attribute as written, with its name and quotes. */
  readonly written: string;
  readonly pattern: string;
}

function attribute(tag: string, name: string): Attribute | null {
  const match = new RegExp(`(?<=\\s)${name}\\s*=\\s*(?:"([^"]*)"|'([^']*)'|([^\\s"'>]+))`, 'i').exec(tag);
  if (match === null) return null;
  const [written, double, single, bare] = match;
  const text = double ?? single ?? bare ?? '';
  const quote = double !== undefined ? '"' : single !== undefined ? "'" : '';
  const prefix = written.slice(0, written.length - text.length - quote.length);
  return { at: match.index, text, written, pattern: `${escapeRegex(prefix)}([^${quote || '\\s>'}]*)` };
}
