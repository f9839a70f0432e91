// The OpenSSL functions of the TLS fast path, and the memory that all its connections share. A connection uses that
// memory only during a call, so an idle one has no buffers.

import { networkError } from '../../base/network-cause.ts';
import { addressOf, bindOpenSsl, checkResult, type OpenSslCalls, SSL_SIGNATURES } from './openssl-calls.ts';

const SIGNATURES = {
  ...SSL_SIGNATURES,
  BIO_ctrl_pending: 'p p',
  BIO_free: 'v p',
  BIO_up_ref: 'v p',
  d2i_PKCS12: 'p ppp',
  d2i_SSL_SESSION: 'p ppp',
  ERR_peek_error: 'p',
  ERR_print_errors: 'v p',
  EVP_PKEY_free: 'v p',
  EVP_PKEY_get_bits: 'i p',
  EVP_PKEY_is_a: 'i ps',
  i2d_SSL_SESSION: 'i pp',
  i2d_X509_AUX: 'i pp',
  OPENSSL_sk_free: 'v p',
  OPENSSL_sk_num: 'i p',
  OPENSSL_sk_value: 'p pi',
  PEM_read_bio_PrivateKey: 'p ppps',
  PEM_read_bio_X509_AUX: 'p ppps',
  PKCS12_free: 'v p',
  PKCS12_parse: 'i psppp',
  SSL_CIPHER_get_name: 's p',
  SSL_CTX_check_private_key: 'i p',
  SSL_CTX_free: 'v p',
  SSL_CTX_get0_certificate: 'p p',
  SSL_CTX_get0_param: 'p p',
  SSL_CTX_sess_set_new_cb: 'v pp',
  SSL_CTX_set1_cert_store: 'v pp',
  SSL_CTX_set_ciphersuites: 'i ps',
  SSL_CTX_set_keylog_callback: 'v pp',
  SSL_CTX_set_post_handshake_auth: 'v pi',
  SSL_get0_alpn_selected: 'v ppp',
  SSL_get0_group_name: 's p',
  SSL_get_current_cipher: 'p p',
  SSL_get_version: 's p',
  SSL_read: 'i ppi',
  SSL_SESSION_dup: 'p p',
  SSL_SESSION_free: 'v p',
  SSL_session_reused: 'i p',
  SSL_set_alpn_protos: 'i psi',
  SSL_set_options: 'p pp',
  SSL_set_session: 'i pp',
  SSL_write: 'i ppi',
  TLS_method: 'p',
  X509_cmp_time: 'i pp',
  X509_free: 'v p',
  X509_get0_notAfter: 'p p',
  X509_STORE_add_cert: 'i pp',
  X509_STORE_CTX_get0_chain: 'p p',
  X509_STORE_CTX_get0_untrusted: 'p p',
  X509_STORE_CTX_get_error: 'i p',
  X509_STORE_new: 'p',
  X509_verify_cert: 'i p',
  X509_verify_cert_error_string: 's p',
  X509_VERIFY_PARAM_set_flags: 'i pp',
  memcpy: 'v ppp',
  time: 'p p',
} as const;

const BIO_CTRL_RESET = 1;

export const RECORD_BYTES_MAX = 16 * 1024;
/** The longest read of a socket, and the record that a TLS proxy's layer can add to it. */
export const RECEIVE_BYTES_MAX = 256 * 1024 + RECORD_BYTES_MAX;
/** The plaintext of one call to OpenSSL, and of one system call. */
const WRITE_BYTES_MAX = 4 * RECORD_BYTES_MAX;

/** Memory that OpenSSL accesses by address. */
class Region {
  readonly bytes: Buffer;
  readonly address: number;
  /** Creating a view is costly, and consecutive messages often have the same length. */
  #lastView: Buffer;

  constructor(length: number) {
    this.bytes = Buffer.from(new ArrayBuffer(length));
    this.address = addressOf(this.bytes);
    this.#lastView = this.bytes;
  }

