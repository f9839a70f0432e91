// Parses structured header values on demand (RFC 3261, section 20; RFC 3262; RFC 4028): lists, contacts, timers and
// reliability. An absent header yields `undefined` and a malformed one null. Addresses, URIs, routes (route.ts) and
// authentication (digest.ts) have separate files.

import { parseAddress, type SipAddress } from './address.ts';
import { headerOf, type SipMessage } from './message.ts';
import { parametersFrom, parseSipNumber, type SipParameters, splitList, TOKEN_SOURCE, tokenEnd } from './text.ts';

/** Seconds in Expires, Min-SE and similar headers are 32-bit (RFC 3261, 20.19). */
const SECONDS_MAX = 2 ** 32 - 1;
const NUMBER_MAX = 2 ** 32 - 1;

/**
 * Returns all values of a list header in order, from one field or several (RFC 3261, 7.3.1). Not for Date, Subject or
 * the authentication headers, whose commas do not separate values.
 */
export function headerValues(message: SipMessage, name: string): string[] {
  const values: string[] = [];
  const { fields } = message;
  for (let index = fields.indexOf(name); index >= 0; index = fields.indexOf(name, index + 1))
    values.push(...splitList(fields.valueAt(index)));
  return values;
}

/** Returns the lower-case option tags of Require, Supported, Unsupported or Proxy-Require, or the methods of Allow as written. */
export function tokenList(message: SipMessage, name: string): ReadonlySet<string> {
  const values = headerValues(message, name);
  return new Set(name === 'allow' ? values : values.map((value) => value.toLowerCase()));
}

/** Returns the first value of a header as a number, e.g. Max-Forwards, Expires or RSeq. */
export function numberHeader(message: SipMessage, name: string, max = NUMBER_MAX): number | null | undefined {
  const value = headerOf(message, name);
  if (value === undefined) return undefined;
  const number = parseSipNumber(value, max);
  return number < 0 ? null : number;
}

/** Returns the address of From, To, Refer-To or another single-address header. */
export function addressHeader(message: SipMessage, name: string): SipAddress | null | undefined {
  const value = headerOf(message, name);
  return value === undefined ? undefined : parseAddress(value);
}

export interface Contact extends SipAddress {
  /** Undefined if the parameter is absent or not a number. RFC 3261, 10.3 then uses the Expires header or a default. */
  readonly expiresSeconds: number | undefined;
  /** From 0 to 1. Defaults to 1. */
  readonly q: number;
}

/** Returns the contacts, or `*` for a REGISTER that removes all bindings. Returns null if a value is malformed or `*` is not alone. */
export function contactsOf(message: SipMessage): readonly Contact[] | '*' | null {
  const values = headerValues(message, 'contact');
  if (values.length === 1 && values[0] === '*') return '*';
  const contacts: Contact[] = [];
  for (const value of values) {
    const address = parseAddress(value);
    if (address === null) return null;
    const expires = parseSipNumber(address.parameters.get('expires') ?? '', SECONDS_MAX);
    const q = address.parameters.get('q') ?? '';
    contacts.push({
      ...address,
      expiresSeconds: expires < 0 ? undefined : expires,
      q: /^(0(\.\d{0,3})?|1(\.0{0,3})?)$/.test(q) ? Number(q) : 1,
    });
  }
  return contacts;
}

/** Returns the contacts of a response, in which `*` and malformed values name no address. */
export function responseContacts(response: SipMessage): readonly Contact[] {
  const contacts = contactsOf(response);
  return contacts === null || contacts === '*' ? [] : contacts;
}

/** Identifies the reliable provisional response being acknowledged (RFC 3262, 7.2). */
export interface RAck {
  readonly rseq: number;
  readonly cseq: number;
  readonly method: string;
}

export function parseRAck(text: string): RAck | null {
  const [rseq = '', cseq = '', method = '', ...rest] = text.split(/[ \t]+/);
  const numbers = [parseSipNumber(rseq, NUMBER_MAX), parseSipNumber(cseq, NUMBER_MAX)] as const;
  if (numbers[0] < 0 || numbers[1] < 0 || tokenEnd(method, 0) !== method.length || method === '' || rest.length > 0) return null;
  return { rseq: numbers[0], cseq: numbers[1], method };
}

export const formatRAck = ({ rseq, cseq, method }: RAck): string => `${rseq} ${cseq} ${method}`;

/** Parses a number of seconds with parameters: Session-Expires, Min-SE, Retry-After. */
function parseSeconds(text: string): { readonly seconds: number; readonly parameters: SipParameters } | null {
  const end = tokenEnd(text, 0);
  const seconds = parseSipNumber(text.slice(0, end), SECONDS_MAX);
  const parameters = seconds < 0 ? null : parametersFrom(text, end);
  return parameters === null ? null : { seconds, parameters };
}

/** RFC 4028, 4. */
export interface SessionExpires {
  readonly seconds: number;
  readonly refresher: 'uac' | 'uas' | null;
}

export function parseSessionExpires(text: string): SessionExpires | null {
  const parsed = parseSeconds(text);
  if (parsed === null) return null;
  const refresher = parsed.parameters.get('refresher')?.toLowerCase();
  return { seconds: parsed.seconds, refresher: refresher === 'uac' || refresher === 'uas' ? refresher : null };
}

export const formatSessionExpires = ({ seconds, refresher }: SessionExpires): string =>
  refresher === null ? `${seconds}` : `${seconds};refresher=${refresher}`;

/** Returns the seconds (RFC 4028, 5), or null if malformed. */
export const parseMinSe = (text: string): number | null => parseSeconds(text)?.seconds ?? null;

/** Returns the seconds of Retry-After (RFC 3261, 20.33), ignoring a comment in parentheses, or null if it is malformed. */
export const parseSipRetryAfter = (text: string): number | null => parseSeconds(text.replace(/\([^()]*\)/, '').trim())?.seconds ?? null;

const MEDIA_TYPE = new RegExp(String.raw`^[ \t]*(${TOKEN_SOURCE})[ \t]*/[ \t]*(${TOKEN_SOURCE})`);

/** Parses a value like `application/sdp; charset=utf-8` into a lower-case type and parameters. Returns null if it is not a media type. */
export function parseMediaType(value: string): { readonly type: string; readonly parameters: SipParameters } | null {
  const [typeText = '', type, subtype] = MEDIA_TYPE.exec(value) ?? [];
  const parameters = type === undefined ? null : parametersFrom(value, typeText.length);
  return parameters && { type: `${type}/${subtype}`.toLowerCase(), parameters };
}
