// Creates TLS contexts from the `tls` options: trusted certificates, the client certificate and the offer. With
// placeholders, the client certificate comes from each user's data row, which names its files or holds their PEM text.

import { createSecureContext, type SecureContext } from 'node:tls';
import { decodeText, withLineFeeds } from '../../../base/decode-text.ts';
import { compileTemplate, type TemplateValues } from '../../../plan/template.ts';
import { withNativeTwin } from '../../tls/native-context.ts';
import type { FileReader } from '../request-body.ts';
import { offerPostHandshakeAuth } from './post-handshake-auth.ts';
import { type TlsOptions, tlsOfferOf } from './tls-offer.ts';

const CERTIFICATE_KEYS = ['cert', 'key', 'pfx', 'passphrase'] as const;
export type ClientCertificate = Pick<TlsOptions, (typeof CERTIFICATE_KEYS)[number]>;

export const isPemText = (source: string | Buffer): boolean => source.includes('-----BEGIN');

export const hasUserCertificates = ({ cert, key, pfx }: TlsOptions): boolean => [cert, key, pfx].some((source) => source?.includes('${'));

/** Returns the options that are the same for all users. */
export function sharedTlsOptions(tls: TlsOptions): TlsOptions {
  const { cert: _cert, key: _key, pfx: _pfx, passphrase: _passphrase, ...shared } = tls;
  return hasUserCertificates(tls) ? shared : tls;
}

/** The returned function yields null for a user without a data row, such as that of a script's `setup`. */
export function compileUserCertificate(tls: TlsOptions): (values: TemplateValues) => ClientCertificate | null {
  const templates = CERTIFICATE_KEYS.flatMap((name) => (tls[name] === undefined ? [] : { name, template: compileTemplate(tls[name]) }));
  return (values) => {
    const entries = templates.map(({ name, template }) => [name, template.render(values)]);
    return entries.some(([, text]) => text === undefined) ? null : Object.fromEntries(entries);
  };
}

/** Throws if a file or a cipher cannot be used. */
export function secureContextOf(tls: TlsOptions, readFile: FileReader): SecureContext {
  const { ca, cert, key, pfx, passphrase } = tls;
  const pemOf = (source: string): string | Buffer => normalizePem(isPemText(source) ? Buffer.from(source) : readFile(source));
  const options = {
    ...(cert !== undefined && key !== undefined && { cert: pemOf(cert), key: pemOf(key) }),
    ...(pfx !== undefined && { pfx: readFile(pfx) }),
    passphrase,
    ...tlsOfferOf(tls),
  };
  const authorities = ca === undefined ? undefined : requireCertificates(pemOf(ca));
  return withNativeTwin(() => {
    const secureContext = createSecureContext(options);
    // The option `ca` would replace the system's certificates, and parsing those again would take too long for each user.
    if (authorities !== undefined) secureContext.context.addCACert(authorities);
    if (cert !== undefined || pfx !== undefined) offerPostHandshakeAuth(secureContext);
    return secureContext;
  });
}

/** Normalizes the encoding and line endings of a PEM file. Binary content is returned unchanged. */
function normalizePem(bytes: Buffer): string | Buffer {
  const decoded = decodeText(bytes);
  return decoded.ok ? withLineFeeds(decoded.value.text) : bytes;
}

/** Node silently accepts a file without certificates, after which every connection fails. */
function requireCertificates(pem: string | Buffer): string | Buffer {
  if (!isPemText(pem)) throw new Error('the ca file contains no certificate');
  return pem;
}
