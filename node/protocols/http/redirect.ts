// Computes the request that follows a redirect response, as a pure function.

import type { HttpRequest, HttpResponse } from './types.ts';
import { isSameOrigin, resolveLocation } from './url.ts';

export const REDIRECT_STATUSES: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** As in browsers and curl, these headers are never forwarded to another origin. */
const SENSITIVE_HEADERS: ReadonlySet<string> = new Set(['authorization', 'cookie', 'proxy-authorization', 'host']);

/**
 * Returns the next request, or undefined if the response is not a redirect or has no usable Location. As in the Fetch
 * standard ("HTTP-redirect fetch"), 301 and 302 change POST to GET, and 303 changes every method except HEAD to GET.
 * Other requests are repeated unchanged.
 */
export function redirectedRequest(request: HttpRequest, response: HttpResponse): HttpRequest | undefined {
  const { status } = response;
  // Headers are parsed lazily, and most responses are not redirects.
  const location = REDIRECT_STATUSES.has(status) ? response.headers.location : undefined;
  // Browsers ignore an empty Location. Resolving it would redirect to the same page forever.
  const url = location === undefined || location === '' ? undefined : resolveLocation(request, location);
  if (url === undefined) return undefined;
  const becomesGet = status === 303 ? request.method !== 'GET' && request.method !== 'HEAD' : status < 303 && request.method === 'POST';
  const isCrossOrigin = !isSameOrigin(url.origin, request.origin);
  const headers: string[] = [];
  for (let index = 0; index < request.headers.length; index += 2) {
    const name = request.headers[index] as string;
    const isDropped = (isCrossOrigin && SENSITIVE_HEADERS.has(name)) || (becomesGet && name.startsWith('content-'));
    if (!isDropped) headers.push(name, request.headers[index + 1] as string);
  }
  const { method, spellings, body, encodedBody } = request;
  return becomesGet
    ? { ...url, method: 'GET', headers, spellings, body: undefined }
    : { ...url, method, headers, spellings, body, encodedBody };
}
