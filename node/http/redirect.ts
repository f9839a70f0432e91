// Computes the request that follows a redirect response, as a pure function.

import type { HttpAnswer, HttpRequest } from './types.ts';
import { resolveLocation } from './url.ts';

export const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** As in browsers and curl, these headers are never forwarded to another origin. */
const PRIVATE_HEADERS: ReadonlySet<string> = new Set(['authorization', 'cookie', 'proxy-authorization', 'host']);

/**
 * Returns the next request, or undefined if the response is not a redirect or has no usable Location. As in the Fetch
 * standard ("HTTP-redirect fetch"), 301 and 302 change POST to GET, and 303 changes every method except HEAD to GET.
 * Other requests are repeated unchanged.
 */
export function redirected(from: HttpRequest, answer: HttpAnswer): HttpRequest | undefined {
  const { status } = answer;
  // Headers are parsed lazily, and most responses are not redirects.
  const location = REDIRECTS.has(status) ? answer.headers.location : undefined;
  // Browsers ignore an empty Location. Resolving it would redirect to the same page forever.
  const place = location === undefined || location === '' ? undefined : resolveLocation(from, location);
  if (place === undefined) return undefined;
  const isChanged = status === 303 ? from.method !== 'GET' && from.method !== 'HEAD' : status < 303 && from.method === 'POST';
  const isElsewhere = place.origin !== from.origin;
  const headers: string[] = [];
  for (let index = 0; index < from.headers.length; index += 2) {
    const name = from.headers[index] as string;
    const isDropped = (isElsewhere && PRIVATE_HEADERS.has(name)) || (isChanged && name.startsWith('content-'));
    if (!isDropped) headers.push(name, from.headers[index + 1] as string);
  }
  return { ...place, method: isChanged ? 'GET' : from.method, headers, body: isChanged ? undefined : from.body };
}
