// The start of a response body or message, as error examples show it: one short line without control codes, in which
// credentials are masked. It is computed only after something has failed.

import type { IncomingHttpHeaders } from 'node:http';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { maskCredentials, secretFieldValues, secretValuesOf } from '../../base/secrets.ts';
import { type CookieJar, withCookies } from './cookies.ts';
import { bodyStart } from './response-body.ts';
import type { HttpRequest, HttpResponse } from './types.ts';

/** How much of a body is kept and searched for credentials. */
export const EXCERPT_SOURCE_BYTES = 2048;
const EXCERPT_LENGTH_MAX = 160;
/** Longer request bodies are searched only this far for credentials. */
const REQUEST_BODY_LENGTH_MAX = 16 * 1024;

/** Removes the start of a secret from the end of a text that was cut off, where masking would not recognize it. */
function trimTruncatedSecret(text: string, secrets: readonly string[]): string {
  if (Buffer.byteLength(text) < EXCERPT_SOURCE_BYTES / 2) return text;
  let cutAt = text.length;
  for (const secret of secrets)
    for (let start = Math.max(0, text.length - secret.length); start < cutAt; start++)
      if (text[start] === secret[0] && secret.startsWith(text.slice(start))) cutAt = start;
  return cutAt === text.length ? text : `${text.slice(0, cutAt)}...`;
}

/** `secrets` are values to mask wherever they appear. */
export function excerpt(text: string, secrets: readonly string[]): string {
  const source = trimTruncatedSecret(text.slice(0, EXCERPT_SOURCE_BYTES), secrets);
  const line = sanitizeLine(maskCredentials(source, secrets).replace(/\s+/g, ' ').trim());
  const start = line.slice(0, EXCERPT_LENGTH_MAX).toWellFormed();
  if (start.split('\ufffd').length - 1 > Math.max(2, start.length / 10)) return '(binary data)';
  return line.length > start.length ? `${start}...` : start;
}

/** `: field "sku" is required`, to follow a status; empty when there is no body or it cannot be decoded. */
export function bodySuffix(bytes: Uint8Array, headers: IncomingHttpHeaders, secrets: () => readonly string[]): string {
  const bodyExcerpt = bytes.length === 0 ? '' : excerpt(bodyStart(bytes, headers, EXCERPT_SOURCE_BYTES), secrets());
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
  const values = secretFieldValues(`${path} ${searchedText(body)}`);
  const headerSecrets: string[] = [];
  for (let index = 0; index < headers.length; index += 2) {
    const name = (headers[index] as string).toLowerCase();
    const value = headers[index + 1] as string;
    if (name === 'cookie') values.push(...value.split(';').map((pair) => pair.slice(pair.indexOf('=') + 1)));
    else if (name.endsWith('authorization')) values.push(...extractCredentials(value));
    else headerSecrets.push(...secretValuesOf({ [name]: value }));
  }
  return [...headerSecrets, ...values.flatMap((secret) => secretValuesOf({ secret }))];
}

/** The values of the cookies that the jar holds for the request of this response. */
export const cookieSecrets = (jar: CookieJar | null, { request, endMs }: HttpResponse): string[] =>
  jar === null ? [] : secretsSent({ path: '', headers: withCookies([], request, jar, endMs), body: undefined });

function extractCredentials(authorization: string): string[] {
  const token = authorization.slice(authorization.indexOf(' ') + 1);
  if (!/^basic /i.test(authorization)) return [token];
  const login = Buffer.from(token, 'base64').toString();
  return [token, login.slice(login.indexOf(':') + 1)];
}
