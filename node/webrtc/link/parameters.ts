// What a link makes of the peer's description before anything is sent: whether it can be used at all, and
// who begins DTLS (RFC 8842, 5).

import { usableFingerprints } from './dtls.ts';
import { targetFailure } from './gate.ts';
import type { Credentials } from './ice.ts';
import type { LinkFailure, LinkParameters } from './types.ts';

/** Wider than RFC 8839 allows, as servers are. */
const CREDENTIAL = /^[!-~]{1,256}$/;

export function flawOf({ ufrag, password, fingerprints }: LinkParameters): LinkFailure | null {
  if (!CREDENTIAL.test(ufrag) || !CREDENTIAL.test(password))
    return targetFailure('ice-no-credentials', "the peer's description has no a=ice-ufrag and a=ice-pwd that can be used");
  if (usableFingerprints(fingerprints).length === 0)
    return targetFailure('dtls-no-fingerprint', "the peer's description has no a=fingerprint by SHA-1 or SHA-2, so nothing says who it is");
  return null;
}

export function setupAgainst(remote: LinkParameters | null): LinkParameters['setup'] {
  if (remote === null) return 'actpass';
  return remote.setup === 'active' ? 'passive' : 'active';
}

export const areSame = (one: Credentials, other: Credentials): boolean => one.ufrag === other.ufrag && one.password === other.password;
