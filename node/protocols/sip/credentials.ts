// Tracks an agent's digest challenges (RFC 3261, 22) and decides whether to answer a new one. Accepted credentials are
// sent preemptively with later requests, as phones do. The password counts as rejected if a realm challenges it twice,
// or once with the same nonce, without marking it stale.

import { createDigestClient, type DigestClient, strongestChallengeOf } from './codec/digest.ts';
import { formatCredentials, nextNonceOf } from './codec/digest-text.ts';
import { headerOf, type SipResponse } from './codec/message.ts';
import type { SipOutgoingRequest } from './transaction/client-transactions.ts';
import type { SipAgentInit } from './types.ts';

interface KnownChallenge {
  readonly header: 'Authorization' | 'Proxy-Authorization';
  readonly realm: string;
  readonly nonce: string;
  /** A registrar's challenge applies only to REGISTER. */
  readonly isForRegister: boolean;
  readonly client: DigestClient;
}

/** Maximum number of realms that challenge one request. More indicate a loop. */
const CHALLENGES_MAX = 4;

export class AgentCredentials {
  readonly #auth: SipAgentInit['auth'];
  readonly #random: () => number;
  readonly #reusesNonces: boolean;
  /** The next request is the retry after a challenge. */
  #isRetryDue = false;
  #challenges: readonly KnownChallenge[] = [];

  constructor(auth: SipAgentInit['auth'], random: () => number, reusesNonces = true) {
    this.#reusesNonces = reusesNonces;
    this.#auth = auth;
    this.#random = random;
  }

  /** Returns the authorization header lines for a request, or '' before any challenge. */
  lines(method: string, uri: string, body: string): string {
    if (this.#auth === null) return '';
    if (!this.#reusesNonces && !this.#isRetryDue) this.#challenges = [];
    this.#isRetryDue = false;
    let text = '';
    for (const { header, isForRegister, client } of this.#challenges) {
      if (header === 'Authorization' && isForRegister !== (method === 'REGISTER')) continue;
      text += `${header}: ${formatCredentials(client.authorize(method, uri, body === '' ? undefined : Buffer.from(body)))}\r\n`;
    }
    return text;
  }

  /** Records the challenge of a 401 or 407. Returns true if the request should be resent with the new `lines`. */
  learn(request: SipOutgoingRequest, response: SipResponse): boolean {
    if (this.#auth === null || request.challenges >= CHALLENGES_MAX) return false;
    const isProxy = response.status === 407;
    if (!isProxy && response.status !== 401) return false;
    const challengeHeader = isProxy ? 'proxy-authenticate' : 'www-authenticate';
    const challenge = strongestChallengeOf(response.headers.filter(({ name }) => name === challengeHeader).map(({ value }) => value));
    if (challenge === null) return false;
    const header = isProxy ? 'Proxy-Authorization' : 'Authorization';
    const isForRegister = request.method === 'REGISTER';
    const isSameRealm = (known: KnownChallenge): boolean =>
      known.header === header && known.realm === challenge.realm && (isProxy || known.isForRegister === isForRegister);
    const mayHaveHadCredentials = this.#reusesNonces || request.challenges > 0;
    const previous = mayHaveHadCredentials ? this.#challenges.find(isSameRealm) : undefined;
    // Servers with single-use nonces challenge a repeated request with a new nonce.
    if (previous !== undefined && !challenge.isStale && (request.challenges > 1 || previous.nonce === challenge.nonce)) return false;
    const { user: username, password } = this.#auth;
    const client = createDigestClient({ challenge, username, password, cnonce: this.#cnonce() });
    const { realm, nonce } = challenge;
    this.#challenges = [...this.#challenges.filter((known) => !isSameRealm(known)), { header, realm, nonce, isForRegister, client }];
    request.challenges++;
    this.#isRetryDue = true;
    return true;
  }

  /** Applies the server's nextnonce, if there is one (RFC 7616, 3.5). */
  renew(request: SipOutgoingRequest, response: SipResponse): void {
    if (this.#challenges.length === 0) return;
    for (const header of ['Authorization', 'Proxy-Authorization'] as const) {
      const value = headerOf(response, header === 'Authorization' ? 'authentication-info' : 'proxy-authentication-info');
      const next = value === undefined ? undefined : nextNonceOf(value);
      if (next === undefined) continue;
      const isForRegister = request.method === 'REGISTER';
      // The header has no realm, so it applies to the challenge answered last.
      this.#challenges.findLast((known) => known.header === header && known.isForRegister === isForRegister)?.client.renew(next);
    }
  }

  #cnonce(): string {
    const word = (): string =>
      Math.floor(this.#random() * 2 ** 32)
        .toString(16)
        .padStart(8, '0');
    return word() + word();
  }
}
