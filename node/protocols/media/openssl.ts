// The DTLS handshake, which Node does not expose, from the OpenSSL inside its binary. With the ciphers of
// openssl-ciphers.ts, it secures a WebRTC connection. No pointer leaves this file, because a bad one crashes the process.

import { assert } from '../../base/assert.ts';
import { defineFastPath } from '../../base/fast-paths/fast-path.ts';
import {
  addressOf,
  bindOpenSsl,
  checkResult,
  cursorAt,
  DTLS_SIGNATURES,
  type OpenSslCalls,
  registerCallback,
  stringAt,
  takeError,
} from '../native/openssl-calls.ts';
import { createSelfSigned } from '../native/self-signed.ts';
import type { CipherFactory, SrtpSuite } from './codec/srtp-cipher.ts';
import { srtpFastPath } from './openssl-ciphers.ts';

/** The result of a completed handshake. */
export interface DtlsSession {
  /** Null if the peers have no SRTP profile in common. */
  readonly suite: SrtpSuite | null;
  /** Both keys and then both salts, the client's first (RFC 5764, 4.2). Sized for the longest suite. */
  readonly keyingMaterial: Uint8Array;
  /** DER-encoded. */
  readonly peerCertificate: Uint8Array;
  /** The master secret (48 bytes), the server random and the client random (32 bytes each). */
  readonly secrets: Uint8Array;
  /** A prepared close_notify record, to send on leaving. */
  readonly closeNotify: Uint8Array;
}

export interface DtlsStep {
  /** Records to send, each at most DTLS_MTU_BYTES long. */
  readonly records: Uint8Array;
  /** Null while in progress, or a string with the reason for a failure. Once it is not null, the handshake has been freed. */
  readonly outcome: DtlsSession | string | null;
}

export interface OpenSsl {
  readonly cipher: CipherFactory;
  /** Returns the process's self-signed certificate, DER-encoded. */
  certificate(): Uint8Array;
  /** `suites` is in order of preference. */
  handshake(isClient: boolean, suites: readonly SrtpSuite[]): DtlsHandshake;
}

export const DTLS_MTU_BYTES = 1_200;

const BIO_CTRL_RESET = 1;
const BIO_CTRL_PENDING = 10;
const DTLS_CTRL_HANDLE_TIMEOUT = 74;
const DTLS1_2_VERSION = 0xfefd;
const SSL_CTRL_SET_MTU = 17;
const SSL_CTRL_MODE = 33;
const SSL_CTRL_SET_SESS_CACHE_MODE = 44;
const SSL_CTRL_SET_GROUPS_LIST = 92;
const SSL_CTRL_SET_MAX_PROTO_VERSION = 124;
const SSL_ERROR_WANT_READ = 2;
const SSL_MODE_NO_AUTO_CHAIN = 8;
const SSL_OP_CIPHER_SERVER_PREFERENCE = 0x40_0000;
const SSL_OP_LEGACY_SERVER_CONNECT = 4;
const SSL_OP_NO_QUERY_MTU = 0x1000;
const SSL_OP_NO_TICKET = 0x4000;
const SSL_VERIFY_PEER = 1;
const SSL_VERIFY_FAIL_IF_NO_PEER_CERT = 2;

const PROFILES: Readonly<Record<SrtpSuite, string>> = {
  AEAD_AES_128_GCM: 'SRTP_AEAD_AES_128_GCM',
  AES_CM_128_HMAC_SHA1_80: 'SRTP_AES128_CM_SHA1_80',
};
/** The order that browsers use. By default OpenSSL may prefer P-384, which costs both sides several times as much. */
const GROUPS = Buffer.from('X25519:P-256:P-384\0');
const EXPORTER_LABEL = 'EXTRACTOR-dtls_srtp';
/** OpenSSL waits one second before retransmitting a flight, which would dominate the join time. Browsers also wait less. */
const RETRANSMIT_US_FIRST = 250_000;
const RETRANSMIT_US_MAX = 8_000_000;

