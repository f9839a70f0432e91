// Creates TLS contexts from the `tls` options: trusted certificates, the client certificate and the offer. With
// placeholders, the client certificate comes from each user's data row, which names its files or holds their PEM text.

import { constants } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { decodeText, withLineFeeds } from '../../base/decode-text.ts';
import type { FileReader } from '../../base/file-reader.ts';
import { compileTemplate, type TemplateValues } from '../../plan/template.ts';
import { postHandshakeAuthFastPath, tlsFastPath } from './fast-path.ts';
import type { ContextOptions } from './native-context.ts';
import { certificatesOf, defaultCas, hasIssuedCertificate, hasIssuedDefaultCa, trustSystemCas } from './process-cas.ts';
import type { NativeContext } from './tls-client.ts';
import { type TlsOptions, tlsOfferOf } from './tls-offer.ts';

/** Returns the context for node:tls. That for a legacy server accepts one without RFC 5746, and never renegotiates. */
export type PortableContext = (isLegacyServer: boolean) => SecureContext;

/** The certificates and the offer of a client: for the fast path, or for node:tls where that is unavailable. */
export type TlsContext = { readonly native: NativeContext } | { readonly portable: PortableContext };

const LEGACY_SERVER_OPTIONS = constants.SSL_OP_LEGACY_SERVER_CONNECT | constants.SSL_OP_NO_RENEGOTIATION;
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

function contextOptionsOf(tls: TlsOptions, readFile: FileReader): ContextOptions {
  const { ca, cert, key, pfx, passphrase } = tls;
  const pemOf = (source: string): string | Buffer => normalizePem(isPemText(source) ? Buffer.from(source) : readFile(source));
  const authorities = ca === undefined ? undefined : requireCertificates(pemOf(ca));
  return {
    authorities,
    ...(cert !== undefined && key !== undefined && { cert: pemOf(cert), key: pemOf(key) }),
    ...(pfx !== undefined && { pfx: readFile(pfx) }),
    passphrase,
    // As in curl and k6, an issuing CA is an anchor without its root. Without this option, a missing issuer has a clearer error.
    allowPartialTrustChain: authorities !== undefined && hasIssuedCertificate(certificatesOf(authorities.toString())),
    ...tlsOfferOf(tls),
  };
}

/** Throws if a file or a cipher cannot be used. The empty list saves loading the root certificates. */
export const checkTlsOptions = (tls: TlsOptions, readFile: FileReader): void =>
  void createContext({ ...contextOptionsOf(tls, readFile), ca: [] });

/** Throws like `checkTlsOptions`. The first call takes tens of milliseconds, so it must not delay a request. */
export function secureContextOf(tls: TlsOptions, readFile: FileReader): TlsContext {
  const given = contextOptionsOf(tls, readFile);
  const options = { ...given, allowPartialTrustChain: given.allowPartialTrustChain || hasIssuedDefaultCa() };
  try {
    const native = tlsFastPath.get()?.create(options, defaultCas());
    if (native !== undefined && (options.cert ?? options.pfx) !== undefined) postHandshakeAuthFastPath.get()?.(native);
    if (native !== undefined) return { native };
  } catch {
    // Node has the better message for a bad file. If it accepts the file, the run records the fallback.
  }
  trustSystemCas();
  const strict = createPortable(options, 0);
  let legacy: SecureContext | undefined;
  const legacyContext = (): SecureContext => (legacy ??= createPortable(options, LEGACY_SERVER_OPTIONS));
  return { portable: (isLegacyServer) => (isLegacyServer ? legacyContext() : strict) };
}

function createPortable(options: ContextOptions, secureOptions: number): SecureContext {
  const portable = createContext({ ...options, secureOptions });
  // The option `ca` would replace the system's certificates, and parsing those again would take too long for each user.
  if (options.authorities !== undefined) portable.context.addCACert(options.authorities);
  return portable;
}

let defaultContext: TlsContext | undefined;

/** For connections without `tls` options. */
export const defaultSecureContext = (): TlsContext => (defaultContext ??= secureContextOf({}, () => Buffer.alloc(0)));

function createContext(options: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(options);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_CRYPTO_UNSUPPORTED_OPERATION' || options.pfx === undefined) throw error;
    throw new Error(
      'the pfx file has an obsolete encryption such as RC2: convert it with ' +
        '`openssl pkcs12 -legacy -noenc -in FILE -out client.pem`, and name the result in `cert` and `key`',
    );
  }
}

/** Normalizes the encoding and line endings of a PEM file. Binary content is returned unchanged. */
function normalizePem(bytes: Buffer): string | Buffer {
  const decoded = decodeText(bytes);
  return decoded.ok ? withLineFeeds(decoded.value) : bytes;
}

/** Node silently accepts a file without certificates, after which every connection fails. */
function requireCertificates(pem: string | Buffer): string | Buffer {
  if (!isPemText(pem)) throw new Error('the ca file contains no certificate');
  return pem;
}
