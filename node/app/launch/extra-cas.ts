// Collects the certificate authorities that this machine trusts, so that the instances of a launch accept the same servers as a
// local run. They travel in the program bundle, because a system's store does not fit into user data.

import { getCACertificates } from 'node:tls';
import { trustSystemCas } from '../../protocols/tls/process-cas.ts';

const withoutSpaces = (pem: string): string => pem.replace(/\s/g, '');

/** Returns the PEM text of those that Node lacks. It is sorted, so that a host recognizes a bundle that it has kept. */
export function extraCas(): string {
  trustSystemCas();
  const builtIn = new Set(getCACertificates('bundled').map(withoutSpaces));
  const extra = getCACertificates('default').filter((pem) => !builtIn.has(withoutSpaces(pem)));
  return extra
    .map((pem) => `${pem.trim()}\n`)
    .sort()
    .join('');
}
