// Adds private certificate authorities to those that this process trusts, such as that of a proxy that inspects TLS.

import { readFileSync } from 'node:fs';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';

/** The variables of the providers' own tools. Node.js reads NODE_EXTRA_CA_CERTS itself. */
const CA_VARIABLES = ['AWS_CA_BUNDLE', 'CLOUDSDK_CORE_CUSTOM_CA_CERTS_FILE', 'REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE'];
const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Returns the certificates in the file. Throws if it cannot be read, or has none. */
export function trustCaFile(path: string): string[] {
  const found = readFileSync(path, 'utf8').match(CERTIFICATES);
  if (found === null) throw new Error('it has no certificate');
  const trusted = new Set(getCACertificates('default').map((pem) => pem.trim()));
  if (found.some((pem) => !trusted.has(pem))) setDefaultCACertificates([...new Set([...trusted, ...found])]);
  return found;
}

/** Returns the certificates in the readable files that the variables name. */
export const configuredCas = (environment: (name: string) => string | undefined): string[] =>
  CA_VARIABLES.flatMap((name) => environment(name) ?? []).flatMap((path) => {
    try {
      return readFileSync(path, 'utf8').match(CERTIFICATES) ?? [];
    } catch {
      return [];
    }
  });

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
