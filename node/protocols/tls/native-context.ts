// Creates the OpenSSL contexts of the TLS fast path, with documented calls only. It gives the options the meaning that they
// have for `createSecureContext` of node:tls, so that both paths send the same ClientHello and trust the same certificates.

import { DEFAULT_MAX_VERSION, DEFAULT_MIN_VERSION, type SecureContextOptions } from 'node:tls';
import { addressOf, checkResult, cursorAt, registerCallback } from '../native/openssl-calls.ts';
import { TlsLibrary } from '../native/tls-calls.ts';
import { ChainVerifier } from './chain-verifier.ts';
import { type NativeContext, TlsClient } from './tls-client.ts';

export type Offer = Pick<SecureContextOptions, 'minVersion' | 'maxVersion' | 'ciphers' | 'ecdhCurve' | 'sigalgs'>;

export interface ContextOptions extends Offer {
  /** PEM: the client's certificate, followed by its issuers. */
  readonly cert?: string | Buffer;
  readonly key?: string | Buffer;
  readonly pfx?: Buffer;
  readonly passphrase?: string | undefined;
  /** PEM: certificates that are trusted in addition to the default ones. */
  readonly authorities?: string | Buffer | undefined;
  readonly allowPartialTrustChain?: boolean;
}

/** The numbers behind the macros of the same names. */
const CONTROL = {
  mode: 33,
  sessionCacheMode: 44,
  addChainCertificate: 89,
  groups: 92,
  sigalgs: 98,
  minVersion: 123,
  maxVersion: 124,
} as const;
const VERSIONS = { TLSv1: 0x301, 'TLSv1.1': 0x302, 'TLSv1.2': 0x303, 'TLSv1.3': 0x304 } as const;
const SSL_MODE_RELEASE_BUFFERS = 0x10;
/** New sessions go to our callback, and OpenSSL keeps none of them. */
const SSL_SESS_CACHE_CLIENT_NO_INTERNAL = 0x301;
/** Browsers still connect to servers without RFC 5746, such as appliances that refuse all renegotiation. */
const SSL_OP_LEGACY_SERVER_CONNECT = 0x4;
/** node:tls does not offer compressed certificates either. Older versions of OpenSSL ignore the option. */
const SSL_OP_NO_RX_CERTIFICATE_COMPRESSION = 2 ** 33;
const SSL_VERIFY_NONE = 0;
const X509_V_FLAG_PARTIAL_CHAIN = 0x8_0000;

export class ContextFactory {
  readonly library: TlsLibrary = new TlsLibrary();
  readonly #onCertificates = registerCallback(['int64', 'int64'], TlsClient.onCertificates);
  readonly #onNewSession = registerCallback(['int64', 'int64'], TlsClient.onNewSession);
  /** As in Node, verification continues after an error, and the last one is reported. */
  readonly #continueVerifying = registerCallback(['int', 'int64'], () => 1);
  /** Parsing the default certificates takes tens of milliseconds, so each is parsed once. */
  readonly #defaultCertificates = new Map<string, number[]>();
  /** By their default and their additional certificates. The users of a group share one, even if each has its own context. */
  readonly #stores = new Map<readonly string[], Map<string, number>>();
  /** A connection has its own reference to its context. */
  readonly #finalizer = new FinalizationRegistry((address: number) => this.library.calls.SSL_CTX_free(address));

