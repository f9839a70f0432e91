// Binds public OpenSSL 3 functions inside the Node binary through koffi. Each argument and each result has to be
// converted, so the calls for packets use the variants with the fewest parameters, and ignore unneeded results. The
// error queue is shared with node:crypto, so callers always leave it empty.

import type Koffi from 'koffi';
import { loadKoffi } from './linux-calls.ts';

/** The return type, then the parameters: `p` is a pointer or other 64-bit number, `i` an int, `s` a string and `v` void. */
type Signatures = Readonly<Record<string, string>>;

const ERROR_SIGNATURES = {
  ERR_clear_error: 'v',
  ERR_get_error: 'p',
  ERR_reason_error_string: 's p',
} as const;

export const CIPHER_SIGNATURES = {
  EVP_aes_128_ctr: 'p',
  EVP_aes_128_gcm: 'p',
  EVP_Cipher: 'v pppi',
  EVP_CIPHER_CTX_ctrl: 'v piip',
  EVP_CIPHER_CTX_new: 'p',
  EVP_CipherFinal_ex: 'i ppp',
  EVP_DecryptInit: 'i pppp',
  EVP_EncryptInit: 'i pppp',
  SHA1_Final: 'v pp',
  SHA1_Transform: 'v pp',
  SHA1_Update: 'v ppp',
} as const;

export const RECORD_SIGNATURES = {
  EVP_CIPHER_CTX_ctrl: 'v piip',
  EVP_CIPHER_CTX_new: 'p',
  EVP_CIPHER_fetch: 'p psp',
  EVP_CipherFinal_ex: 'i ppp',
  EVP_CipherInit: 'i ppppi',
  EVP_CipherUpdate: 'i ppppi',
} as const;

/** The functions that both TLS and DTLS need. */
export const SSL_SIGNATURES = {
  BIO_ctrl: 'p pipp',
  BIO_new: 'p p',
  BIO_read: 'i ppi',
  BIO_s_mem: 'p',
  BIO_write: 'i ppi',
  i2d_X509: 'i pp',
  SSL_ctrl: 'p pipp',
  SSL_CTX_ctrl: 'p pipp',
  SSL_CTX_new: 'p p',
  SSL_CTX_set_cert_verify_callback: 'v ppp',
  SSL_CTX_set_cipher_list: 'i ps',
  SSL_CTX_set_options: 'p pp',
  SSL_CTX_set_verify: 'v pip',
  SSL_CTX_use_certificate: 'i pp',
  SSL_CTX_use_PrivateKey: 'i pp',
  SSL_do_handshake: 'i p',
  SSL_free: 'v p',
  SSL_get_error: 'i pi',
  SSL_get_session: 'p p',
  SSL_new: 'p p',
  SSL_set_accept_state: 'v p',
  SSL_set_bio: 'v ppp',
  SSL_set_connect_state: 'v p',
  SSL_shutdown: 'i p',
} as const;

export const DTLS_SIGNATURES = {
  ...SSL_SIGNATURES,
  DTLS_method: 'p',
  DTLS_set_timer_cb: 'v pp',
  SSL_export_keying_material: 'i pppspppi',
  SSL_get_client_random: 'p ppp',
  SSL_get_selected_srtp_profile: 'p p',
  SSL_get_server_random: 'p ppp',
  SSL_get0_peer_certificate: 'p p',
  SSL_SESSION_get_master_key: 'p ppp',
  SSL_set_tlsext_use_srtp: 'i ps',
} as const;

const TYPES: Readonly<Record<string, string>> = { p: 'int64', i: 'int', s: 'str', v: 'void' };

type CallsOf<Declared> = {
  readonly [Name in keyof Declared]: (...values: (number | string)[]) => Declared[Name] extends `s${string}` ? string | null : number;
};
export type OpenSslCalls<Declared> = CallsOf<Declared> & CallsOf<typeof ERROR_SIGNATURES>;

// Set by `bindOpenSsl` before the functions below it run.
let koffi: typeof Koffi;
let errors: CallsOf<typeof ERROR_SIGNATURES>;

/** Throws if the binary lacks a function. */
export function bindOpenSsl<Declared extends Signatures>(signatures: Declared): OpenSslCalls<Declared> {
  koffi = loadKoffi();
  const binary = koffi.load(null);
  const entries = Object.entries<string>({ ...ERROR_SIGNATURES, ...signatures }).map(([name, signature]) => {
    const [result, ...parameters] = [...signature.replace(' ', '')].map((letter) => TYPES[letter] as string);
    return [name, binary.func(name, result as string, parameters)];
  });
  const calls = Object.fromEntries(entries) as OpenSslCalls<Declared>;
  errors = calls;
  return calls;
}

/** Valid while `bytes` is referenced, because an ArrayBuffer's memory does not move. */
export const addressOf = (bytes: Uint8Array): number => Number(koffi.address(bytes.buffer)) + bytes.byteOffset;

const cursor = new BigInt64Array(1);

/** Returns a pointer to a pointer to `bytes`, as the DER functions require. It is valid until the next call. */
export function cursorAt(bytes: Uint8Array): number {
  cursor[0] = BigInt(addressOf(bytes));
  return addressOf(new Uint8Array(cursor.buffer));
}

/** Reads the string to which the pointer at this address points. */
export const stringAt = (address: number): string | null => koffi.decode(BigInt(address), 'str');

/** Returns the address of a C function that returns an int. It is never released. */
export const registerCallback = (parameters: string[], callback: (first: number, second: number) => number): number =>
  Number(koffi.address(koffi.register(callback, koffi.pointer(koffi.proto('int', parameters)))));

export function takeError(): string {
  const reason = errors.ERR_reason_error_string(errors.ERR_get_error());
  errors.ERR_clear_error();
  return reason ?? 'no reason given';
}

/** Checks calls that fail only for lack of memory or of an algorithm, so that no null pointer is used. */
export function checkResult(result: number): number {
  if (result <= 0) throw new Error(`OpenSSL: ${takeError()}`);
  return result;
}
