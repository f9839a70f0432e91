// Adds certificate authorities to Node's own list: those of the system, and private ones such as that of a proxy that
// inspects TLS.

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { tryOr } from '../../base/errors.ts';

/** The variables of the providers' own tools. Node.js reads NODE_EXTRA_CA_CERTS itself. */
const CA_VARIABLES = ['AWS_CA_BUNDLE', 'CLOUDSDK_CORE_CUSTOM_CA_CERTS_FILE', 'REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE'];
const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

export const certificatesOf = (pem: string): string[] => pem.match(CERTIFICATES) ?? [];

/** Returns the certificates in the file. Throws if it cannot be read, or has none. */
export function trustCaFile(path: string): string[] {
  const found = readFileSync(path, 'utf8').match(CERTIFICATES);
  if (found === null) throw new Error('it has no certificate');
  trust(found);
  return found;
}

/** The same certificate can have other line breaks in another file. */
const identityOf = (pem: string): string => pem.replaceAll('\n', '').replaceAll('\r', '');

function trust(certificates: readonly string[]): void {
  const trusted = getCACertificates('default');
  const known = new Set(trusted.map(identityOf));
  const added = certificates.filter((pem) => !known.has(identityOf(pem)));
  if (added.length > 0) setDefaultCACertificates([...trusted, ...added]);
}

const certificatesIn = (path: string): string[] => tryOr([], () => certificatesOf(readFileSync(path, 'utf8')));

/** Where Debian, Fedora, openSUSE and Alpine keep their store. Node's `--use-system-ca` also parses its folder, which takes 100 ms. */
const SYSTEM_FILES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/**
 * Returns the certificates of the system's store and of `SSL_CERT_FILE`, which curl and k6 trust too. The file of macOS lacks
 * what users and companies add to the Keychain. Reading that can take seconds (nodejs/node, 63313), so it can be switched off.
 */
export function readSystemCas(platform = process.platform, readKeychain = () => getCACertificates('system')): string[] {
  const files = new Set([SYSTEM_FILES.find(existsSync), process.env.SSL_CERT_FILE]);
  const usesKeychain = platform === 'darwin' && process.env.NODE_USE_SYSTEM_CA !== '0';
  return [...[...files].flatMap((path) => (path ? certificatesIn(path) : [])), ...(usesKeychain ? readKeychain() : [])];
}

let systemCertificates: string[] | undefined;

const systemCas = (): string[] => (systemCertificates ??= readSystemCas());

let defaults: { readonly ofNode: readonly string[]; readonly all: readonly string[] } | undefined;

/** Returns every certificate that is trusted without `tls.ca`, once. */
export function defaultCas(): readonly string[] {
  const ofNode = getCACertificates('default');
  if (defaults?.ofNode !== ofNode)
    defaults = { ofNode, all: [...new Map([...ofNode, ...systemCas()].map((pem) => [identityOf(pem), pem])).values()] };
  return defaults.all;
}

const parseCertificate = (pem: string): X509Certificate | null => tryOr(null, () => new X509Certificate(pem));

/** Whether one of the certificates is an issuing CA rather than a root. */
export const hasIssuedCertificate = (certificates: readonly string[]): boolean =>
  certificates.map(parseCertificate).some((certificate) => certificate?.subject !== certificate?.issuer);

let hasIssuedDefault: boolean | undefined;

/** Node's own list has only roots, so it is not parsed. */
export function hasIssuedDefaultCa(): boolean {
  if (hasIssuedDefault !== undefined) return hasIssuedDefault;
  const bundled = new Set(getCACertificates('bundled').map(identityOf));
  hasIssuedDefault = hasIssuedCertificate(defaultCas().filter((pem) => !bundled.has(identityOf(pem))));
  return hasIssuedDefault;
}

let isSystemTrusted = false;

/** Makes node:tls trust the system's certificates. It affects only the contexts that are created later. */
export function trustSystemCas(): void {
  if (isSystemTrusted) return;
  isSystemTrusted = true;
  try {
    trust(systemCas());
  } catch {
    // Node refuses the whole list for one damaged certificate.
    trust(systemCas().filter((pem) => parseCertificate(pem) !== null));
  }
}

/** Returns the certificates in the readable files that the variables name. */
export const configuredCas = (environment: (name: string) => string | undefined): string[] =>
  CA_VARIABLES.flatMap((name) => environment(name) ?? []).flatMap(certificatesIn);

/** An unusable file is only a warning, because the variable may be meant for another program. */
export function trustConfiguredCas(environment: (name: string) => string | undefined, warn: (text: string) => void): void {
  for (const [path, names] of Map.groupBy(CA_VARIABLES, (name) => environment(name))) {
    try {
      if (path !== undefined) trustCaFile(path);
    } catch (error) {
      warn(`warning: the file ${path} of ${names.join(' and ')} is ignored: ${(error as Error).message}; name the PEM file of your CA`);
    }
  }
}
