// Checks the transport parameters of the peer's description before anything is sent, and determines the DTLS role (RFC
// 8842, 5).

import { linkTargetFailure } from './address-gate.ts';
import { usableFingerprints } from './dtls.ts';
import type { IceCredentials } from './ice.ts';
import type { LinkFailure, LinkParameters } from './types.ts';

/** More lenient than RFC 8839, as real servers are. */
const CREDENTIAL = /^[!-~]{1,256}$/;

export function checkLinkParameters({ ufrag, password, fingerprints }: LinkParameters): LinkFailure | null {
  if (!CREDENTIAL.test(ufrag) || !CREDENTIAL.test(password))
    return linkTargetFailure('ice-no-credentials', "the peer's description has no usable a=ice-ufrag and a=ice-pwd");
  if (usableFingerprints(fingerprints).length === 0)
    return linkTargetFailure(
      'dtls-no-fingerprint',
      "the peer's description has no SHA-1 or SHA-2 a=fingerprint, so the peer cannot be authenticated",
    );
  return null;
}

export function localDtlsSetup(remote: LinkParameters | null): LinkParameters['setup'] {
  if (remote === null) return 'actpass';
  return remote.setup === 'active' ? 'passive' : 'active';
}

export const areSameCredentials = (one: IceCredentials, other: IceCredentials): boolean =>
  one.ufrag === other.ufrag && one.password === other.password;