/** A handshake takes three round trips, unless a pause of the process causes a retransmission. */
const SELF_TEST_ROUNDS_MAX = 8;

// Set by `dtlsFastPath` before any code below runs.
let c: OpenSslCalls<typeof DTLS_SIGNATURES>;

export const dtlsFastPath = defineFastPath('dtls', (): OpenSsl => {
  const cipher = srtpFastPath.get();
  assert(cipher !== null, `OpenSSL's SRTP ciphers are unavailable: ${srtpFastPath.failure()}`);
  c = bindOpenSsl(DTLS_SIGNATURES);
  const identity = createIdentity();
  selfTestHandshake(identity);
  return {
    cipher,
    certificate: () => identity.certificate,
    handshake: (isClient, suites) => new DtlsHandshake(identity, isClient, suites),
  };
});

/** Returns the library after its self-tests pass, or the reason it is unavailable. */
export const openSsl = (): OpenSsl | string => dtlsFastPath.get() ?? `OpenSSL cannot be used for DTLS (${dtlsFastPath.failure()})`;

/** Connects a client and a server in memory, which calls every function that a real handshake needs. */
function selfTestHandshake(identity: Identity): void {
  const suite = 'AEAD_AES_128_GCM';
  const pending = new Set([true, false].map((isClient) => new DtlsHandshake(identity, isClient, [suite])));
  const keys = new Set<string>();
  let datagram: Uint8Array | null = null;
  for (let round = 0; round < SELF_TEST_ROUNDS_MAX; round++) {
    for (const side of pending) {
      const { records, outcome }: DtlsStep = side.step(datagram);
      datagram = records;
      if (outcome === null) continue;
      assert(typeof outcome !== 'string', `a DTLS handshake fails: ${outcome}`);
      assert(outcome.suite === suite, 'a DTLS handshake selects no SRTP profile');
      assert(Buffer.compare(outcome.peerCertificate, identity.certificate) === 0, 'a DTLS handshake returns a wrong certificate');
      keys.add(outcome.keyingMaterial.join());
      pending.delete(side);
    }
  }
  assert(pending.size === 0 && keys.size === 1, 'a DTLS handshake does not give both sides the same keys');
}

/** Lives as long as the process. */
interface Identity {
  readonly context: number;
  readonly certificate: Uint8Array;
  readonly retransmitCallback: number;
}

function derOf(certificate: number): Uint8Array {
  const bytes = new Uint8Array(certificate === 0 ? 0 : Math.max(0, c.i2d_X509(certificate, 0)));
  if (bytes.length > 0) c.i2d_X509(certificate, cursorAt(bytes));
  return bytes;
}

function createIdentity(): Identity {
  const { certificate, key } = createSelfSigned('quilt-swarm');
  const context = checkResult(c.SSL_CTX_new(c.DTLS_method()));
  checkResult(c.SSL_CTX_use_certificate(context, certificate));
  checkResult(c.SSL_CTX_use_PrivateKey(context, key));
  // Security level 1, as in browsers, because some servers still present 1,024-bit RSA keys.
  checkResult(c.SSL_CTX_set_cipher_list(context, 'ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:@SECLEVEL=1'));
  checkResult(c.SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_PROTO_VERSION, DTLS1_2_VERSION, 0));
  checkResult(c.SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, addressOf(GROUPS)));
  c.SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, 0, 0);
  c.SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_NO_AUTO_CHAIN, 0);
  c.SSL_CTX_set_options(context, SSL_OP_NO_QUERY_MTU | SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // WebRTC never renegotiates (RFC 8827, 6.5), so a server need not signal secure renegotiation.
  c.SSL_CTX_set_options(context, SSL_OP_LEGACY_SERVER_CONNECT);
  // Any certificate is accepted here. The caller verifies it against the fingerprint.
  const acceptAnyCertificate = registerCallback(['int64', 'int64'], () => 1);
  c.SSL_CTX_set_cert_verify_callback(context, acceptAnyCertificate, 0);
  c.SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, 0);
  const retransmitCallback = registerCallback(['int64', 'int'], (_, lastUs) =>
    Math.min(RETRANSMIT_US_MAX, 2 * lastUs || RETRANSMIT_US_FIRST),
  );
  c.ERR_clear_error();
  return { context, certificate: derOf(certificate), retransmitCallback };
}

