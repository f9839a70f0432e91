// Loads the connection settings of a scenario: trusted and client certificates, the proxy, and the HTTP version. They
// are loaded once for all endpoints of a group.

import { createSecureContext, getCACertificates, type SecureContext, type SecureContextOptions } from 'node:tls';
import { decodeText, withLineFeeds } from '../../../base/decode-text.ts';
import type { Problem, Result } from '../../../base/errors.ts';
import type { LinkOptions } from '../../../plan/http-call-schema.ts';
import type { FileReader } from '../request-body.ts';

export interface ForwardProxy {
  readonly origin: string;
  readonly hostname: string;
  readonly port: number;
  readonly isSecure: boolean;
  /** Value of the Proxy-Authorization header, or undefined if the proxy URL has no user. */
  readonly authorization: string | undefined;
}

export interface ConnectionSettings {
  readonly isVerified: boolean;
  readonly secureContext: SecureContext;
  /** Overrides the URL's host for SNI and certificate verification. */
  readonly serverName: string | undefined;
  readonly proxy: ForwardProxy | null;
  /** `true`: offered to https:// targets through ALPN. `prior-knowledge`: used for all targets without negotiation. */
  readonly http2: boolean | 'prior-knowledge';
}

export function loadConnectionSettings(
  { insecureTls = false, tls, proxy, http2 = false }: LinkOptions & { readonly http2?: ConnectionSettings['http2'] | undefined },
  readFile: FileReader,
): ConnectionSettings {
  return {
    isVerified: !insecureTls,
    secureContext: createSecureContext(secureOptions(tls, readFile)),
    serverName: tls?.serverName,
    proxy: proxy === undefined ? null : parseProxy(proxy),
    http2,
  };
}

function secureOptions(tls: LinkOptions['tls'], readFile: FileReader): SecureContextOptions {
  if (tls === undefined) return {};
  const { ca, cert, key, pfx, passphrase } = tls;
  return {
    // Passing `ca` replaces the system's certificates, so both are combined: the targets may need either.
    ...(ca === undefined ? {} : { ca: [...getCACertificates('default'), requireCertificates(normalizePem(readFile(ca)))] }),
    ...(cert === undefined || key === undefined ? {} : { cert: normalizePem(readFile(cert)), key: normalizePem(readFile(key)) }),
    ...(pfx === undefined ? {} : { pfx: readFile(pfx) }),
    ...(passphrase === undefined ? {} : { passphrase }),
  };
}

/** Normalizes the encoding and line endings of a PEM file. Binary content is returned unchanged. */
function normalizePem(bytes: Buffer): string | Buffer {
  const decoded = decodeText(bytes);
  return decoded.ok ? withLineFeeds(decoded.value.text) : bytes;
}

/** Node silently accepts a file without certificates, after which every connection fails. */
function requireCertificates(pem: string | Buffer): string | Buffer {
  if (!pem.includes('-----BEGIN')) throw new Error('the ca file contains no certificate');
  return pem;
}

function parseProxy(url: string): ForwardProxy {
  const { protocol, origin, hostname, port, username, password } = new URL(url);
  const isSecure = protocol === 'https:';
  const login = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return {
    origin,
    hostname: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || (isSecure ? 443 : 80)),
    isSecure,
    authorization: username === '' ? undefined : `Basic ${Buffer.from(login, 'utf8').toString('base64')}`,
  };
}

/** Reports TLS files that are missing or invalid. `keyPrefix` locates the options in messages. */
export function connectionSettingsProblems({ tls }: LinkOptions, fileAccess: ScenarioFileAccess, keyPrefix = ''): Problem[] {
  if (tls === undefined) return [];
  const files = (['ca', 'cert', 'key', 'pfx'] as const).flatMap((name) => {
    const path = tls[name];
    return path === undefined ? [] : [{ key: `${keyPrefix}tls.${name}`, path }];
  });
  const missing = missingFiles(files, fileAccess);
  if (missing.length > 0 || tls.pfx !== undefined) return missing;
  try {
    createSecureContext(secureOptions(tls, (path) => readOrEmpty(fileAccess, path)));
    return [];
  } catch (error) {
    const hint = 'certificates and keys must be PEM files; an encrypted key needs its passphrase';
    return [{ code: 'QUILT_TLS_FILES', message: `cannot be used: ${(error as Error).message}`, hint, key: `${keyPrefix}tls` }];
  }
}

export interface ScenarioFileAccess {
  readonly fileExists: (path: string) => boolean;
  readonly read: (path: string) => Result<Uint8Array>;
}

function readOrEmpty(fileAccess: ScenarioFileAccess, path: string): Buffer {
  const bytes = fileAccess.read(path);
  return Buffer.from(bytes.ok ? bytes.value : []);
}

export const missingFiles = (
  files: readonly { readonly key: string; readonly path: string }[],
  fileAccess: Pick<ScenarioFileAccess, 'fileExists'>,
): Problem[] =>
  files
    .filter(({ path }) => !fileAccess.fileExists(path))
    .map(({ key, path }) => ({
      code: 'QUILT_FILE',
      message: `file ${path} does not exist`,
      hint: 'paths are relative to the scenario',
      key,
    }));
