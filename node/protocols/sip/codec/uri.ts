// Parses and formats sip, sips and tel URIs (RFC 3261, 19.1; RFC 3966). Other schemes are kept as text. Escapes are
// preserved, because `%3b` and `;` differ in a user part; the comparison (19.1.4) normalizes the insignificant ones.

import { tryOr } from '../../../base/errors.ts';
import {
  bracketed,
  formatParameters,
  HOST_SOURCE,
  isUriText,
  noParameters,
  type ParameterValue,
  PORT_MAX,
  parseSipNumber,
  type SipParameters,
  unbracketed,
} from './text.ts';

export interface SipUri {
  readonly kind: 'sip';
  readonly scheme: 'sip' | 'sips';
  /** As written, with its escapes (see `unescaped`). Null if there is none. */
  readonly user: string | null;
  readonly password: string | null;
  /** As written, without brackets. */
  readonly host: string;
  readonly port: number | null;
  /** Names are in lower case and without needless escapes (`%6C%72` is `lr`). Values are as written. */
  readonly parameters: SipParameters;
  /** The headers after the question mark, as written. */
  readonly headers: ReadonlyArray<readonly [name: string, value: string]>;
}

export interface TelUri {
  readonly kind: 'tel';
  /** As written, with its visual separators. */
  readonly number: string;
  readonly parameters: SipParameters;
}

export interface OtherUri {
  readonly kind: 'other';
  /** Lower case. */
  readonly scheme: string;
  readonly rest: string;
}

export type Uri = SipUri | TelUri | OtherUri;

const UNRESERVED = String.raw`\w\-.!~*'()`;
const USER_CHARACTERS = '&=+$,;?/';
/** Returns a pattern for one unreserved character, one of `others`, or an escape. */
const escapable = (others: string): string => String.raw`(?:[${UNRESERVED}${others}]|%[\da-fA-F]{2})`;
const PARAMETER_CHARACTER = escapable(String.raw`[\]/:&+$`);
const HEADER_CHARACTER = escapable(String.raw`[\]/?:+$`);

const USER_INFO = `(?:(${escapable(USER_CHARACTERS)}+)(?::(${escapable('&=+$,')}*))?@)?`;
const HOST_PORT = String.raw`(${HOST_SOURCE})(?::(\d+))?`;
const PARAMETERS = `((?:;${PARAMETER_CHARACTER}+(?:=${PARAMETER_CHARACTER}+)?)*)`;
const HEADER = `${HEADER_CHARACTER}+=${HEADER_CHARACTER}*`;
/** These two match what follows the scheme. */
const SIP_URI = new RegExp(`^${USER_INFO}${HOST_PORT}${PARAMETERS}(?:[?](${HEADER}(?:&${HEADER})*))?$`);
const TEL_URI = new RegExp(String.raw`^([+\da-fA-F*#.()-]+)${PARAMETERS}$`);

const UNRESERVED_CHARACTER = new RegExp(`[${UNRESERVED}]`);
const NOT_USER_CHARACTERS = new RegExp(`[^${UNRESERVED}${USER_CHARACTERS}]+`, 'g');

/** Parses a URI as it appears in a Request-URI or between angle brackets. Returns null if it is malformed. */
export function parseUri(text: string): Uri | null {
  const colon = text.indexOf(':');
  const scheme = colon < 0 ? '' : text.slice(0, colon).toLowerCase();
  const rest = text.slice(colon + 1);
  if (scheme === 'sip' || scheme === 'sips') return parseSipUri(rest, scheme);
  if (scheme === 'tel') return parseTel(rest);
  return /^[a-z][a-z0-9+.-]*$/.test(scheme) && isUriText(rest) ? { kind: 'other', scheme, rest } : null;
}

