// The gatekeeper's side of H.235.1. A message must be signed with the password, be addressed to this gatekeeper, have a
// current timestamp and not be a replay. Replays are detected by a digest of the whole message, because timestamp and
// counter do not distinguish terminals that share a user.

import { hash } from 'node:crypto';
import type { CryptoH323Token } from '../../../protocols/h323/codec/h225-common.ts';
import { H235Signer, type H235SignerInit } from '../../../protocols/h323/codec/h235-auth.ts';

const SKEW_S_MAX = 300;
/** The replay cache holds between this many and twice this many recent messages. Older replays are detected only by their timestamp. */
const REPLAY_CACHE_SIZE = 100_000;

export type RasSecurityError =
  'securityDenial' | 'securityIntegrityFailed' | 'securityWrongGeneralID' | 'securityWrongSyncTime' | 'securityReplay';

export class PasswordCheck {
  readonly #signer: H235Signer;
  readonly #wallMs: () => number;
  #newer = new Set<string>();
  #older = new Set<string>();

  constructor(init: H235SignerInit) {
    this.#signer = new H235Signer(init);
    this.#wallMs = init.wallMs;
  }

  /** Returns a signer that is valid until the next call. */
  signerFor(endpointId: string | undefined): H235Signer {
    this.#signer.receiverId = endpointId;
    return this.#signer;
  }

  verify(message: Uint8Array, tokens: readonly CryptoH323Token[] | undefined): RasSecurityError | null {
    const token = this.#signer.verify(message, tokens);
    if (token === 'unsigned') return 'securityDenial';
    if (token === 'forged') return 'securityIntegrityFailed';
    // A terminal that skipped discovery does not know the gatekeeper's identifier yet.
    if (token.generalID !== undefined && token.generalID !== this.#signer.senderId) return 'securityWrongGeneralID';
    if (Math.abs((token.timeStamp ?? 0) - this.#wallMs() / 1000) > SKEW_S_MAX) return 'securityWrongSyncTime';
    const digest = hash('sha1', message, 'base64');
    if (this.#newer.has(digest) || this.#older.has(digest)) return 'securityReplay';
    if (this.#newer.size === REPLAY_CACHE_SIZE) [this.#older, this.#newer] = [this.#newer, new Set()];
    this.#newer.add(digest);
    return null;
  }
}
