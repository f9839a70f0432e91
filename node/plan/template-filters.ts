// Template filters, as in `${name | url}`. Each one encodes or decodes a value for the context in which it is inserted.

import { percentDecode } from '../base/percent-decode.ts';
import { succeeds } from '../base/results.ts';

export type Filter = (value: string) => string;

export const filters: Readonly<Record<string, Filter>> = {
  url: (value) => encodeURIComponent(value.toWellFormed()),
  urldecode: percentDecode,
  base64: (value) => Buffer.from(value, 'utf8').toString('base64'),
  /** Decodes the HTML entities in an attribute or text, as a browser does. */
  html: (value) => value.replace(ENTITY, decodeEntity),
  xml: (value) => value.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`),
  /** Formats the value as JSON: valid JSON such as a number stays as it is, and other text is quoted. */
  json: (value) => (succeeds(() => JSON.parse(value)) ? value : JSON.stringify(value)),
  /** Keeps a generated number a string in JSON. */
  string: (value) => value,
};

const ENTITY = /&(?:#(\d{1,7})|#x([\da-f]{1,6})|(amp|lt|gt|quot|apos|nbsp));/gi;
const NAMED_ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'", nbsp: '\u00a0' };

function decodeEntity(entity: string, decimal?: string, hex?: string, name?: string): string {
  if (name !== undefined) return NAMED_ENTITIES[name.toLowerCase()] ?? entity;
  const code = decimal === undefined ? Number.parseInt(hex ?? '', 16) : Number(decimal);
  return code > 0 && code <= 0x10ffff ? String.fromCodePoint(code) : entity;
}

/** Matches a URL prefix that ends in a query value, after `?name=` or `&name=`. */
const AT_QUERY_VALUE = /[?&][^=&?/#]*=[^&#]*$/;
/** Existing escapes such as %2F are preserved, on the assumption that the value is already encoded. */
const NOT_IN_QUERY = /%(?![0-9A-Fa-f]{2})|[^\w%\-.~!'()*]/gu;

const encodeQueryValue: Filter = (value) => value.toWellFormed().replace(NOT_IN_QUERY, encodeURIComponent);

/**
 * Returns the encoding for a value that follows `before` in a URL. Values at the start or in the path are not encoded,
 * because they may be URLs.
 */
export const urlEscape = (before: string): Filter | undefined => (AT_QUERY_VALUE.test(before) ? encodeQueryValue : undefined);
