// The cookie jar of one endpoint (RFC 6265): cookies are scoped by domain and path, not by port, and kept until they
// expire. Expiry is computed relative to the response's Date header, so a wrong generator clock has no effect. Public
// suffix and cross-site rules are omitted, because every host is a target of the test. Cookies that browsers reject are
// also rejected here, so that a login that fails for users fails in the test.

import type { SplitUrl } from './types.ts';

/** The response headers that are needed to store cookies. */
export interface CookieFields {
  readonly 'set-cookie'?: readonly string[] | string | undefined;
  readonly date?: string | undefined;
}

interface Cookie {
  readonly name: string;
  readonly value: string;
  readonly domain: string;
  /** Without a Domain attribute, the cookie is sent only to the host that set it. */
  readonly isHostOnly: boolean;
  readonly path: string;
  readonly isSecure: boolean;
  readonly expiresMs: number;
}

/** The per-site limit of browsers. Without it, a target could grow the generator's memory with every response. */
const COOKIES_MAX = 180;
/** If the response has no Date header, an expiry before this date still deletes the cookie. */
const LONG_PAST_MS = Date.UTC(2000, 0);

export class CookieJar {
  #cookies: Cookie[] = [];

  store(from: SplitUrl, fields: CookieFields, nowMs: number): void {
    const lines = fields['set-cookie'];
    if (lines === undefined) return;
    for (const line of typeof lines === 'string' ? [lines] : lines) {
      const cookie = parseCookie(line, from, fields.date, nowMs);
      if (cookie === undefined) continue;
      const at = this.#cookies.findIndex((other) => isSameCookie(other, cookie));
      if (cookie.expiresMs <= nowMs) {
        if (at >= 0) this.#cookies = this.#cookies.toSpliced(at, 1);
      } else if (at >= 0) this.#cookies[at] = cookie;
      else this.#add(cookie, nowMs);
    }
  }

  /** Expired cookies make room for a new one (RFC 6265, 5.3). */
  #add(cookie: Cookie, nowMs: number): void {
    if (this.#cookies.length === COOKIES_MAX) this.#cookies = this.#cookies.filter(({ expiresMs }) => expiresMs > nowMs);
    if (this.#cookies.length < COOKIES_MAX) this.#cookies.push(cookie);
  }

  /** Value of the Cookie header, or undefined when there is none to send. */
  headerFor(to: SplitUrl, nowMs: number): string | undefined {
    if (this.#cookies.length === 0) return undefined;
    const matching = this.#sentTo(to, nowMs);
    if (matching.length === 0) return undefined;
    return matching.map(({ name, value }) => (name === '' ? value : `${name}=${value}`)).join('; ');
  }

  /** The value of the first cookie of this name that `to` would receive, or else of the newest one with the shortest path. */
  get(name: string, to: SplitUrl | undefined, nowMs: number): string | undefined {
    const isWanted = (cookie: Cookie): boolean => cookie.name === name && cookie.expiresMs > nowMs;
    const sent = to && this.#sentTo(to, nowMs).find(isWanted);
    if (sent !== undefined) return sent.value;
    const widestLast = this.#cookies.filter(isWanted).sort((one, other) => other.path.length - one.path.length);
    return widestLast.at(-1)?.value;
  }

  #sentTo({ origin, path }: SplitUrl, nowMs: number): Cookie[] {
    const host = hostOf(origin);
    const isSecureContext = isTrustworthy(origin, host);
    const matching = this.#cookies.filter(
      (cookie) =>
        cookie.expiresMs > nowMs &&
        (cookie.isHostOnly ? host === cookie.domain : domainMatches(host, cookie.domain)) &&
        pathMatches(path, cookie.path) &&
        (isSecureContext || !cookie.isSecure),
    );
    // Longer paths first, otherwise in creation order.
    if (matching.length > 1) matching.sort((one, other) => other.path.length - one.path.length);
    return matching;
  }

  clear(): void {
    this.#cookies = [];
  }
}

export const createCookieJar = (): CookieJar => new CookieJar();

const isSameCookie = (one: Cookie, other: Cookie): boolean =>
  one.name === other.name && one.domain === other.domain && one.path === other.path && one.isHostOnly === other.isHostOnly;