function parseSipUri(text: string, scheme: 'sip' | 'sips'): SipUri | null {
  const match = SIP_URI.exec(text);
  if (match === null) return null;
  const [, user = null, password = null, host = '', portText, parameterText = '', headerText] = match;
  const port = portText === undefined ? null : parseSipNumber(portText, PORT_MAX);
  const parameters = parseParameters(parameterText);
  if (parameters === null || (port !== null && port <= 0)) return null;
  const headers = headerText?.split('&').map((header) => header.split('=') as [string, string]) ?? [];
  return { kind: 'sip', scheme, user, password, host: unbracketed(host), port, parameters, headers };
}

/** Takes a match of `PARAMETERS`. Duplicate names are invalid. */
function parseParameters(text: string): SipParameters | null {
  if (text === '') return noParameters;
  const parameters = new Map<string, ParameterValue>();
  for (const part of text.slice(1).split(';')) {
    const equals = part.indexOf('=');
    const key = withoutNeedlessEscapes(equals < 0 ? part : part.slice(0, equals)).toLowerCase();
    if (parameters.has(key)) return null;
    parameters.set(key, equals < 0 ? null : part.slice(equals + 1));
  }
  return parameters;
}

function parseTel(text: string): TelUri | null {
  const [, number = '', parameterText = ''] = TEL_URI.exec(text) ?? [];
  const parameters = parseParameters(parameterText);
  return parameters !== null && /[0-9a-f*#]/i.test(number) ? { kind: 'tel', number, parameters } : null;
}

export function formatUri(uri: Uri): string {
  if (uri.kind === 'other') return `${uri.scheme}:${uri.rest}`;
  if (uri.kind === 'tel') return `tel:${uri.number}${formatParameters(uri.parameters)}`;
  const password = uri.password === null ? '' : `:${uri.password}`;
  const userInfo = uri.user === null ? '' : `${uri.user}${password}@`;
  const port = uri.port === null ? '' : `:${uri.port}`;
  const headers = uri.headers.map(([name, value], index) => `${index === 0 ? '?' : '&'}${name}=${value}`).join('');
  return `${uri.scheme}:${userInfo}${bracketed(uri.host)}${port}${formatParameters(uri.parameters)}${headers}`;
}

/** Unescapes unreserved characters and upper-cases the remaining escapes (RFC 3261, 19.1.4). */
export function withoutNeedlessEscapes(text: string): string {
  if (!text.includes('%')) return text;
  return text.replace(/%([0-9a-f]{2})/gi, (escapeSequence, hex: string) => {
    const character = String.fromCharCode(Number.parseInt(hex, 16));
    return UNRESERVED_CHARACTER.test(character) ? character : escapeSequence.toUpperCase();
  });
}

/** Decodes escapes as UTF-8 (`%41` is `A`), or returns null if they are invalid. `%00` is an ordinary U+0000 (RFC 4475, 3.1.1.4). */
export const unescaped = (text: string): string | null => (text.includes('%') ? tryOr(null, () => decodeURIComponent(text)) : text);

/** Escapes arbitrary text for use as a user part. */
export const escapedUser = (text: string): string => text.toWellFormed().replace(NOT_USER_CHARACTERS, encodeURIComponent);

/** Matches a formatted phone number, with spaces, parentheses or slashes. Hyphens and dots alone could belong to a name. */
const FORMATTED_PHONE_NUMBER = /^(?=.*[\s\p{Cf}()/])(?=(?:\D*\d){3})[\s\p{Cf}]*\+?[\d\s\p{Cf}()/.\u2010-\u2013-]+$/u;
/** In `+49 (0)171`, the 0 is a trunk prefix that only domestic callers dial. */
const TRUNK_ZERO = /^(\D*(?:\+|00)[^(]*)\(0\)/;

/**
 * Converts a value from a data table to a user part. A phone number loses its visual separators (RFC 3966, 5.1.1), and
 * other text is escaped. Existing escapes are kept.
 */
export function toUserPart(text: string): string {
  if (FORMATTED_PHONE_NUMBER.test(text)) return text.replace(TRUNK_ZERO, '$1').replace(/[^+\d]/g, '');
  return text
    .split(/(%[\da-f]{2})/i)
    .map((part, index) => (index % 2 === 1 ? part : escapedUser(part)))
    .join('');
}
