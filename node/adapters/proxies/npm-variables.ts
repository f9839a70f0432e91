// Translates the proxy and CA settings for npm, which needs a scheme in a proxy's address, knows no wildcards in NO_PROXY,
// and reads only one of the CA variables. Settings in .npmrc still take precedence.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCACertificates } from 'node:tls';
import { proxySettings } from '../../base/proxy-settings.ts';
import { configuredCas } from '../../protocols/tls/process-cas.ts';

/** May write a file to `folder`, which must last as long as npm runs. */
export function npmVariables(environment: (name: string) => string | undefined, folder: string): Record<string, string> {
  const variables: Record<string, string> = {};
  const certificates = configuredCas(environment);
  if (certificates.length > 0) {
    variables.NODE_EXTRA_CA_CERTS = join(folder, 'ca.pem');
    writeFileSync(variables.NODE_EXTRA_CA_CERTS, [...getCACertificates('extra'), ...certificates].join('\n'));
  }
  const parsed = proxySettings(environment);
  if (!parsed.ok || parsed.value === null) return variables;
  const { http, https, bypass } = parsed.value;
  const addressOf = (proxy: URL | null): string => (proxy === null || bypass.includes('*') ? '' : proxy.href);
  for (const [name, value] of Object.entries({ http_proxy: addressOf(http), https_proxy: addressOf(https), no_proxy: bypass.join() }))
    Object.assign(variables, { [name]: value, [name.toUpperCase()]: value });
  return variables;
}
