// Converts between what a TLS handshake negotiated, the tags of `ep_tls_handshakes`, and text.

import type { Tags } from '../stats-types.ts';

export interface NegotiatedTls {
  readonly version: string;
  readonly cipher: string;
  readonly keyExchange: string;
  readonly alpn: string;
}

const NONE = 'none';

/** OpenSSL has several names for these groups. Results use those of `tls.groups`. */
const GROUP_NAMES: Readonly<Record<string, string>> = {
  x25519: 'X25519',
  x448: 'X448',
  prime256v1: 'P-256',
  secp256r1: 'P-256',
  secp384r1: 'P-384',
  secp521r1: 'P-521',
};

/** Before TLS 1.3, the cipher suite can imply a key exchange without a named group. OpenSSL's names omit RSA. */
function keyExchangeOf(cipher: string): string {
  if (cipher.startsWith('DHE-')) return 'DHE';
  return /^(AES|ARIA|CAMELLIA|DES)/.test(cipher) ? 'RSA' : NONE;
}

export const negotiatedTags = ({ version, cipher, keyExchange, alpn }: NegotiatedTls): Tags => ({
  tls_version: version,
  cipher,
  key_exchange: GROUP_NAMES[keyExchange] ?? (keyExchange || keyExchangeOf(cipher)),
  alpn: alpn || NONE,
});

export const negotiatedOf = (tags: Tags): NegotiatedTls => ({
  version: tags.tls_version ?? NONE,
  cipher: tags.cipher ?? NONE,
  keyExchange: tags.key_exchange ?? NONE,
  alpn: tags.alpn ?? NONE,
});

export const negotiatedText = ({ version, cipher, keyExchange, alpn }: NegotiatedTls): string =>
  [version, cipher, keyExchange, alpn].filter((name) => name !== NONE).join(', ');
