// Selects the headers of a recording that belong in a scenario. Browsers add about thirty headers to a page's requests,
// of which a load test needs only those that an application reads. The headers of a program or a curl command are kept.

import { isJsonType } from './body.ts';
import type { RecordedHeader, RecordedRequest } from './recording.ts';

/** Hop-by-hop and framing headers, which the client generates for each request. */
const CONNECTION_HEADERS = /^(:.*|content-length|connection|proxy-connection|keep-alive|transfer-encoding|te|trailer|expect|upgrade)$/;
/** These refer to a browser's cache, which endpoints do not have. */
const CACHE_VALIDATORS = /^(if-none-match|if-modified-since)$/;
/** Headers that browsers send on any page. */
const BROWSER_HEADERS =
  /^(sec-.*|user-agent|upgrade-insecure-requests|priority|dnt|pragma|cache-control|x-client-data|save-data|device-memory|downlink|ect|rtt|viewport-width)$/;
/** A server executes a request with this key only once, and replays the response to later requests with the same key. */
export const IDEMPOTENCY_HEADER = /^(x-)?idempotency-key$/i;
const PAGE_TYPES = /^text\/html,application\/xhtml\+xml/;

/** Returns '' if the header is absent. */
export const headerValueOf = (headers: readonly RecordedHeader[], headerName: string): string =>
  headers.find(([name]) => name.toLowerCase() === headerName)?.[1] ?? '';

export const contentTypeOf = ({ headers }: Pick<RecordedRequest, 'headers'>): string => headerValueOf(headers, 'content-type');

const isFromBrowser = (headers: readonly RecordedHeader[]): boolean =>
  headerValueOf(headers, 'user-agent').startsWith('Mozilla/') || headers.some(([name]) => /^sec-fetch-/i.test(name));

/** `bodyKey` is the scenario key of the body, which implies a content type. */
export function meaningfulHeaders(
  { method, url, headers, keepsBrowserHeaders }: Pick<RecordedRequest, 'method' | 'url' | 'headers' | 'keepsBrowserHeaders'>,
  bodyKey: string | undefined,
): RecordedHeader[] {
  const isBrowserRequest = isFromBrowser(headers);
  const changesState = method !== 'GET' && method !== 'HEAD';
  return headers.flatMap(([rawName, value]): RecordedHeader[] => {
    const name = rawName.toLowerCase();
    if (CONNECTION_HEADERS.test(name) || IDEMPOTENCY_HEADER.test(name) || (name === 'host' && value === URL.parse(url)?.host)) return [];
    if (name === 'accept' && value === '*/*') return [];
    if (name === 'content-type' && isImplied(value, bodyKey)) return [];
    if (isBrowserRequest && !changesState && CACHE_VALIDATORS.test(name)) return [];
    if (!isBrowserRequest || keepsBrowserHeaders) return [[name, value]];
    if (BROWSER_HEADERS.test(name)) return [];
    // CSRF protection checks Origin or Referer on requests that change state.
    if (name === 'origin') return changesState ? [[name, value]] : [];
    if (name === 'referer') return changesState && headerValueOf(headers, 'origin') === '' ? [[name, value]] : [];
    return [[name, name === 'accept' && PAGE_TYPES.test(value) ? 'text/html' : value]];
  });
}

/** Names the omitted headers on which a server's response commonly depends. */
export function omittedHeaderNotes(requests: readonly RecordedRequest[]): string[] {
  const omitted = requests.flatMap((request) => {
    const kept = new Set(meaningfulHeaders(request, undefined).map(([name]) => name));
    return request.headers.map(([name]) => name.toLowerCase()).filter((name) => !kept.has(name));
  });
  const notable = [...new Set(omitted)].filter((name) => CACHE_VALIDATORS.test(name) || /^(user-agent|referer|origin)$/.test(name));
  return notable.length === 0 ? [] : [`not imported: the browser's ${notable.join(', ')}; if the server needs one, add it under headers`];
}

function isImplied(contentType: string, bodyKey: string | undefined): boolean {
  const bareType = contentType.toLowerCase().replace(/;\s*charset="?utf-8"?\s*$/, '');
  if (bodyKey === 'json') return isJsonType(contentType) && bareType === 'application/json';
  if (bodyKey === 'form') return bareType === 'application/x-www-form-urlencoded';
  // The multipart boundary is generated with the body, even if the user has yet to add that body.
  return bodyKey === 'multipart' || (bodyKey === undefined && bareType.startsWith('multipart/'));
}
