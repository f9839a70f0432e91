// Lets a TLS 1.3 server ask for the client certificate after the handshake (RFC 8446, 4.6.2), as Apache httpd does for a
// protected location. Node has no option for this, so the OpenSSL inside its binary is called through koffi. Where that is
// unavailable, such a server needs `maxVersion: TLSv1.2`.

import { createSecureContext, type SecureContext } from 'node:tls';
import { assert } from '../../../base/assert.ts';
import { defineFastPath } from '../../../base/fast-paths/fast-path.ts';
import { loadKoffi } from '../../media/udp/linux-calls.ts';
import { contextAddressOf } from '../../tls/tls-calls.ts';

/** Any value other than OpenSSL's default. */
const SELF_TEST_TIMEOUT_S = 4321;

export const postHandshakeAuthFastPath = defineFastPath('tls-auth', () => {
  const binary = loadKoffi().load(null);
  const sessionTimeoutOf = binary.func('long SSL_CTX_get_timeout(uint64_t)');
  const setPostHandshakeAuth = binary.func('void SSL_CTX_set_post_handshake_auth(uint64_t, int)');
  // The empty list saves loading the root certificates.
  const sample = createSecureContext({ ca: [], sessionTimeout: SELF_TEST_TIMEOUT_S });
  assert(sessionTimeoutOf(contextAddressOf(sample)) === SELF_TEST_TIMEOUT_S, 'the address of a TLS context is not that of an SSL_CTX');
  return (context: SecureContext): void => setPostHandshakeAuth(contextAddressOf(context), 1);
});

export const offerPostHandshakeAuth = (context: SecureContext): void => postHandshakeAuthFastPath.get()?.(context);
