// Maps header names between their received forms (any case, or compact; RFC 3261, 7.3.1 and 7.3.3, and extensions), the
// canonical form used for comparison (lower case, long), and the spelling sent on the wire. Unknown names are valid
// too.

import { isToken } from './text.ts';

/** The wire spelling, and the compact form if there is one. */
const spellings: ReadonlyArray<readonly [name: string, compact?: string]> = [
  ['Via', 'v'],
  ['From', 'f'],
  ['To', 't'],
  ['Call-ID', 'i'],
  ['CSeq'],
  ['Max-Forwards'],
  ['Contact', 'm'],
  ['Content-Length', 'l'],
  ['Content-Type', 'c'],
  ['Content-Encoding', 'e'],
  ['Content-Disposition'],
  ['Content-Language'],
  ['Route'],
  ['Record-Route'],
  ['Path'],
  ['Service-Route'],
  ['Allow'],
  ['Allow-Events', 'u'],
  ['Supported', 'k'],
  ['Require'],
  ['Proxy-Require'],
  ['Unsupported'],
  ['Accept'],
  ['Accept-Contact', 'a'],
  ['Accept-Encoding'],
  ['Accept-Language'],
  ['Alert-Info'],
  ['Authorization'],
  ['Authentication-Info'],
  ['Proxy-Authorization'],
  ['Proxy-Authenticate'],
  ['Proxy-Authentication-Info'],
  ['WWW-Authenticate'],
  ['Call-Info'],
  ['Date'],
  ['Error-Info'],
  ['Event', 'o'],
  ['Expires'],
  ['Min-Expires'],
  ['Identity', 'y'],
  ['In-Reply-To'],
  ['Join'],
  ['MIME-Version'],
  ['Min-SE'],
  ['Organization'],
  ['P-Asserted-Identity'],
  ['P-Preferred-Identity'],
  ['Priority'],
  ['Privacy'],
  ['RAck'],
  ['RSeq'],
  ['Reason'],
  ['Refer-To', 'r'],
  ['Referred-By', 'b'],
  ['Reject-Contact', 'j'],
  ['Replaces'],
  ['Reply-To'],
  ['Request-Disposition', 'd'],
  ['Retry-After'],
  ['Server'],
  ['Session-Expires', 'x'],
  ['Subject', 's'],
  ['Subscription-State'],
  ['Timestamp'],
  ['User-Agent'],
  ['Warning'],
];

/** V8 interns property keys, and compares interned strings by identity instead of by content. */
const internedLowerCase = (name: string): string => Object.keys({ [name.toLowerCase()]: true })[0] as string;

/** The spellings of the standard headers, by canonical name. */
export const WIRE_NAMES: ReadonlyMap<string, string> = new Map(spellings.map(([name]) => [internedLowerCase(name), name]));

const canonicalNames = new Map<string, string>();
const wirePrefixes = new Map<string, string>();
for (const [name, compact] of spellings) {
  const canonical = internedLowerCase(name);
  wirePrefixes.set(canonical, `${name}: `);
  for (const form of [name, canonical, name.toUpperCase()]) canonicalNames.set(form, canonical);
  if (compact !== undefined) canonicalNames.set(compact, canonical).set(compact.toUpperCase(), canonical);
}

/** Maps 'v', 'VIA' and 'Via' to 'via'. Returns null for an invalid header name. */
function canonicalName(written: string): string | null {
  const known = canonicalNames.get(written);
  if (known !== undefined) return known;
  const lower = written.toLowerCase();
  return canonicalNames.get(lower) ?? (isToken(lower) ? lower : null);
}

/**
 * A hash table of common spellings by length and first and last character, so that a name is recognized without
 * hashing all of it. On a collision, the first entry wins.
 */
const commonSpellings = new Array<{ readonly written: string; readonly canonical: string } | undefined>(512).fill(undefined);

const spellingHash = (text: string, from: number, to: number): number =>
  ((to - from) * 37 + text.charCodeAt(from) * 5 + text.charCodeAt(to - 1)) & 511;

for (const [name, compact] of spellings) {
  for (const written of compact === undefined ? [name] : [name, compact])
    commonSpellings[spellingHash(written, 0, written.length)] ??= { written, canonical: internedLowerCase(name) };
}

/** `canonicalName` of `text[from, to)`. */
export function nameAt(text: string, from: number, to: number): string | null {
  const written = text.slice(from, to);
  const known = commonSpellings[spellingHash(text, from, to)];
  if (written === known?.written) return known.canonical;
  return canonicalName(written);
}

/** Maps 'call-id' to 'Call-ID: '. Unknown names keep their spelling. */
export const wirePrefix = (name: string): string => wirePrefixes.get(name) ?? wirePrefixes.get(name.toLowerCase()) ?? `${name}: `;
