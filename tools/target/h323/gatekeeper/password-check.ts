// The gatekeeper's side of H.235.1. A message must be signed with the password, be addressed to this gatekeeper, have a
// current timestamp and not be a replay. Replays are detected by a digest of the whole message, because timestamp and
// counter do not distinguish terminals that share a user.

import { hash } from 'node:crypto';
import type { CryptoH323Token } from '../../../../node/wire/h323/h225-common.ts';
import { Signer, type SignerInit } from '../../../../node/wire/h323/h235-auth.ts';

const SKEW_S_MAX = 300;
/** The replay cache holds between this many and twice this many recent messages. Older replays are detected only by their timestamp. */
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

  /** Returns a signer that is valid until the next call. */
  signerFor(endpointId: string | undefined): Signer {
    this.#signer.receiverId = endpointId;
    return this.#signer;
  }

  objectionTo(message: Uint8Array, tokens: readonly CryptoH323Token[] | undefined): Objection | null {
    const token = this.#signer.verify(message, tokens);
    if (token === 'unsigned') return 'securityDenial';
    if (token === 'forged') return 'securityIntegrityFailed';
    // A terminal that skipped discovery does not know the gatekeeper's identifier yet.
    if (token.generalID !== undefined && token.generalID !== this.#signer.senderId) return 'securityWrongGeneralID';
    if (Math.abs((token.timeStamp ?? 0) - this.#wallMs() / 1000) > SKEW_S_MAX) return 'securityWrongSyncTime';
    const digest = hash('sha1', message, 'base64');
    if (this.#newer.has(digest) || this.#older.has(digest)) return 'securityReplay';
    if (this.#newer.size === REMEMBERED) [this.#older, this.#newer] = [this.#newer, new Set()];
    this.#newer.add(digest);
    return null;
  }
}
