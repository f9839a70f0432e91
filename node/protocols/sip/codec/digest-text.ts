// Parses and formats the headers of digest authentication (RFC 3261, 25.1; RFC 7616, 3.3 to 3.5): challenges,
// credentials and Authentication-Info. Quoted values keep their escapes, because that is the form that both sides hash
// (RFC 7616, 3.1, `unq`) and that is echoed back.

import { assert } from '../../../base/assert.ts';
import { quotedEnd, skipSpace, TOKEN_SOURCE, tokenEnd } from './text.ts';

/** Strongest first (RFC 8760 adds the SHA-2 ones to SIP). */
export const digestAlgorithms = ['SHA-512-256', 'SHA-512-256-sess', 'SHA-256', 'SHA-256-sess', 'MD5', 'MD5-sess'] as const;
export type DigestAlgorithm = (typeof digestAlgorithms)[number];
export type DigestQop = 'auth' | 'auth-int';

/** A supported WWW-Authenticate or Proxy-Authenticate challenge. */
export interface DigestChallenge {
  readonly realm: string;
  readonly nonce: string;
  readonly opaque: string | null;
  readonly algorithm: DigestAlgorithm;
  /** The supported values among those offered. Empty if none is offered, as in RFC 2069. */
  readonly qop: readonly DigestQop[];
  /** The credentials were correct but the nonce had expired, so the request should be retried with the new one. */
  readonly isStale: boolean;
}

/** Authorization or Proxy-Authorization. */
export interface DigestCredentials {
  readonly username: string;
  readonly realm: string;
  readonly nonce: string;
  readonly uri: string;
  /** Hexadecimal, lower case. */
  readonly response: string;
  readonly algorithm: DigestAlgorithm;
  readonly opaque: string | null;
  /** Null for RFC 2069, in which case `nc` is 0. */
  readonly qop: DigestQop | null;
  readonly nc: number;
  readonly cnonce: string;
}

const VALUE = String.raw`"((?:[^"\\]|\\.)*)"|(${TOKEN_SOURCE})`;
/** Matches the next parameter or the end of the text. Empty list elements are skipped (RFC 9110, 5.6.1). */
const NEXT_PARAMETER = new RegExp(String.raw`[ \t,]*(?:$|(${TOKEN_SOURCE})[ \t]*=[ \t]*(?:${VALUE})[ \t]*(?=,|$))`, 'sy');

/**
 * Parses `name=value, name="value"` starting at `from`. Names are lower-cased, quotes are removed, and the first of
 * duplicate names wins. Returns null if the text is malformed.
 */
function parseAuthParameters(text: string, from: number): ReadonlyMap<string, string> | null {
  const parameters = new Map<string, string>();
  NEXT_PARAMETER.lastIndex = from;
  for (let match = NEXT_PARAMETER.exec(text); match !== null; match = NEXT_PARAMETER.exec(text)) {
    const name = match[1]?.toLowerCase();
    if (name === undefined) return parameters;
    if (!parameters.has(name)) parameters.set(name, match[2] ?? (match[3] as string));
  }
  return null;
}

/** Returns the parameters after the `Digest` scheme, or null for another scheme or malformed text. */
export function parseDigestParameters(text: string): ReadonlyMap<string, string> | null {
  const schemeTo = tokenEnd(text, 0);
  if (text.slice(0, schemeTo).toLowerCase() !== 'digest' || skipSpace(text, schemeTo) === schemeTo) return null;
  return parseAuthParameters(text, schemeTo);
}

const algorithmsByLowerName = new Map(digestAlgorithms.map((algorithm) => [algorithm.toLowerCase(), algorithm]));
export const algorithmOf = (name = 'MD5'): DigestAlgorithm | undefined => algorithmsByLowerName.get(name.toLowerCase());

/**
 * Returns null for an unusable challenge: another scheme, an unknown algorithm, only unknown qop values, no realm or
 * nonce, or malformed text.
 */
export function parseChallenge(text: string): DigestChallenge | null {
  const parameters = parseDigestParameters(text);
  const realm = parameters?.get('realm');
  const nonce = parameters?.get('nonce');
  const algorithm = algorithmOf(parameters?.get('algorithm'));
  if (!parameters || realm === undefined || nonce === undefined || algorithm === undefined) return null;
  const offered = parameters.get('qop');
  const qop = (offered ?? '')
    .toLowerCase()
    .split(/[ \t]*,[ \t]*/)
    .filter((word): word is DigestQop => word === 'auth' || word === 'auth-int');
  if (offered !== undefined && qop.length === 0) return null;
  const isStale = parameters.get('stale')?.toLowerCase() === 'true';
  return { realm, nonce, opaque: parameters.get('opaque') ?? null, algorithm, qop, isStale };
}

/** Reads the Authentication-Info of a response (RFC 7616, 3.5). */
export const nextNonceOf = (text: string): string | undefined => parseAuthParameters(text, 0)?.get('nextnonce');

/** Escapes text for use in a quoted value. */
export const escapeQuoted = (text: string): string => text.replace(/["\\]/g, '\\$&');

export function wrapInQuotes(text: string): string {
  assert(quotedEnd(`"${text}"`, 0) === text.length + 2, 'quotes in quoted text must be escaped');
  return `"${text}"`;
}

export function formatCredentials(credentials: DigestCredentials): string {
  const { username, realm, nonce, uri, response, algorithm, opaque, qop, nc, cnonce } = credentials;
  let text = `Digest username=${wrapInQuotes(username)}, realm=${wrapInQuotes(realm)}, nonce=${wrapInQuotes(nonce)}, uri=${wrapInQuotes(uri)}`;
  text += `, response="${response}", algorithm=${algorithm}`;
  if (opaque !== null) text += `, opaque=${wrapInQuotes(opaque)}`;
  if (cnonce !== '') text += `, cnonce=${wrapInQuotes(cnonce)}`;
  if (qop !== null) text += `, qop=${qop}, nc=${ncText(nc)}`;
  return text;
}

/** RFC 7616, 3.4: eight hexadecimal digits. */
export const ncText = (nc: number): string => nc.toString(16).padStart(8, '0');
