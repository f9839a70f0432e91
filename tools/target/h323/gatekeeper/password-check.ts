// The gatekeeper's side of H.235.1: a message has to be signed with the password, be meant for us, bear about the right
// time, and not have been here before. Messages are remembered whole, by a digest: time stamp and count do not tell
// apart terminals that share a user.

import { hash } from 'node:crypto';
import type { CryptoH323Token } from '../../../../node/wire/h323/h225-common.ts';
import { Signer, type SignerInit } from '../../../../node/wire/h323/h235-auth.ts';

const SKEW_S_MAX = 300;
/** So many of the latest are remembered at least, and twice as many at most. Older ones fail by their time stamp only. */
const REMEMBERED = 100_000;

export type Objection =
  | 'securityDenial'
  | 'securityIntegrityFailed'
  | 'securityWrongGeneralID'
  | 'securityWrongSyncTime'
  | 'securityReplay';

export class PasswordCheck {
  readonly #signer: Signer;
  readonly #wallMs: () => number;
  #newer = new Set<string>();
  #older = new Set<string>();

  constructor(init: SignerInit) {
    this.#signer = new Signer(init);
    this.#wallMs = init.wallMs;
  }

  /** Good until the next call. */
  signerFor(endpointId: string | undefined): Signer {
    this.#signer.receiverId = endpointId;
    return this.#signer;
  }

  objectionTo(message: Uint8Array, tokens: readonly CryptoH323Token[] | undefined): Objection | null {
    const token = this.#signer.verify(message, tokens);
    if (token === 'unsigned') return 'securityDenial';
    if (token === 'forged') return 'securityIntegrityFailed';
    // Without discovery a terminal does not know our name yet.
    if (token.generalID !== undefined && token.generalID !== this.#signer.senderId) return 'securityWrongGeneralID';
    if (Math.abs((token.timeStamp ?? 0) - this.#wallMs() / 1000) > SKEW_S_MAX) return 'securityWrongSyncTime';
    const digest = hash('sha1', message, 'base64');
    if (this.#newer.has(digest) || this.#older.has(digest)) return 'securityReplay';
    if (this.#newer.size === REMEMBERED) [this.#older, this.#newer] = [this.#newer, new Set()];
    this.#newer.add(digest);
    return null;
  }
}
