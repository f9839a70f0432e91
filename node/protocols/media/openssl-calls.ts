// Declares the functions of the OpenSSL inside the Node binary that openssl.ts calls. Each argument and each result has
// to be converted, so the calls for packets use the variants with the fewest parameters, and ignore unneeded results.

import type Koffi from 'koffi';

/** The return type, then the parameters: `p` is a pointer or other 64-bit number, `i` an int, `s` a string and `v` void. */
const SIGNATURES = {
  ASN1_INTEGER_set: 'i pp',
  BIO_ctrl: 'p pipp',
  BIO_new: 'p p',
  BIO_read: 'i ppi',
  BIO_s_mem: 'p',
  BIO_write: 'i ppi',
  d2i_AutoPrivateKey: 'p ppp',
  DTLS_method: 'p',
  DTLS_set_timer_cb: 'v pp',
  ERR_clear_error: 'v',
  ERR_get_error: 'p',
  ERR_reason_error_string: 's p',
  EVP_aes_128_ctr: 'p',
  EVP_aes_128_gcm: 'p',
  EVP_Cipher: 'v pppi',
  EVP_CIPHER_CTX_ctrl: 'v piip',
  EVP_CIPHER_CTX_new: 'p',
  EVP_CipherFinal_ex: 'i ppp',
  EVP_DecryptInit: 'i pppp',
  EVP_EncryptInit: 'i pppp',
  EVP_sha256: 'p',
  i2d_X509: 'i pp',
  SHA1_Final: 'v pp',
  SHA1_Transform: 'v pp',
  SHA1_Update: 'v ppp',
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
  SSL_export_keying_material: 'i pppspppi',
  SSL_free: 'v p',
  SSL_get_client_random: 'p ppp',
  SSL_get_error: 'i pi',
  SSL_get_selected_srtp_profile: 'p p',
  SSL_get_server_random: 'p ppp',
  SSL_get_session: 'p p',
  SSL_get0_peer_certificate: 'p p',
  SSL_new: 'p p',
  SSL_SESSION_get_master_key: 'p ppp',
  SSL_set_accept_state: 'v p',
  SSL_set_bio: 'v ppp',
  SSL_set_connect_state: 'v p',
  SSL_set_tlsext_use_srtp: 'i ps',
  SSL_shutdown: 'i p',
  X509_get_serialNumber: 'p p',
  X509_get_subject_name: 'p p',
  X509_getm_notAfter: 'p p',
  X509_getm_notBefore: 'p p',
  X509_gmtime_adj: 'p pp',
  X509_NAME_add_entry_by_txt: 'i psisiii',
  X509_new: 'p',
  X509_set_issuer_name: 'i pp',
  X509_set_pubkey: 'i pp',
  X509_set_version: 'i pp',
  X509_sign: 'i ppp',
} as const;
const TYPES: Readonly<Record<string, string>> = { p: 'int64', i: 'int', s: 'str', v: 'void' };

export type OpenSslCalls = {
  readonly [Name in keyof typeof SIGNATURES]: (
    ...values: (number | string)[]
  ) => (typeof SIGNATURES)[Name] extends `s${string}` ? string | null : number;
};

/** Throws if the binary lacks a function. */
export function bindOpenSsl(koffi: typeof Koffi): OpenSslCalls {
  const binary = koffi.load(null);
  const calls = Object.entries(SIGNATURES).map(([name, signature]) => {
    const [result, ...parameters] = [...signature.replace(' ', '')].map((letter) => TYPES[letter] as string);
    return [name, binary.func(name, result as string, parameters)];
  });
  return Object.fromEntries(calls) as OpenSslCalls;
}