  first(length: number): Buffer {
    if (this.#lastView.length !== length) this.#lastView = this.bytes.subarray(0, length);
    return this.#lastView;
  }
}

export class TlsLibrary {
  readonly calls: OpenSslCalls<typeof SIGNATURES> = bindOpenSsl(SIGNATURES);
  /** It also has room for a record that began in earlier input, so it never fills up. */
  readonly decrypted = new Region(RECEIVE_BYTES_MAX + 2 * RECORD_BYTES_MAX);
  readonly toEncrypt = new Region(WRITE_BYTES_MAX);
  readonly encrypted = new Region(WRITE_BYTES_MAX + RECORD_BYTES_MAX);
  /** For arguments that are passed by reference. */
  readonly slots = new Region(16);
  readonly #input = checkResult(this.calls.BIO_new(this.calls.BIO_s_mem()));
  readonly #output = checkResult(this.calls.BIO_new(this.calls.BIO_s_mem()));
  /** Consecutive reads often pass the same view. */
  #lastInput: Buffer | null = null;
  #lastInputAddress = 0;

  /** Returns a client's SSL object on the shared BIOs. */
  createSsl(context: number): number {
    const { calls } = this;
    const ssl = checkResult(calls.SSL_new(context));
    calls.BIO_up_ref(this.#input);
    calls.BIO_up_ref(this.#output);
    calls.SSL_set_bio(ssl, this.#input, this.#output);
    calls.SSL_set_connect_state(ssl);
    return ssl;
  }

  /** Call `clearInput` before another connection can run. */
  setInput(bytes: Buffer): void {
    if (bytes !== this.#lastInput) this.#lastInputAddress = addressOf(bytes);
    this.#lastInput = bytes;
    this.calls.BIO_write(this.#input, this.#lastInputAddress, bytes.length);
  }

  get unreadBytes(): number {
    return this.calls.BIO_ctrl_pending(this.#input);
  }

  clearInput(): void {
    if (this.unreadBytes > 0) this.calls.BIO_ctrl(this.#input, BIO_CTRL_RESET, 0, 0);
  }

  /** Moves output to `encrypted`, and returns its length. More may remain if that region is full. */
  takeOutput(): number {
    return Math.max(0, this.calls.BIO_read(this.#output, this.encrypted.address, this.encrypted.bytes.length));
  }

  /** Empties the error queue into the error that node:tls would report. The output must have been taken. */
  takeError(): Error {
    const reason = this.calls.ERR_reason_error_string(this.calls.ERR_peek_error()) ?? 'unknown error';
    this.calls.ERR_print_errors(this.#output);
    const lines = this.encrypted.bytes.toString('latin1', 0, this.takeOutput());
    const message = lines.slice(0, lines.indexOf('\n') + 1);
    return sslError(reason, message || reason);
  }

  /** Returns the address of a 64-bit variable with this value. It is valid until the next call. */
  referenceTo(value: number): number {
    this.slots.bytes.writeBigInt64LE(BigInt(value));
    return this.slots.address;
  }

  /** The value that a call has left in the variable of `referenceTo`. */
  get referencedValue(): number {
    return Number(this.slots.bytes.readBigInt64LE());
  }

  /** Returns the address of a copy of the text, as a C string. It is valid until the next call or write. */
  textAt(text: string): number {
    const { bytes, address } = this.toEncrypt;
    bytes[bytes.write(text, 0, bytes.length - 1)] = 0;
    return address;
  }

  /** `stack` may be a null pointer. */
  itemsOf(stack: number): number[] {
    return Array.from({ length: this.calls.OPENSSL_sk_num(stack) }, (_, index) => this.calls.OPENSSL_sk_value(stack, index));
  }

  /** `encode` is one of OpenSSL's i2d functions. */
  derOf(encode: (object: number, cursor: number) => number, object: number): Buffer {
    const der = Buffer.allocUnsafe(checkResult(encode(object, 0)));
    encode(object, this.referenceTo(addressOf(der)));
    return der;
  }

  copyFrom(address: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    if (length > 0) this.calls.memcpy(addressOf(bytes), address, length);
    return bytes;
  }
}

/** Derives the code from OpenSSL's reason, as node:tls does. */
export const sslError = (reason: string, message = reason): Error =>
  networkError(`ERR_SSL_${reason.toUpperCase().replaceAll(' ', '_')}`, message);
