// The entry to the TLS fast path. Node creates its contexts, so every `tls` option means the same on both paths. However,
// node:tls installs callbacks that crash on any connection but its own, so the fast path works on a twin of each
// context, which node:tls never sees.

import { createSecureContext, type SecureContext } from 'node:tls';
import { assert } from '../../base/assert.ts';
import { defineFastPath, nodeFlags } from '../../base/fast-paths/fast-path.ts';
import { functionAt, registerCallback } from '../media/openssl-calls.ts';
import { ChainVerifier } from './chain-verifier.ts';
import { contextAddressOf, TlsLibrary } from './tls-calls.ts';
import { type NativeContext, TlsClient } from './tls-client.ts';
import { selfTestTrafficKey } from './traffic-key.ts';

const SSL_CTRL_MODE = 33;
const SSL_MODE_AUTO_RETRY = 0x4;
const SSL_MODE_RELEASE_BUFFERS = 0x10;
const SSL_VERIFY_NONE = 0;
/** The part of an SSL_CTX that holds the verification callback. The structure is several times as long. */
const CONTEXT_HEAD_BYTES = 320;
/** Any value other than OpenSSL's default. */
const SELF_TEST_TIMEOUT_S = 4321;
const HANDSHAKE_RECORD = 22;
const ACCESS_DENIED_ALERT = [21, 3, 3, 0, 2, 2, 49];
/** Node's flags for debugging TLS, which see only the connections of node:tls. */
const DEBUG_FLAG = /--(tls[-_]keylog|trace[-_]tls)\b/;

export const tlsFastPath = defineFastPath('tls', () => {
  const debugFlag = DEBUG_FLAG.exec(nodeFlags());
  if (debugFlag !== null) throw new Error(`${debugFlag[0]} needs node:tls`);
  const library = new TlsLibrary();
  const { calls } = library;
  // The empty list saves loading the root certificates.
  const sample = createSecureContext({ ca: [], sessionTimeout: SELF_TEST_TIMEOUT_S });
  const sampleAddress = contextAddressOf(sample);
  assert(calls.SSL_CTX_get_timeout(sampleAddress) === SELF_TEST_TIMEOUT_S, 'the address of a TLS context is not that of an SSL_CTX');
  const onCertificates = registerCallback(['int64', 'int64'], TlsClient.onCertificates);
  const onNewSession = registerCallback(['int64', 'int64'], TlsClient.onNewSession);
  // As in Node, verification continues after an error, and the last one is reported.
  const continueVerifying = registerCallback(['int', 'int64'], () => 1);
  const verifyChain = replaceVerification(library, sampleAddress, onCertificates);
  const adopt = (owner: SecureContext): NativeContext => {
    const address = contextAddressOf(owner);
    calls.SSL_CTX_ctrl(address, SSL_CTRL_MODE, SSL_MODE_AUTO_RETRY | SSL_MODE_RELEASE_BUFFERS, 0);
    calls.SSL_CTX_set_verify(address, SSL_VERIFY_NONE, continueVerifying);
    calls.SSL_CTX_set_cert_verify_callback(address, onCertificates, 0);
    calls.SSL_CTX_sess_set_new_cb(address, onNewSession);
    return { library, owner, address, verifier: new ChainVerifier(library, verifyChain) };
  };
  selfTest(adopt(sample));
  selfTestTrafficKey();
  return adopt;
});

/**
 * Returns the function with which the context verified chains before. Newer versions of Node have their own, which adds
 * checks of the public keys. OpenSSL has no getter for it, so it is read from the place that the setter changes.
 */
function replaceVerification(library: TlsLibrary, context: number, callback: number): (store: number) => number {
  const before = library.copyFrom(context, CONTEXT_HEAD_BYTES);
  library.calls.SSL_CTX_set_cert_verify_callback(context, callback, 0);
  const offset = library.copyFrom(context, CONTEXT_HEAD_BYTES).indexOf(new Uint8Array(BigInt64Array.of(BigInt(callback)).buffer));
  assert(offset >= 0 && before.readBigInt64LE(offset + 8) === 0n, 'this Node verifies certificates in an unknown way');
  const previous = before.readBigInt64LE(offset);
  if (previous === 0n) return library.calls.X509_verify_cert;
  const verify = functionAt(previous, ['int64', 'int64']);
  return (store) => verify(store, 0);
}

/** Starts a handshake, and refuses it with an alert that arrives byte by byte. */
function selfTest(context: NativeContext): void {
  const events: unknown[] = [];
  const client = new TlsClient(
    { context, host: 'localhost', serverName: undefined, isVerified: true, protocols: ['h2'] },
    {
      onCiphertext: (bytes) => events.push(bytes[0]),
      onSecure: () => events.push('secure'),
      onPlaintext: () => events.push('plaintext'),
      onTlsEnd: (error) => events.push(error?.code),
    },
  );
  client.start();
  for (const byte of ACCESS_DENIED_ALERT) client.receive(Buffer.from([byte]));
  client.free();
  assert(
    events.join() === `${HANDSHAKE_RECORD},ERR_SSL_TLSV1_ALERT_ACCESS_DENIED`,
    `a TLS handshake does not work as expected (${events})`,
  );
}

/** Holds the function that creates a twin until that is first needed. */
const twins = new WeakMap<SecureContext, NativeContext | (() => SecureContext)>();

/** Returns a context for node:tls, and lets the fast path call `create` again for its own. */
export function withNativeTwin(create: () => SecureContext): SecureContext {
  const context = create();
  twins.set(context, create);
  return context;
}

/** Returns null if the caller must use node:tls. The first call takes milliseconds. */
export function nativeContextOf(context: SecureContext): NativeContext | null {
  const twin = twins.get(context);
  if (typeof twin !== 'function') return twin ?? null;
  const created = tlsFastPath.get()?.(twin()) ?? null;
  if (created !== null) twins.set(context, created);
  return created;
}
