// Server-side digest authentication (RFC 7616 with SHA-256 from RFC 8760; RFC 3261, section 22), independent of the
// load generator's code. Nonces are stateless: each holds its time and a keyed hash. A nonce may be reused until it
// expires, because tracking `nc` would cost memory and a test server has nothing to protect.

import { hash as hexDigest } from 'node:crypto';

export const REALM = 'quilt-target';

export type ServerDigestAlgorithm = 'md5' | 'sha-256';

export interface NonceRules {
  readonly secret: string;
  readonly nowMs: number;
  readonly nonceMs: number;
}

/** The parameters of an Authorization header, unquoted and with lower-case names. */
export type DigestParameters = ReadonlyMap<string, string>;

const hash = (algorithm: ServerDigestAlgorithm, text: string): string => hexDigest(algorithm === 'md5' ? 'md5' : 'sha256', text);

function nonceAt({ secret, nowMs }: NonceRules): string {
  const time = Math.floor(nowMs).toString(16);
  return `${time}.${hash('sha-256', `${time}:${secret}`).slice(0, 24)}`;
}

/** Returns the age of a nonce in milliseconds, or null if this server did not issue it. */
function ageOf(nonce: string, rules: NonceRules): number | null {
  const issuedMs = Number.parseInt(nonce, 16);
  if (!Number.isFinite(issuedMs) || nonceAt({ ...rules, nowMs: issuedMs }) !== nonce) return null;
  return rules.nowMs - issuedMs;
}

/** Returns the value of the WWW-Authenticate header. */
export function challengeOf(algorithm: ServerDigestAlgorithm, rules: NonceRules, isStale: boolean): string {
  const stale = isStale ? ', stale=true' : '';
  return `Digest realm="${REALM}", nonce="${nonceAt(rules)}", algorithm=${algorithm === 'md5' ? 'MD5' : 'SHA-256'}, qop="auth"${stale}`;
}

const PARAMETER = /([a-z-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))\s*(?:,\s*|$)/iy;

/** Parses `Digest a="b", c=d`. Returns null for anything else. */
export function readCredentials(value: string): DigestParameters | null {
  const scheme = /^Digest\s+/i.exec(value);
  if (scheme === null) return null;
  const parameters = new Map<string, string>();
  PARAMETER.lastIndex = scheme[0].length;
  while (PARAMETER.lastIndex < value.length) {
    const [, name = '', quoted, plain] = PARAMETER.exec(value) ?? [];
    if (name === '' || parameters.has(name.toLowerCase())) return null;
    parameters.set(name.toLowerCase(), quoted?.replace(/\\(.)/g, '$1') ?? plain ?? '');
  }
  return parameters;
}

export interface DigestContext {
  readonly algorithm: ServerDigestAlgorithm;
  readonly rules: NonceRules;
  readonly method: string;
  /** The Request-URI. Credentials for another URI are rejected (RFC 7616, 3.4.6). */
  readonly uri: string;
  readonly password: string;
}

/** `stale`: valid except that the nonce has expired. `foreign`: for another realm, algorithm or URI, so not counted as an attempt. */
export type AuthVerdict = 'ok' | 'stale' | 'wrong' | 'foreign';

export function verifyCredentials(credentials: DigestParameters, context: DigestContext): AuthVerdict {
  const { algorithm, rules, method, uri, password } = context;
  const parameter = (name: string): string => credentials.get(name) ?? '';
  const requestedAlgorithm = (parameter('algorithm') || 'MD5').toLowerCase();
  if (parameter('realm') !== REALM || requestedAlgorithm !== algorithm || parameter('uri') !== uri) return 'foreign';
  const age = ageOf(parameter('nonce'), rules);
  if (age === null) return 'foreign';
  const secret = hash(algorithm, `${parameter('username')}:${REALM}:${password}`);
  const request = hash(algorithm, `${method}:${uri}`);
  const middle =
    parameter('qop') === '' ? parameter('nonce') : [parameter('nonce'), parameter('nc'), parameter('cnonce'), parameter('qop')].join(':');
  if (parameter('qop') !== '' && (parameter('qop') !== 'auth' || !/^[0-9a-f]{8}$/i.test(parameter('nc')) || parameter('cnonce') === ''))
    return 'wrong';
  if (hash(algorithm, `${secret}:${middle}:${request}`) !== parameter('response').toLowerCase()) return 'wrong';
  return age > rules.nonceMs ? 'stale' : 'ok';
}
