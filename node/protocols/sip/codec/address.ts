// Parses and formats name-addr and addr-spec (RFC 3261, 20.10 and 25.1): the display name, URI and parameters of From,
// To, Contact, Route and Refer-To. The URI is only delimited here; uri.ts parses it.

import { formatParameters, parametersFrom, quoted, quotedEnd, type SipParameters, skipSpace, sliceTrimmed, unquoted } from './text.ts';

export interface SipAddress {
  /** Without quotes and escapes. Empty if there is none. */
  readonly displayName: string;
  readonly uri: string;
  /** Parameters of the header field (tag, expires, q), not of the URI. */
  readonly parameters: SipParameters;
}

const QUOTE = 0x22;
const SEMICOLON = 0x3b;
const LESS_THAN = 0x3c;

/**
 * Returns the index of the `<`, or the text's length if there is none. Returns -1 if a quoted name is unterminated or
 * has no address after it.
 */
function openBracketIndex(text: string): number {
  if (text.charCodeAt(0) !== QUOTE) {
    const openBracket = text.indexOf('<');
    return openBracket < 0 ? text.length : openBracket;
  }
  const end = quotedEnd(text, 0);
  const openBracket = end < 0 ? -1 : skipSpace(text, end);
  return text.charCodeAt(openBracket) === LESS_THAN ? openBracket : -1;
}

/**
 * Returns the index of the semicolon that starts the parameters, or the text's length if there are none. Returns -1 for
 * an unclosed quote or bracket, or for trailing text.
 */
export function addressEnd(text: string): number {
  const openBracket = openBracketIndex(text);
  if (openBracket < 0) return -1;
  if (openBracket === text.length) {
    const semicolon = text.indexOf(';');
    return semicolon < 0 ? text.length : semicolon;
  }
  const closeBracket = text.indexOf('>', openBracket);
  if (closeBracket < 0) return -1;
  const end = skipSpace(text, closeBracket + 1);
  return end === text.length || text.charCodeAt(end) === SEMICOLON ? end : -1;
}

/**
 * Parses one address, such as a From or one value of a Contact list. Returns null if it is malformed, which includes
 * spaces in the URI, an unquoted display name that is not a sequence of tokens, and a bare URI with a comma or question
 * mark (RFC 3261, 20).
 */
export function parseAddress(text: string): SipAddress | null {
  const openBracket = openBracketIndex(text);
  const end = addressEnd(text);
  if (end < 0) return null;
  const isBare = openBracket === text.length;
  const uri = isBare ? sliceTrimmed(text, 0, end) : text.slice(openBracket + 1, text.lastIndexOf('>', end));
  if (!isUri(uri) || (isBare && /[?,]/.test(uri))) return null;
  const parameters = parametersFrom(text, end);
  if (parameters === null) return null;
  if (isBare) return { displayName: '', uri, parameters };
  const name = sliceTrimmed(text, 0, openBracket);
  if (name.charCodeAt(0) !== QUOTE && !isTokens(name)) return null;
  return { displayName: unquoted(name), uri, parameters };
}

/** A scheme, a colon, and text without spaces, control characters, quotes or angle brackets. */
const isUri = (text: string): boolean => /^[a-z][a-z0-9+.-]*:[^\0- "<>\x7f]+$/i.test(text);

/** Matches `*(token LWS)`. Non-ASCII characters are also accepted, because phones send such names unquoted and they are unambiguous. */
const isTokens = (text: string): boolean => /^[\w.!%*+`'~ \t\x80-\uffff-]*$/.test(text);

export function formatAddress(address: SipAddress): string {
  const name = address.displayName === '' ? '' : `${quoted(address.displayName)} `;
  return `${name}<${address.uri}>${formatParameters(address.parameters)}`;
}
