// Decides what a ClientHello offers. Every list is explicit, because OpenSSL would otherwise take it from the host's
// configuration, and nodes would load a target differently. Each begins with a current browser's choices in its order.
// The rest of OpenSSL's defaults follow, for servers that support none of those.

import { DEFAULT_CIPHERS } from 'node:tls';
import { type LinkOptions, TLS_GROUPS } from '../../plan/http-call-schema.ts';
import type { Offer } from './native-context.ts';

export type TlsOptions = NonNullable<LinkOptions['tls']>;

const words = (text: string): string[] => text.split(/\s+/);

const BROWSER_CIPHERS = words(`TLS_AES_128_GCM_SHA256 TLS_AES_256_GCM_SHA384 TLS_CHACHA20_POLY1305_SHA256
  ECDHE-ECDSA-AES128-GCM-SHA256 ECDHE-RSA-AES128-GCM-SHA256 ECDHE-ECDSA-AES256-GCM-SHA384 ECDHE-RSA-AES256-GCM-SHA384
  ECDHE-ECDSA-CHACHA20-POLY1305 ECDHE-RSA-CHACHA20-POLY1305 ECDHE-RSA-AES128-SHA ECDHE-RSA-AES256-SHA
  AES128-GCM-SHA256 AES256-GCM-SHA384 AES128-SHA AES256-SHA`);
/** The meaning of OpenSSL's DEFAULT, which is valid only at the start of a list. */
const LEGACY_CIPHERS = 'ALL:!COMPLEMENTOFDEFAULT:!eNULL';

/** OpenSSL leaves out those that its security level forbids, such as SHA-1. */
const SIGNATURE_ALGORITHMS = words(`ecdsa_secp256r1_sha256 rsa_pss_rsae_sha256 rsa_pkcs1_sha256 ecdsa_secp384r1_sha384
  rsa_pss_rsae_sha384 rsa_pkcs1_sha384 rsa_pss_rsae_sha512 rsa_pkcs1_sha512 ecdsa_secp521r1_sha512 ed25519 ed448
  rsa_pss_pss_sha256 rsa_pss_pss_sha384 rsa_pss_pss_sha512 mldsa44 mldsa65 mldsa87 ecdsa_brainpoolP256r1tls13_sha256
  ecdsa_brainpoolP384r1tls13_sha384 ecdsa_brainpoolP512r1tls13_sha512 ECDSA+SHA224 RSA+SHA224 DSA+SHA256 DSA+SHA384
  DSA+SHA512 DSA+SHA224 ECDSA+SHA1 RSA+SHA1 DSA+SHA1`);

/** A distribution's Node may use an older library, which lacks ML-KEM and the prefixes `?` (if available) and `*` (send a key share). */
export const HAS_OPENSSL_3_5 = process.versions.openssl.localeCompare('3.5', 'en', { numeric: true }) >= 0;

export const isTls13Cipher = (name: string): boolean => name.startsWith('TLS_');
export const isHybridGroup = (name: string): boolean => name.includes('MLKEM');
export const isTls13Group = (name: string): boolean => isHybridGroup(name) || name.startsWith('ffdhe');
const isLegacy = (version: TlsOptions['minVersion']): boolean => version === 'TLSv1' || version === 'TLSv1.1';

/** Like a browser, it sends a second key share if the first is post-quantum, which saves older servers a round trip. */
function groupListOf(groups: readonly string[]): string {
  const classical = groups.filter((name) => !isHybridGroup(name));
  if (!HAS_OPENSSL_3_5) return classical.join(':');
  return groups.map((name) => (name === groups[0] || name === classical[0] ? `?*${name}` : `?${name}`)).join(':');
}

export function tlsOfferOf({ minVersion, maxVersion, ciphers, groups }: TlsOptions): Offer {
  // Node's default minimum would leave no version below a lower maximum.
  const lowestVersion = minVersion ?? (isLegacy(maxVersion) ? maxVersion : undefined);
  const otherCiphers = isLegacy(lowestVersion) ? LEGACY_CIPHERS : DEFAULT_CIPHERS.replace(/^DEFAULT\b/, LEGACY_CIPHERS);
  const cipherList = [...new Set(ciphers ?? [...BROWSER_CIPHERS, ...otherCiphers.split(':')])].join(':');
  return {
    // A version for which a list has no entry would be negotiated with a key exchange or a cipher that was not chosen.
    minVersion: groups?.every(isTls13Group) ? 'TLSv1.3' : lowestVersion,
    maxVersion: ciphers !== undefined && !ciphers.some(isTls13Cipher) && !isLegacy(maxVersion) ? 'TLSv1.2' : maxVersion,
    // OpenSSL 3 allows the signatures of the old versions only at its lowest security level.
    ciphers: isLegacy(lowestVersion) ? `${cipherList}:@SECLEVEL=0` : cipherList,
    ecdhCurve: groupListOf(groups ?? TLS_GROUPS),
    ...(HAS_OPENSSL_3_5 && { sigalgs: SIGNATURE_ALGORITHMS.map((name) => `?${name}`).join(':') }),
  };
}
