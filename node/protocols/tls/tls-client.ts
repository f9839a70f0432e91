// The client's side of one TLS connection, on the OpenSSL inside Node. It does no I/O: its owner moves the ciphertext.
// Errors have the codes and messages of node:tls. All connections share their buffers, so each call finishes its work in
// OpenSSL before it tells the listener, which may then use any connection.

import { isIP } from 'node:net';
import { assert } from '../../base/assert.ts';
import { networkError } from '../../base/network-cause.ts';
import { RECEIVE_BYTES_MAX, type TlsLibrary } from '../native/tls-calls.ts';
import type { ChainVerifier } from './chain-verifier.ts';
import { parseSession, serializeSession } from './sessions.ts';

export interface NativeContext {
  readonly library: TlsLibrary;
  /** The SSL_CTX, which lives as long as this object. */
  readonly address: number;
  readonly verifier: ChainVerifier;
}

export interface TlsClientInit {
  readonly context: NativeContext;
  readonly host: string;
  /** Overrides the host for SNI and certificate verification. */
  readonly serverName: string | undefined;
  readonly isVerified: boolean;
  /** ALPN protocols to offer, in order of preference. */
  readonly protocols: readonly string[];
  /** From `onSession`. It is ignored unless its connection had the same context, name and verification. */
  readonly session?: Buffer | undefined;
}

/** All bytes are valid only during the call. */
export interface TlsClientListener {
  /** This method must call no client, except to free it. */
  onCiphertext(bytes: Buffer): void;
  /** The handshake is complete, and the server is accepted. Unless it is freed, the client goes on to read `unread`. */
  onSecure(unread: Buffer): void;
  onPlaintext(bytes: Buffer): void;
  /** Null stands for the server's close_notify, after which the client can still write. */
  onTlsEnd(error: NodeJS.ErrnoException | null): void;
  /** Receives a session for resumption, which it may keep. */
  onSession?: ((session: Buffer) => void) | undefined;
}

const SSL_CTRL_SET_TLSEXT_HOSTNAME = 55;
const SSL_CTRL_GET_RI_SUPPORT = 76;
const SSL_CTRL_GET_PEER_TMP_KEY = 109;
const SSL_OP_NO_RENEGOTIATION = 2 ** 30;
const SSL_ERROR_WANT_READ = 2;
const SSL_ERROR_ZERO_RETURN = 6;
/** The default of Node's `minDHSize`. */
const DH_BITS_MIN = 1024;

/** A resumed handshake has no certificates, so a session is good only for what its first handshake has verified. */
const sessionScopes = new WeakMap<Buffer, { readonly context: NativeContext; readonly verifiedName: string | null }>();
/** The client whose input OpenSSL is processing. */
let receiver: TlsClient | null = null;

export const closedDuringHandshake = (): Error =>
  networkError('ECONNRESET', 'Client network socket disconnected before secure TLS connection was established');

export class TlsClient {
  isSecure = false;
  readonly #context: NativeContext;
  readonly #library: TlsLibrary;
  readonly #listener: TlsClientListener;
  /** Null if any certificate is accepted. */
  readonly #verifiedName: string | null;
  /** 0 once freed. */
  #ssl: number;
  /** Null if the server's certificates were accepted, and undefined if it has sent none. */
  #refusal: Error | null | undefined;
  #hasNewSession = false;
  #hasEnded = false;
  /** Set while the plaintext before a fatal error is being delivered. */
  #hasFailed = false;
  /** Plaintext that waits for the end of a handshake. */
  #unsent: Buffer[] | null = null;

