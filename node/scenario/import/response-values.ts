// Finds the values in a response that a later request might send back: JSON members, hidden fields and tokens in a
// page, headers, parts of a Location URL, and cookies. Each comes with the capture that extracts it.
// value-correlator.ts decides which of them are used.

import { jsonText, parseJson } from '../../base/json-path.ts';
import { filters } from '../../plan/template-filters.ts';
import type { RecordedResponse } from './recording.ts';

export interface ResponseValue {
  readonly value: string;
  /** Its name in the response, such as token, csrf_token or id. */
  readonly name: string;
  /** The capture definition, in scenario syntax. */
  readonly capture: unknown;
  /** Surrounding names, such as the keys on the path to the value. */
  readonly context: string;
  /** True if the page encodes the value with HTML entities. */
  readonly isHtml: boolean;
}

/** Limit on the values per response. Long lists are repetitive. */
const VALUES_MAX = 50_000;
const VALUE_LENGTH_MAX = 16_384;
/** Headers whose values a client never sends back. */
const IGNORED_HEADERS =
  /^(date|server|vary|via|age|expires|last-modified|connection|keep-alive|content-.*|cache-control|transfer-encoding|strict-transport-security|access-control-.*|x-powered-by|alt-svc|set-cookie|location)$/i;

export function* responseValuesOf(response: RecordedResponse): Generator<ResponseValue> {
  yield* headerValues(response);
  const json = /^\s*[[{]/.test(response.text) ? parseJson(response.text) : undefined;
  let count = 0;
  for (const found of json === undefined ? pageValues(response.text) : jsonValues(json, '$', '')) {
    if (found.value.length <= VALUE_LENGTH_MAX) yield found;
    if (++count > VALUES_MAX) return;
  }
}

const { isRawJSON } = JSON as unknown as { readonly isRawJSON: (value: unknown) => boolean };

function* jsonValues(value: unknown, path: string, name: string): Generator<ResponseValue> {
  if (typeof value === 'object' && value !== null && !isRawJSON(value)) {
    for (const [key, inner] of Object.entries(value)) {
      const step = Array.isArray(value) ? `[${key}]` : /^[A-Za-z_$][\w$-]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
      yield* jsonValues(inner, path + step, Array.isArray(value) ? name : key);
    }
  } else if (value !== null && typeof value !== 'boolean') {
    yield { value: jsonText(value), name, capture: path, context: path, isHtml: false };
  }
}

const escapeRegex = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/**
 * Matches input and meta tags, and token-like names followed by a quoted value in scripts and attributes. Every
 * quantifier is limited, because pages can contain megabyte-long words.
 */
const PAGE_TOKEN =
  /<(?:input|meta)\b[^<>]{0,4000}>|(?<![\w-])([\w-]{0,40}?(?:csrf|xsrf|token|nonce|session|secret|api_?key)[\w-]{0,40})["']?\s{0,5}[:=]\s{0,5}(["'])([^"'\\<>\s]{8,4000})\2/gi;
/** Limited because each tag is searched for in the whole page. */
const TAGS_MAX = 300;

function* pageValues(page: string): Generator<ResponseValue> {
  let tags = 0;
  for (const match of page.matchAll(PAGE_TOKEN)) {
    const [text, key, quote, value] = match;
    if (key !== undefined && value !== undefined) {
      const prefix = text.slice(0, text.length - value.length - 1);
      yield { value, name: key, capture: { regex: `${escapeRegex(prefix)}([^${quote}]+)` }, context: key, isHtml: false };
    } else if (++tags <= TAGS_MAX) yield* tagValues(text, page);
  }
}

function* tagValues(tag: string, page: string): Generator<ResponseValue> {
  const name = attribute(tag, 'name');
  const value = attribute(tag, tag.startsWith('<m') || tag.startsWith('<M') ? 'content' : 'value');
  if (name === null || value === null || value.text === '') return;
  const [first, second] = name.at < value.at ? [name, value] : [value, name];
  const pattern = [first, second].map((each) => (each === value ? value.pattern : escapeRegex(each.written))).join('[^>]*?\\s');
  // Skip the tag if the pattern matches an earlier one, because the capture would be ambiguous.
  const [, firstMatch] = new RegExp(pattern).exec(page) ?? [];
  if (firstMatch !== value.text) return;
  const decoded = filters.html?.(value.text) ?? value.text;
  yield { value: decoded, name: name.text, capture: { regex: pattern }, context: name.text, isHtml: decoded !== value.text };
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

function* headerValues({ headers }: RecordedResponse): Generator<ResponseValue> {
  for (const [header, value] of headers) {
    const name = header.toLowerCase();
    const found = (text: string, regex: string | null, key = name): ResponseValue => ({
      value: text,
      name: key,
      capture: regex === null ? { header: name } : { header: name, regex },
      context: key,
      isHtml: false,
    });
    if (name === 'location') yield* locationValues(value, found);
    if (name === 'set-cookie') {
      // Some tools put all cookies of a response into one field, one per line.
      for (const line of value.split('\n')) {
        const [, key = '', text = ''] = /^\s*([^=;\s]+)=([^;]*)/.exec(line) ?? [];
        if (text !== '') yield found(text, `(?:^|, )${escapeRegex(key)}=([^;]+)`, key);
      }
    }
    if (IGNORED_HEADERS.test(name)) continue;
    yield found(value, null);
    const [, scheme, token] = /^([A-Za-z]+) (\S+)$/.exec(value) ?? [];
    if (token !== undefined) yield found(token, `${scheme} (\\S+)`);
  }
}

function* locationValues(
  location: string,
  found: (text: string, regex: string | null, key?: string) => ResponseValue,
): Generator<ResponseValue> {
  yield found(location, null);
  const [, path = '', query = ''] = /^([^?#]*)\??([^#]*)/.exec(location) ?? [];
  // Skip percent-encoded values, because the capture would send them back encoded.
  for (const [name, value] of new URLSearchParams(query))
    if (query.includes(`${name}=${value}`)) yield found(value, `[?&]${escapeRegex(name)}=([^&#]+)`, name);
  const last = path.split('/').at(-1) ?? '';
  if (last !== '') yield found(last, '([^/?#]+)(?:[?#].*)?$', 'id');
}