/** A DTLS 1.2 handshake with AES-128-GCM, which every WebRTC peer must support (RFC 8827, 6.5). It uses 80 kB until freed. */
export class DtlsHandshake {
  /** 0 once freed. It owns the two BIOs. */
  #ssl: number;
  readonly #input = checkResult(c.BIO_new(c.BIO_s_mem()));
  readonly #output = checkResult(c.BIO_new(c.BIO_s_mem()));
  readonly #suites: readonly SrtpSuite[];

  constructor(identity: Identity, isClient: boolean, suites: readonly SrtpSuite[]) {
    const ssl = checkResult(c.SSL_new(identity.context));
    this.#ssl = ssl;
    this.#suites = suites;
    c.SSL_set_bio(ssl, this.#input, this.#output);
    c.SSL_ctrl(ssl, SSL_CTRL_SET_MTU, DTLS_MTU_BYTES, 0);
    c.SSL_set_tlsext_use_srtp(ssl, suites.map((suite) => PROFILES[suite]).join(':'));
    c.DTLS_set_timer_cb(ssl, identity.retransmitCallback);
    if (isClient) c.SSL_set_connect_state(ssl);
    else c.SSL_set_accept_state(ssl);
  }

  /** With a null datagram, starts the handshake or retransmits a flight that has timed out. */
  step(datagram: Uint8Array | null): DtlsStep {
    const ssl = this.#ssl;
    assert(ssl !== 0, 'the handshake must still be in progress');
    if (datagram === null) c.SSL_ctrl(ssl, DTLS_CTRL_HANDLE_TIMEOUT, 0, 0);
    else if (datagram.length > 0) c.BIO_write(this.#input, addressOf(datagram), datagram.length);
    const result = c.SSL_do_handshake(ssl);
    const failure = result === 1 || c.SSL_get_error(ssl, result) === SSL_ERROR_WANT_READ ? null : takeError();
    // Unread bytes must not be joined with the next datagram.
    c.BIO_ctrl(this.#input, BIO_CTRL_RESET, 0, 0);
    const records = this.#readOutput();
    const outcome = result === 1 ? this.#exportSession() : failure;
    if (outcome !== null) this.free();
    c.ERR_clear_error();
    return { records, outcome };
  }

  free(): void {
    c.SSL_free(this.#ssl);
    this.#ssl = 0;
  }

  #readOutput(): Uint8Array {
    const bytes = new Uint8Array(c.BIO_ctrl(this.#output, BIO_CTRL_PENDING, 0, 0));
    if (bytes.length > 0) c.BIO_read(this.#output, addressOf(bytes), bytes.length);
    return bytes;
  }

  #exportSession(): DtlsSession {
    const ssl = this.#ssl;
    // The structure's first member is its name.
    const profile = c.SSL_get_selected_srtp_profile(ssl);
    const name = profile === 0 ? null : stringAt(profile);
    const keyingMaterial = new Uint8Array(60);
    checkResult(c.SSL_export_keying_material(ssl, addressOf(keyingMaterial), 60, EXPORTER_LABEL, EXPORTER_LABEL.length, 0, 0, 0));
    const secrets = new Uint8Array(48 + 32 + 32);
    const at = addressOf(secrets);
    c.SSL_SESSION_get_master_key(checkResult(c.SSL_get_session(ssl)), at, 48);
    c.SSL_get_server_random(ssl, at + 48, 32);
    c.SSL_get_client_random(ssl, at + 80, 32);
    const peerCertificate = derOf(c.SSL_get0_peer_certificate(ssl));
    c.SSL_shutdown(ssl);
    const suite = this.#suites.find((each) => PROFILES[each] === name) ?? null;
    return { suite, keyingMaterial, peerCertificate, secrets, closeNotify: this.#readOutput() };
  }
}
