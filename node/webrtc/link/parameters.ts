// Checks the transport parameters of the peer's description before anything is sent, and determines the DTLS role (RFC
// 8842, 5).

import { usableFingerprints } from './dtls.ts';
import { targetFailure } from './gate.ts';
import type { Credentials } from './ice.ts';
import type { LinkFailure, LinkParameters } from './types.ts';

/** More lenient than RFC 8839, as real servers are. */
const CREDENTIAL = /^[!-~]{1,256}$/;

export function flawOf({ ufrag, password, fingerprints }: LinkParameters): LinkFailure | null {
  if (!CREDENTIAL.test(ufrag) || !CREDENTIAL.test(password))
    return targetFailure('ice-no-credentials', "the peer's description has no usable a=ice-ufrag and a=ice-pwd");
  if (usableFingerprints(fingerprints).length === 0)
    return targetFailure(
      'dtls-no-fingerprint',
      "the peer's description has no SHA-1 or SHA-2 a=fingerprint, so the peer cannot be authenticated",
    );
  return null;
}

export function setupAgainst(remote: LinkParameters | null): LinkParameters['setup'] {
  if (remote === null) return 'actpass';
  return remote.setup === 'active' ? 'passive' : 'active';
}

export const areSame = (one: Credentials, other: Credentials): boolean => one.ufrag === other.ufrag && one.password === other.password;
