// Reads proxy settings from the conventional variables HTTPS_PROXY, HTTP_PROXY and NO_PROXY, whose lower-case forms take
// precedence, and decides which destinations use a proxy. Loopback and cloud metadata services never do.

import { fail, ok, type Result } from './errors.ts';
import { succeeds } from './results.ts';

/** The URLs may hold passwords, so messages name only their `host`. */
export interface ProxySettings {
  readonly http: URL | null;
  readonly https: URL | null;
  /** In the syntax of Node's `proxyEnv`: `*`, HOST, HOST:PORT, .DOMAIN, or an IPv4 range FIRST-LAST. */
  readonly bypass: readonly string[];
}

const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];
const METADATA_HOSTS = ['169.254.169.254', '169.254.170.2', '169.254.170.23', 'fd00:ec2::254', 'fd00:ec2::23', 'metadata.google.internal'];
const PROXY_PROTOCOLS = ['http:', 'https:', 'socks:', 'socks5:'];
const ADDRESS_HINT =
  'use http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, and percent-encode the characters / \\ ? # % in the user and password';
const IPV4 = /^\d+(\.\d+){3}$/;

/** Returns null if no proxy is configured. Fails with QUILT_PROXY_ADDRESS. */
export function proxySettings(environment: (name: string) => string | undefined): Result<ProxySettings | null> {
  const variableOf = (name: string): string => (environment(name) === undefined ? name.toUpperCase() : name);
  const read = (name: string): string => environment(variableOf(name))?.trim() ?? '';
  const invalidNames = ['https_proxy', 'http_proxy'].filter((name) => read(name) !== '' && parseProxy(read(name)) === null);
  if (invalidNames.length > 0) {
    // The value is not shown, because there is no telling which part of a malformed address is the password.
    const message = `the proxy address in ${invalidNames.map(variableOf).join(' and ')} is not valid`;
    return fail({ code: 'QUILT_PROXY_ADDRESS', message, hint: ADDRESS_HINT });
  }
  const [http, https] = [parseProxy(read('http_proxy')), parseProxy(read('https_proxy'))];
  if (http === null && https === null) return ok(null);
  const entries = read('no_proxy')
    .toLowerCase()
    .split(/[\s,;|"']+/)
    .filter(Boolean);
  return ok({ http, https, bypass: [...entries.flatMap(normalizeBypass), ...LOOPBACK_HOSTS, ...METADATA_HOSTS] });
}

/** An address without a scheme means HTTP, as it does for curl and the AWS CLI. */
function parseProxy(text: string): URL | null {
  const hasScheme = text.includes('://');
  const url = URL.parse(hasScheme ? text : `http://${text}`);
  if (url === null || url.hostname === '' || url.port === '0' || !PROXY_PROTOCOLS.includes(url.protocol)) return null;
  // An unencoded delimiter in a password, or a mistyped scheme, moves the real host behind the parsed one.
  const rest = `${url.pathname}${url.search}${url.hash}`;
  if (/[@:]/.test(rest) || (!hasScheme && rest !== '/')) return null;
  return succeeds(() => credentialsOf(url)) ? url : null;
}

/** Returns USER:PASSWORD, or null if the address has neither. */
export const credentialsOf = ({ username, password }: URL): string | null =>
  username === '' && password === '' ? null : decodeURIComponent(`${username}:${password}`);

export const isSocks = (proxy: URL | null): boolean => proxy?.protocol.startsWith('socks') === true;
export const withoutBrackets = (host: string): string => host.replace(/[[\]]/g, '');

const numberOf = (address: string): number =>
  IPV4.test(address) ? address.split('.').reduce((sum, octet) => sum * 256 + Number(octet), 0) : Number.NaN;
const addressOf = (value: number): string => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join('.');

/** Rewrites `10.1.*` and `10.1/16`, the forms in the system settings of Windows and macOS, as `10.1.0.0/16`. */
function expandBlock(entry: string): string {
  const [, start, prefixLength] = /^(\d+(?:\.\d+){0,2})(?:(?:\.\*)+|\/(\d+))$/.exec(entry) ?? [];
  if (start === undefined) return entry;
  const octets = start.split('.');
  return `${[...octets, 0, 0, 0].slice(0, 4).join('.')}/${prefixLength ?? 8 * octets.length}`;
}

/** A domain also matches its subdomains, and CIDR blocks are accepted, as in curl and kubectl. */
function normalizeBypass(entry: string): string[] {
  const [network = '', prefixLength] = expandBlock(entry).split('/');
  if (prefixLength && IPV4.test(network) && Number(prefixLength) <= 32) {
    const size = 2 ** (32 - Number(prefixLength));
    const first = Math.floor(numberOf(network) / size) * size;
    return [`${addressOf(first)}-${addressOf(first + size - 1)}`];
  }
  const name = withoutBrackets(entry)
    .replace(/^https?:\/\/|\b[./]$/g, '')
    .replace(/^\*?\.|^\*(?=\w)/, '');
  return /[a-z]/.test(name) ? [name, `.${name}`] : [name];
}

export function isBypassed({ bypass }: ProxySettings, host: string, port: number): boolean {
  const name = withoutBrackets(host).toLowerCase();
  return bypass.some((entry) => {
    const [first = Number.NaN, last = Number.NaN] = entry.split('-').map(numberOf);
    if (entry === '*' || (first <= numberOf(name) && numberOf(name) <= last)) return true;
    return [name, `${name}:${port}`].some((form) => (entry.startsWith('.') ? form.endsWith(entry) : form === entry));
  });
}

/** Returns the proxy that tunnels TLS and raw TCP to this destination, or null for a direct connection. */
export const tunnelProxyFor = (settings: ProxySettings, host: string, port: number): URL | null =>
  isSocks(settings.https) || isBypassed(settings, host, port) ? null : settings.https;

/** Returns the remedy if the text of a network error says that a certificate is not trusted. Libraries drop the error's code. */
export const untrustedCertificateHint = (message: string): string | undefined =>
  /self.signed certificate|unable to (get|verify) .*certificate/i.test(message)
    ? 'if a proxy inspects TLS or the server has a private CA, set NODE_EXTRA_CA_CERTS to the PEM file of that CA'
    : undefined;
