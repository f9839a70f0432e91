// Tests the advice for a TURN server whose certificate is rejected.

import { expect, it } from 'vitest';
import { linkFailureOfError } from '../../../../../node/protocols/webrtc/link/address-gate.ts';

it.each([
  ['CERT_HAS_EXPIRED', 'check the dates'],
  ['CERT_NOT_YET_VALID', 'check the dates'],
  ['SELF_SIGNED_CERT_IN_CHAIN', 'set `tls.ca`'],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', 'set `tls.ca`'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'set `tls.ca`'],
])('%s: %s', (code, advice) => {
  const failure = linkFailureOfError('turn', 'turns:turn.example.com', Object.assign(new Error('rejected'), { code }));
  expect(failure).toEqual({ side: 'target', cause: 'turn-tls', detail: expect.stringContaining(advice) });
});