/** RFC 6265, 5.2 and 5.3. Returns undefined if the cookie is invalid or this host may not set it. */
function parseCookie(line: string, from: SplitUrl, date: string | undefined, nowMs: number): Cookie | undefined {
  const [pair = '', ...attributeTexts] = line.split(';');
  const equals = pair.indexOf('=');
  const name = equals < 0 ? '' : pair.slice(0, equals).trim();
  const value = pair.slice(equals + 1).trim();
  if (name === '' && value === '') return undefined;
  const attributes = new Map<string, string>();
  for (const attribute of attributeTexts) {
    const at = attribute.indexOf('=');
    const key = (at < 0 ? attribute : attribute.slice(0, at)).trim().toLowerCase();
    attributes.set(key, at < 0 ? '' : attribute.slice(at + 1).trim());
  }
  const host = hostOf(from.origin);
  const domain = (attributes.get('domain') ?? '').replace(/^\./, '').toLowerCase();
  if (domain !== '' && !domainMatches(host, domain)) return undefined;
  const path = attributes.get('path') ?? '';
  const isSecure = attributes.has('secure');
  const isHostOnly = domain === '' || isIpAddress(host);
  if (isSecure ? !isTrustworthy(from.origin, host) : mustBeSecure(name, attributes)) return undefined;
  if (/^__host-/i.test(name) && !(isHostOnly && path === '/')) return undefined;
  return {
    name,
    value,
    domain: domain === '' ? host : domain,
    isHostOnly,
    path: path.startsWith('/') ? path : defaultPath(from.path),
    isSecure,
    expiresMs: nowMs + lifetimeMs(attributes, date),
  };
}

/** RFC 6265bis, 4.1.3 and 5.7. */
const mustBeSecure = (name: string, attributes: ReadonlyMap<string, string>): boolean =>
  /^__(secure|host)-/i.test(name) || attributes.get('samesite')?.toLowerCase() === 'none';

/** Max-Age takes precedence over Expires. Unparsable values are ignored. */
function lifetimeMs(attributes: ReadonlyMap<string, string>, date: string | undefined): number {
  const maxAge = attributes.get('max-age');
  if (maxAge !== undefined && /^-?\d+$/.test(maxAge)) return Number(maxAge) * 1000;
  const expires = attributes.get('expires');
  const endMs = expires === undefined ? Number.NaN : Date.parse(expires);
  if (Number.isNaN(endMs)) return Number.POSITIVE_INFINITY;
  const serverDateMs = date === undefined ? Number.NaN : Date.parse(date);
  if (!Number.isNaN(serverDateMs)) return endMs - serverDateMs;
  return endMs < LONG_PAST_MS ? 0 : Number.POSITIVE_INFINITY;
}

/** RFC 6265, 5.1.4: the default path of a cookie. */
function defaultPath(path: string): string {
  const end = path.search(/[?#]/);
  const slash = (end < 0 ? path : path.slice(0, end)).lastIndexOf('/');
  return slash <= 0 ? '/' : path.slice(0, slash);
}

const hostOf = (origin: string): string =>
  origin
    .slice(origin.indexOf('://') + 3)
    .replace(/:\d+$/, '')
    .toLowerCase();

const isIpAddress = (host: string): boolean => host.startsWith('[') || /^[\d.]+$/.test(host);

/** RFC 6265, 5.1.3. A domain without a dot matches only itself, because it would otherwise cover a whole top-level domain. */
const domainMatches = (host: string, domain: string): boolean =>
  host === domain || (domain.includes('.') && host.endsWith(`.${domain}`) && !isIpAddress(host));

function pathMatches(path: string, cookiePath: string): boolean {
  if (!path.startsWith(cookiePath)) return false;
  return cookiePath.endsWith('/') || path.length === cookiePath.length || '/?'.includes(path[cookiePath.length] as string);
}

/** Browsers treat loopback as a secure context, to support local development. */
const isTrustworthy = (origin: string, host: string): boolean =>
  origin.startsWith('https:') || host === 'localhost' || host.endsWith('.localhost') || host === '[::1]' || /^127(\.\d+){3}$/.test(host);

/**
 * Adds the jar's cookies for a URL to a list of alternating lowercase header names and values. Returns the same list if
 * there are none. Cookies already in the list take precedence, and all are sent in one header (RFC 6265, 5.4).
 */
export function withCookies(fields: readonly string[], to: SplitUrl, jar: CookieJar, nowMs: number): readonly string[] {
  const jarCookies = jar.headerFor(to, nowMs);
  if (jarCookies === undefined) return fields;
  let at = 0;
  while (at < fields.length && fields[at] !== 'cookie') at += 2;
  const explicit = fields[at + 1];
  return [
    ...fields.slice(0, at),
    'cookie',
    explicit === undefined ? jarCookies : mergeCookies(explicit, jarCookies),
    ...fields.slice(at + 2),
  ];
}

function mergeCookies(explicit: string, jarCookies: string): string {
  const nameOf = (cookie: string): string => cookie.slice(0, cookie.indexOf('=')).trim();
  const explicitNames = new Set(explicit.split(';').map(nameOf));
  return [explicit, ...jarCookies.split('; ').filter((cookie) => !explicitNames.has(nameOf(cookie)))].join('; ');
}
