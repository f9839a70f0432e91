// The start of a response body or message, as error examples show it: one short line without control codes, in which
// credentials are masked. It is computed only after something has failed.

import type { IncomingHttpHeaders } from 'node:http';
import { createRedactor, NO_REDACTION, type Redactor } from '../../base/redactor.ts';
import { sanitizeLine, showStompTerminator } from '../../base/sanitize-text.ts';
import { credentialsIn, credentialsOfHeader } from '../../base/secrets.ts';
import { type CookieJar, withCookies } from './cookies.ts';
import { bodyStart } from './response-body.ts';
import type { HttpRequest, HttpResponse } from './types.ts';

/** How much of a body is kept and searched for credentials. */
export const EXCERPT_SOURCE_BYTES = 2048;
const EXCERPT_LENGTH_MAX = 160;
/** Longer request bodies are searched only this far for credentials. */
const REQUEST_BODY_LENGTH_MAX = 16 * 1024;
/** Shorter values of a request, such as a cookie with a language, are mostly ordinary words. */
const SENT_LENGTH_MIN = 6;

const mask = (text: string, secrets: readonly string[], redactor = NO_REDACTION): string =>
  createRedactor(secrets).text(redactor.text(text.slice(0, EXCERPT_SOURCE_BYTES)));

/** `secrets` are values to mask in addition to those that `redactor` knows. */
export function excerpt(text: string, secrets: readonly string[], redactor = NO_REDACTION): string {
  const line = sanitizeLine(
    showStompTerminator(mask(text, secrets, redactor))
      .replace(/\s+/g, ' ')
      .trim(),
  );
  const start = line.slice(0, EXCERPT_LENGTH_MAX).toWellFormed();
  if (start.split('\ufffd').length - 1 > Math.max(2, start.length / 10)) return '(binary data)';
  return line.length > start.length ? `${start}...` : start;
}

const HTML_START = /^\s*(?:<\?xml[^>]*>\s*|<!--[^>]*>\s*)*<(?:!doctype html|html|head|body|title|h1)[\s>]/i;
/** The text may end within any of these. */
const MARKUP = /<(script|style|title)\b.*?(?:<\/\1\s*>|$)|<!--.*?(?:-->|$)|<[a-z/!?](?:=\s*"[^"]*"?|[^>])*>?/gis;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'", nbsp: ' ' };

const decodeEntities = (text: string): string =>
  text.replace(/&(?:(amp|lt|gt|quot|apos|nbsp)|#(\d{1,6}|x[\da-f]{1,5}));/gi, (_, name?: string, code?: string) =>
    name === undefined ? String.fromCodePoint(Number(`0${code}`)) : ENTITIES[name.toLowerCase()]!,
  );

/** Returns the title of a page. Without one, or if it is a single word such as "Error", the visible text says more. */
function pageText(html: string): string {
  const title = /<title[^<>]*>([^<]*)/i.exec(html)?.[1]?.trim() ?? '';
  const text = /\s/.test(title) ? title : html.replace(MARKUP, ' ').trim() || title;
  return decodeEntities(text) || '(an HTML page)';
}

/** `: field "sku" is required`, to follow a status; empty when there is no body or it cannot be decoded. */
export function bodySuffix(bytes: Uint8Array, headers: IncomingHttpHeaders, secrets: () => readonly string[], redactor?: Redactor): string {
  if (bytes.length === 0) return '';
  const [text, values] = [bodyStart(bytes, headers, EXCERPT_SOURCE_BYTES), secrets()];
  // A page is masked twice: a secret may contain what looks like markup, or be written with entities.
  const bodyExcerpt = excerpt(HTML_START.test(text) ? pageText(mask(text, values, redactor)) : text, values, redactor);
  return bodyExcerpt === '' ? '' : `: ${bodyExcerpt}`;
}

/** A multipart body consists of several buffers. */
function searchedText(body: HttpRequest['body']): string {
  if (typeof body === 'string') return body.slice(0, REQUEST_BODY_LENGTH_MAX);
  return [body ?? []]
    .flat()
    .map((chunk) => chunk.toString('utf8', 0, REQUEST_BODY_LENGTH_MAX))
    .join('');
}

/** The credentials in a request's headers, query and body. Validation errors often repeat them. */
export function secretsSent({ path, headers, body }: Pick<HttpRequest, 'path' | 'headers' | 'body'>): string[] {
  const values = credentialsIn(`${path} ${searchedText(body)}`);
  for (let index = 0; index < headers.length; index += 2)
    values.push(...credentialsOfHeader(headers[index] as string, headers[index + 1] as string));
  return values.filter(({ length }) => length >= SENT_LENGTH_MIN);
}

/** The values of the cookies that the jar holds for the request of this response, and of those that arrived recently. */
export function cookieSecrets(jar: CookieJar | null, response: Pick<HttpResponse, 'request' | 'endMs' | 'receivedSecrets'>): string[] {
  const headers = jar === null ? [] : withCookies([], response.request, jar, response.endMs);
  return [...secretsSent({ path: '', headers, body: undefined }), ...response.receivedSecrets()];
}
