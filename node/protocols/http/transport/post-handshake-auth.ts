// Lets a TLS 1.3 server ask for the client certificate after the handshake (RFC 8446, 4.6.2), as Apache httpd does for a
// protected location. Node has no option for this, so the OpenSSL inside its binary is called through koffi. Where that is
// unavailable, such a server needs `maxVersion: TLSv1.2`.

import type { SecureContext } from 'node:tls';
import { inspect } from 'node:util';
import { loadKoffi } from '../../media/udp/linux-calls.ts';

interface ContextCalls {
  readonly sessionTimeoutOf: (address: bigint) => number;
  readonly setPostHandshakeAuth: (address: bigint, isOffered: number) => void;
}

const OPENSSL_SESSION_TIMEOUT_S = 7200;

let calls: ContextCalls | null | undefined;

function bindCalls(): ContextCalls | null {
  try {
    const binary = loadKoffi()?.load(null);
    if (binary === undefined) return null;
    return {
      sessionTimeoutOf: binary.func('long SSL_CTX_get_timeout(uint64_t)'),
      setPostHandshakeAuth: binary.func('void SSL_CTX_set_post_handshake_auth(uint64_t, int)'),
    };
  } catch {
    return null;
  }
}

export function offerPostHandshakeAuth({ context }: SecureContext): void {
  if (calls === undefined) calls = bindCalls();
  // Node exposes the SSL_CTX for native addons. koffi accepts only its own pointer objects, so it gets the address.
  const hex = /^\[External: ([1-9a-f][\da-f]*)\]$/.exec(inspect(context._external, { colors: false }))?.[1];
  if (calls === null || hex === undefined) return;
  const address = BigInt(`0x${hex}`);
  // Nothing is written unless a known default confirms that the address is that of an SSL_CTX.
  if (calls.sessionTimeoutOf(address) === OPENSSL_SESSION_TIMEOUT_S) calls.setPostHandshakeAuth(address, 1);
}
