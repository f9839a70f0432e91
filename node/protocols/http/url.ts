// Splits a URL into its origin and request target. `new URL` takes one or two microseconds, a tenth of the cost of a
// request, so simple URLs are split by hand and only unusual ones go to the full parser.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import type { SplitUrl } from './types.ts';

/** Matches URLs that a browser would not normalize. */
const SIMPLE_URL = /^https?:\/\/[a-z0-9.:[\]-]+(\/[!$-&(-;=?-[\]_a-z|~]*)?$/;

/** Returns undefined if the text is not an http(s) URL. */
export function splitUrl(url: string): SplitUrl | undefined {
  if (!SIMPLE_URL.test(url) || url.includes('/.')) return splitWithUrlParser(url);
  const slash = url.indexOf('/', url.indexOf('://') + 3);
  return slash === -1 ? { origin: url, path: '/' } : { origin: url.slice(0, slash), path: url.slice(slash) };
}

function splitWithUrlParser(url: string): SplitUrl | undefined {
  const parsed = URL.parse(url);
  if (parsed === null || (parsed.protocol !== 'http:' && parsed.protocol !== 'https:')) return undefined;
  return { origin: parsed.origin, path: parsed.pathname + parsed.search };
}

const normalizeOrigin = (origin: string): string => URL.parse(origin)?.origin ?? origin;

/** An origin from `splitUrl` may still name its default port. */
export const isSameOrigin = (one: string, other: string): boolean => one === other || normalizeOrigin(one) === normalizeOrigin(other);

/** Adds Basic authentication from the userinfo of a URL (`http://ann:secret@host/`), unless an Authorization header is present. */
export function withUrlCredentials(fields: readonly string[] | undefined, url: string | undefined): readonly string[] | undefined {
  const authorization = url === undefined || fields === undefined || fields.includes('authorization') ? undefined : basicAuthOf(url);
  return fields === undefined || authorization === undefined ? fields : [...fields, 'authorization', authorization];
}

function basicAuthOf(url: string): string | undefined {
  if (!/^https?:\/\/[^/?#]*@/i.test(url)) return undefined;
  const parsed = URL.parse(url);
  if (parsed === null) return undefined;
  return `Basic ${Buffer.from(`${decodeOrKeep(parsed.username)}:${decodeOrKeep(parsed.password)}`, 'utf8').toString('base64')}`;
}

/** Resolves a Location header, or a reference in a body, against the URL of the request. */
export function resolveLocation(from: SplitUrl, location: string): SplitUrl | undefined {
  const target = URL.parse(location, from.origin + from.path);
  return target === null ? undefined : splitWithUrlParser(target.href);
}
