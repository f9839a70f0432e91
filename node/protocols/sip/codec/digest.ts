// Digest authentication for clients (RFC 3261, 22; RFC 7616; RFC 8760; RFC 2069 if no qop is offered). The caller supplies
// client nonces and passwords. digest-text.ts handles the header syntax.

import { createHash } from 'node:crypto';
import {
  type DigestAlgorithm,
  type DigestChallenge,
  type DigestCredentials,
  type DigestQop,
  digestAlgorithms,
  escapeQuoted,
  ncText,
  parseChallenge,
} from './digest-text.ts';

const hashNames = { 'SHA-512-256': 'sha512-256', 'SHA-256': 'sha256', MD5: 'md5' } as const;

const baseAlgorithmOf = (algorithm: DigestAlgorithm): keyof typeof hashNames => algorithm.replace('-sess', '') as keyof typeof hashNames;

function hashHex(algorithm: DigestAlgorithm, data: string | Uint8Array): string {
  return createHash(hashNames[baseAlgorithmOf(algorithm)]).update(data).digest('hex');
}

/** Computes H(username:realm:password), which a server may store instead of the password and a client computes once. */
export function passwordHash(algorithm: DigestAlgorithm, username: string, realm: string, password: string): string {
  return hashHex(algorithm, `${username}:${realm}:${password}`);
}

type ResponseParts = Pick<DigestCredentials, 'algorithm' | 'nonce' | 'uri' | 'qop' | 'nc' | 'cnonce'> & {
  /** The `passwordHash`. For -sess algorithms, it is combined with the session's first nonces. */
  readonly key: string;
  readonly method: string;
  readonly body: Uint8Array;
};

/** RFC 7616, 3.4.1 and 3.4.3. */
export function digestResponse({ algorithm, key, nonce, uri, qop, nc, cnonce, method, body }: ResponseParts): string {
  const content = qop === 'auth-int' ? `:${hashHex(algorithm, body)}` : '';
  const request = hashHex(algorithm, `${method}:${uri}${content}`);
  const nonceFields = qop === null ? nonce : `${nonce}:${ncText(nc)}:${cnonce}:${qop}`;
  return hashHex(algorithm, `${key}:${nonceFields}:${request}`);
}

export function sessionKey(algorithm: DigestAlgorithm, key: string, nonce: string, cnonce: string): string {
  return algorithm.endsWith('-sess') ? hashHex(algorithm, `${key}:${nonce}:${cnonce}`) : key;
}

/** Returns the strongest supported challenge among the header values of a 401 or 407 (the first if several are equal), or null. */
export function strongestChallengeOf(values: readonly string[]): DigestChallenge | null {
  let best: DigestChallenge | null = null;
  for (const value of values) {
    const challenge = parseChallenge(value);
    if (challenge !== null && (best === null || rank(challenge) < rank(best))) best = challenge;
  }
  return best;
}

const rank = ({ algorithm }: DigestChallenge): number => digestAlgorithms.indexOf(algorithm);

export interface DigestClientInit {
  readonly challenge: DigestChallenge;
  readonly username: string;
  readonly password: string;
  /** Must be random. One value is enough per challenge, because the nonce count makes each request unique. */
  readonly cnonce: string;
}

/** Answers one challenge for as many requests as its nonce remains valid. */
export interface DigestClient {
  /** Returns the credentials for the next request and increments the nonce count. `uri` is the Request-URI. */
  readonly authorize: (method: string, uri: string, body?: Uint8Array) => DigestCredentials;
  /** Switches to the nextnonce from Authentication-Info. */
  readonly renew: (nonce: string) => void;
}

const noBody = new Uint8Array(0);

export function createDigestClient({ challenge, username, password, cnonce }: DigestClientInit): DigestClient {
  const { realm, opaque, algorithm } = challenge;
  const name = escapeQuoted(username);
  const key = sessionKey(algorithm, passwordHash(algorithm, name, realm, password), challenge.nonce, cnonce);
  const qop: DigestQop | null = challenge.qop.includes('auth') ? 'auth' : (challenge.qop[0] ?? null);
  let { nonce } = challenge;
  let nc = 0;
  return {
    authorize(method, uri, body = noBody) {
      nc = qop === null ? 0 : nc + 1;
      // RFC 2069 has no client nonce, but the session key of a -sess algorithm requires one.
      const sentCnonce = qop === null && !algorithm.endsWith('-sess') ? '' : cnonce;
      const response = digestResponse({ algorithm, key, nonce, uri, qop, nc, cnonce: sentCnonce, method, body });
      return { username: name, realm, nonce, uri, response, algorithm, opaque, qop, nc, cnonce: sentCnonce };
    },
    renew(next) {
      nonce = next;
      nc = 0;
    },
  };
}