  /** The owner must call `free`. */
  constructor({ context, host, serverName, isVerified, protocols, session }: TlsClientInit, listener: TlsClientListener) {
    const { library } = context;
    const { calls } = library;
    this.#context = context;
    this.#library = library;
    this.#listener = listener;
    this.#verifiedName = isVerified ? serverName || host : null;
    this.#ssl = library.createSsl(context.address);
    const indicatedName = serverName ?? (isIP(host) === 0 ? host : '');
    if (indicatedName !== '') calls.SSL_ctrl(this.#ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, 0, library.textAt(indicatedName));
    const protocolList = protocols.map((name) => String.fromCharCode(name.length) + name).join('');
    calls.SSL_set_alpn_protos(this.#ssl, protocolList, protocolList.length);
    if (session !== undefined) this.#offer(session);
    calls.ERR_clear_error();
  }

  /** OpenSSL's callback. As in Node, a refusal takes effect at the end of the handshake. */
  static onCertificates(store: number): number {
    const client = receiver;
    if (client === null || client.#verifiedName === null) return 1;
    try {
      client.#refusal ??= client.#context.verifier.verify(store, client.#verifiedName);
    } catch (error) {
      client.#refusal = error as Error;
    }
    return 1;
  }

  /** OpenSSL's callback. The result says that no reference to the session is kept. */
  static onNewSession(): number {
    if (receiver !== null) receiver.#hasNewSession = true;
    return 0;
  }

  /** Sends the ClientHello. */
  start(): void {
    if (this.#ssl === 0) return;
    this.#library.calls.SSL_do_handshake(this.#ssl);
    this.#end(this.#finishCall(true));
  }

  /** Returns what the handshake has agreed on. Call it from `onSecure`. */
  negotiated(): { version: string; cipher: string; keyExchange: string; alpn: string; isResumed: boolean } {
    const library = this.#library;
    const { calls, slots } = library;
    const ssl = this.#ssl;
    assert(ssl !== 0 && this.isSecure, 'the connection must be established');
    calls.SSL_get0_alpn_selected(ssl, slots.address, slots.address + 8);
    return {
      version: calls.SSL_get_version(ssl) ?? '',
      cipher: calls.SSL_CIPHER_get_name(calls.SSL_get_current_cipher(ssl)) ?? '',
      keyExchange: calls.SSL_get0_group_name(ssl) ?? '',
      alpn: library.copyFrom(library.referencedValue, slots.bytes.readUInt32LE(8)).toString('latin1'),
      isResumed: calls.SSL_session_reused(ssl) === 1,
    };
  }

  /** It must not be called from a listener. */
  receive(ciphertext: Buffer): void {
    assert(ciphertext.length <= RECEIVE_BYTES_MAX, 'the plaintext must fit into the shared buffer');
    if (!this.#isReading() || ciphertext.length === 0) return;
    if (this.isSecure) this.#decrypt(ciphertext);
    else this.#continueHandshake(ciphertext);
  }

  /** A string is written with one byte for each character. */
  write(data: Buffer | string): void {
    if (this.#hasFailed) return;
    const { calls, toEncrypt } = this.#library;
    let offset = 0;
    while (offset < data.length && this.#ssl !== 0 && this.isSecure && this.#unsent === null) {
      const length = typeof data === 'string' ? toEncrypt.bytes.write(data.slice(offset), 'latin1') : data.copy(toEncrypt.bytes, 0, offset);
      const hasStopped = calls.SSL_write(this.#ssl, toEncrypt.address, length) <= 0;
      this.#end(this.#finishCall(hasStopped));
      if (hasStopped) break;
      offset += length;
    }
    if (offset === data.length || this.#ssl === 0) return;
    this.#unsent ??= [];
    this.#unsent.push(typeof data === 'string' ? Buffer.from(data.slice(offset), 'latin1') : Buffer.from(data.subarray(offset)));
  }

  /** True while written data waits for the end of a handshake. */
  get hasUnsent(): boolean {
    return this.#unsent !== null;
  }

  /** Sends close_notify. */
  shutdown(): void {
    if (this.#ssl === 0 || !this.isSecure) return;
    this.#library.calls.SSL_shutdown(this.#ssl);
    this.#library.calls.ERR_clear_error();
    this.#flush();
  }

  /** Sends nothing, and the listener is not called again. */
  free(): void {
    if (this.#ssl !== 0) this.#library.calls.SSL_free(this.#ssl);
    this.#ssl = 0;
    this.#unsent = null;
  }

  #isReading(): boolean {
    return this.#ssl !== 0 && !this.#hasEnded;
  }

  #offer(session: Buffer): void {
    const scope = sessionScopes.get(session);
    if (scope?.context !== this.#context || scope.verifiedName !== this.#verifiedName) return;
    const { calls } = this.#library;
    const parsed = parseSession(this.#library, session);
    calls.SSL_set_session(this.#ssl, parsed);
    calls.SSL_SESSION_free(parsed);
  }

  #continueHandshake(ciphertext: Buffer): void {
    const library = this.#library;
    library.setInput(ciphertext);
    receiver = this;
    const isComplete = library.calls.SSL_do_handshake(this.#ssl) === 1;
    receiver = null;
    const rest = ciphertext.subarray(ciphertext.length - library.unreadBytes);
    library.clearInput();
    if (!isComplete) return this.#end(this.#finishCall(true));
    const refusal = this.#weakKeyError() ?? this.#certificateError();
    if (refusal !== null) return this.#refuse(refusal);
    this.#flush();
    if (!this.#isReading()) return;
    // A server without RFC 5746 is accepted, but renegotiating with it would be unsafe.
    if (library.calls.SSL_ctrl(this.#ssl, SSL_CTRL_GET_RI_SUPPORT, 0, 0) === 0)
      library.calls.SSL_set_options(this.#ssl, SSL_OP_NO_RENEGOTIATION);
    this.isSecure = true;
    this.#listener.onSecure(rest);
    this.receive(rest);
  }

  #certificateError(): Error | null {
    if (this.#refusal !== undefined) return this.#refusal;
    const needsNone = this.#verifiedName === null || this.#library.calls.SSL_session_reused(this.#ssl) === 1;
    return needsNone ? null : networkError('UNABLE_TO_GET_ISSUER_CERT', 'unable to get issuer certificate');
  }

  #weakKeyError(): Error | null {
    const library = this.#library;
    const { calls } = library;
    if (calls.SSL_ctrl(this.#ssl, SSL_CTRL_GET_PEER_TMP_KEY, 0, library.referenceTo(0)) !== 1) return null;
    const key = library.referencedValue;
    const bits = calls.EVP_PKEY_get_bits(key);
    const isWeak = bits < DH_BITS_MIN && calls.EVP_PKEY_is_a(key, 'DH') === 1;
    calls.EVP_PKEY_free(key);
    return isWeak ? networkError('ERR_TLS_DH_PARAM_SIZE', `DH parameter size ${bits} is less than 2048`) : null;
  }

  #decrypt(ciphertext: Buffer): void {
    const library = this.#library;
    const { calls, decrypted } = library;
    let length = 0;
    let hasStopped = false;
    // An error that other code has left in the queue would make an incomplete record look like a failure.
    if (calls.ERR_peek_error() !== 0) calls.ERR_clear_error();
    library.setInput(ciphertext);
    receiver = this;
    // OpenSSL does not read ahead, so it holds no complete record once the input is used up.
    do {
      const result = calls.SSL_read(this.#ssl, decrypted.address + length, decrypted.bytes.length - length);
      if (result > 0) length += result;
      else hasStopped = true;
    } while (!hasStopped && library.unreadBytes > 0);
    receiver = null;
    if (hasStopped) library.clearInput();
    // A renegotiation can bring other certificates.
    if (this.#refusal) return this.#refuse(this.#refusal);
    const ending = this.#finishCall(hasStopped);
    this.#hasFailed = Boolean(ending);
    if (this.#hasNewSession && !ending) this.#reportSession();
    if (this.#unsent !== null && !ending) this.#writeUnsent(this.#unsent);
    if (length > 0 && this.#ssl !== 0) this.#listener.onPlaintext(decrypted.first(length));
    this.#end(ending);
  }

  #writeUnsent(chunks: readonly Buffer[]): void {
    this.#unsent = null;
    for (const chunk of chunks) this.write(chunk);
  }

  #reportSession(): void {
    this.#hasNewSession = false;
    if (this.#ssl === 0 || this.#listener.onSession === undefined) return;
    const session = serializeSession(this.#library, this.#ssl);
    sessionScopes.set(session, { context: this.#context, verifiedName: this.#verifiedName });
    this.#listener.onSession(session);
  }

  /** Sends the output of a call. Returns the argument for `onTlsEnd`, or undefined if the connection goes on. */
  #finishCall(hasStopped: boolean): Error | null | undefined {
    const reason = hasStopped ? this.#library.calls.SSL_get_error(this.#ssl, 0) : SSL_ERROR_WANT_READ;
    this.#flush();
    if (reason === SSL_ERROR_ZERO_RETURN) return this.isSecure ? null : closedDuringHandshake();
    return reason === SSL_ERROR_WANT_READ ? undefined : this.#library.takeError();
  }

  /** Always empties the shared output, so that no other connection sends it. */
  #flush(): void {
    const { encrypted } = this.#library;
    for (let length = encrypted.bytes.length; length === encrypted.bytes.length;) {
      length = this.#library.takeOutput();
      if (length > 0 && this.#ssl !== 0) this.#listener.onCiphertext(encrypted.first(length));
    }
  }

  /** The server gets nothing more, such as the client's certificate. */
  #refuse(error: Error): void {
    this.free();
    this.#flush();
    this.#library.calls.ERR_clear_error();
    this.#listener.onTlsEnd(error);
  }

  #end(ending: Error | null | undefined): void {
    if (ending === undefined || this.#ssl === 0) return;
    this.#hasEnded = true;
    if (ending !== null) this.free();
    this.#listener.onTlsEnd(ending);
  }
}