  /** `defaultCas` are PEM texts. Throws if OpenSSL rejects an option or a file. */
  create(options: ContextOptions, defaultCas: readonly string[]): NativeContext {
    const { library } = this;
    const { calls } = library;
    const address = checkResult(calls.SSL_CTX_new(calls.TLS_method()));
    const context = { library, address, verifier: new ChainVerifier(library) };
    this.#finalizer.register(context, address);
    calls.SSL_CTX_ctrl(address, CONTROL.mode, SSL_MODE_RELEASE_BUFFERS, 0);
    calls.SSL_CTX_ctrl(address, CONTROL.sessionCacheMode, SSL_SESS_CACHE_CLIENT_NO_INTERNAL, 0);
    calls.SSL_CTX_sess_set_new_cb(address, this.#onNewSession);
    // The client judges the result of the verification itself, at the end of the handshake.
    calls.SSL_CTX_set_verify(address, SSL_VERIFY_NONE, this.#continueVerifying);
    calls.SSL_CTX_set_cert_verify_callback(address, this.#onCertificates, 0);
    if (options.allowPartialTrustChain) calls.X509_VERIFY_PARAM_set_flags(calls.SSL_CTX_get0_param(address), X509_V_FLAG_PARTIAL_CHAIN);
    this.#setOffer(address, options);
    const trusted = [...this.#setClientCertificate(address, options), ...this.#certificatesIn(options.authorities ?? '')];
    calls.SSL_CTX_set1_cert_store(address, this.#storeWith(trusted, defaultCas));
    for (const certificate of trusted) calls.X509_free(certificate);
    return context;
  }

  #setOffer(context: number, { minVersion, maxVersion, ciphers = '', ecdhCurve, sigalgs }: Offer): void {
    const { calls } = this.library;
    const setList = (control: number, list: string): number =>
      checkResult(calls.SSL_CTX_ctrl(context, control, 0, this.library.textAt(list)));
    const { current = [], older = [] } = Object.groupBy(ciphers.split(':').filter(Boolean), (name) =>
      /^!?TLS_/.test(name) ? 'current' : 'older',
    );
    const lowestVersion = current.length > 0 && older.length === 0 ? 'TLSv1.3' : (minVersion ?? DEFAULT_MIN_VERSION);
    calls.SSL_CTX_set_options(context, SSL_OP_LEGACY_SERVER_CONNECT + SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
    checkResult(calls.SSL_CTX_ctrl(context, CONTROL.minVersion, VERSIONS[lowestVersion], 0));
    checkResult(calls.SSL_CTX_ctrl(context, CONTROL.maxVersion, VERSIONS[maxVersion ?? DEFAULT_MAX_VERSION], 0));
    if (current.length > 0) checkResult(calls.SSL_CTX_set_ciphersuites(context, current.join(':')));
    if (older.length > 0) checkResult(calls.SSL_CTX_set_cipher_list(context, older.join(':')));
    if (ecdhCurve !== undefined) setList(CONTROL.groups, ecdhCurve);
    if (sigalgs !== undefined) setList(CONTROL.sigalgs, sigalgs);
  }

  /** Returns the further certificates of a pfx file, which Node trusts too. The caller must free them. */
  #setClientCertificate(context: number, { cert, key, pfx, passphrase = '' }: ContextOptions): number[] {
    if (cert === undefined && pfx === undefined) return [];
    const { calls } = this.library;
    const { privateKey, chain } =
      pfx === undefined
        ? {
            privateKey: this.#read(key ?? '', (bio) => calls.PEM_read_bio_PrivateKey(bio, 0, 0, passphrase)),
            chain: this.#certificatesIn(cert ?? ''),
          }
        : this.#openPfx(pfx, passphrase);
    const [certificate = 0, ...issuers] = chain;
    const isAccepted =
      certificate !== 0 &&
      privateKey !== 0 &&
      calls.SSL_CTX_use_certificate(context, certificate) === 1 &&
      calls.SSL_CTX_use_PrivateKey(context, privateKey) === 1 &&
      calls.SSL_CTX_check_private_key(context) === 1 &&
      issuers.every((issuer) => calls.SSL_CTX_ctrl(context, CONTROL.addChainCertificate, 1, issuer) === 1);
    calls.EVP_PKEY_free(privateKey);
    for (const unused of pfx === undefined || !isAccepted ? chain : [certificate]) calls.X509_free(unused);
    checkResult(Number(isAccepted));
    return pfx === undefined ? [] : issuers;
  }

  #openPfx(pfx: Buffer, passphrase: string): { privateKey: number; chain: number[] } {
    const { library } = this;
    const { calls } = library;
    const results = new BigInt64Array(new ArrayBuffer(24));
    const resultsAt = addressOf(new Uint8Array(results.buffer));
    const container = checkResult(calls.d2i_PKCS12(0, cursorAt(pfx), pfx.length));
    const status = calls.PKCS12_parse(container, passphrase, resultsAt, resultsAt + 8, resultsAt + 16);
    calls.PKCS12_free(container);
    checkResult(status);
    const [privateKey = 0, certificate = 0, stack = 0] = Array.from(results, Number);
    const chain = [certificate, ...library.itemsOf(stack)];
    calls.OPENSSL_sk_free(stack);
    return { privateKey, chain };
  }

  #storeWith(additional: readonly number[], defaultCas: readonly string[]): number {
    const { library } = this;
    const { calls } = library;
    const stores = this.#stores.get(defaultCas) ?? new Map<string, number>();
    const key = additional.map((each) => library.derOf(calls.i2d_X509_AUX, each).toString('latin1')).join('');
    const known = stores.get(key);
    if (known !== undefined) return known;
    const store = checkResult(calls.X509_STORE_new());
    for (const pem of defaultCas) if (!this.#defaultCertificates.has(pem)) this.#defaultCertificates.set(pem, this.#certificatesIn(pem));
    const defaults = defaultCas.flatMap((pem) => this.#defaultCertificates.get(pem) ?? []);
    for (const certificate of [...defaults, ...additional]) checkResult(calls.X509_STORE_add_cert(store, certificate));
    this.#stores.set(defaultCas, stores.set(key, store));
    return store;
  }

  /** Like Node, it stops at a damaged certificate. The caller must free the result. */
  #certificatesIn(pem: string | Buffer): number[] {
    return this.#read(pem, (bio) => {
      const next = (): number => this.library.calls.PEM_read_bio_X509_AUX(bio, 0, 0, '');
      const certificates: number[] = [];
      for (let certificate = next(); certificate !== 0; certificate = next()) certificates.push(certificate);
      return certificates;
    });
  }

  #read<Result>(text: string | Buffer, parse: (bio: number) => Result): Result {
    const { calls } = this.library;
    const bytes = Buffer.from(text);
    const bio = checkResult(calls.BIO_new(calls.BIO_s_mem()));
    calls.BIO_write(bio, addressOf(bytes), bytes.length);
    const result = parse(bio);
    calls.BIO_free(bio);
    calls.ERR_clear_error();
    return result;
  }
}
