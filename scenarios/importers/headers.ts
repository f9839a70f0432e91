// Selects the headers of a recording that belong in a scenario. Browsers add about thirty headers to a page's requests,
// of which a load test needs only those that an application reads. Headers written by a person or a program are kept.

import { isJsonType } from './body.ts';
import type { Field, SentRequest } from './recording.ts';

/** Hop-by-hop and framing headers, which the client generates for each request. */
const OF_THE_CONNECTION = /^(:.*|content-length|connection|proxy-connection|keep-alive|transfer-encoding|te|trailer|expect|upgrade)$/;
/** Headers that browsers send on any page. The cache headers refer to a cache that endpoints do not have. */
const OF_BROWSERS =
  /^(sec-.*|user-agent|upgrade-insecure-requests|priority|dnt|pragma|cache-control|if-none-match|if-modified-since|x-client-data|save-data|device-memory|downlink|ect|rtt|viewport-width)$/;
/** A server executes a request with this key only once, and replays the response to later requests with the same key. */
export const OF_ONE_REQUEST = /^(x-)?idempotency-key$/i;
const PAGE_TYPES = /^text\/html,application\/xhtml\+xml/;

/** Returns '' if the header is absent. */
export const fieldOf = (headers: readonly Field[], wanted: string): string =>
  headers.find(([name]) => name.toLowerCase() === wanted)?.[1] ?? '';

export const contentTypeOf = ({ headers }: Pick<SentRequest, 'headers'>): string => fieldOf(headers, 'content-type');

const isBrowsers = (headers: readonly Field[]): boolean =>
  fieldOf(headers, 'user-agent').startsWith('Mozilla/') || headers.some(([name]) => /^sec-fetch-/i.test(name));

/** `bodyKey` is the scenario key of the body, which implies a content type. */
export function meaningfulHeaders(
  { method, url, headers }: Pick<SentRequest, 'method' | 'url' | 'headers'>,
  bodyKey: string | undefined,
): Field[] {
  const isOfBrowser = isBrowsers(headers);
  const changes = method !== 'GET' && method !== 'HEAD';
  return headers.flatMap(([written, value]): Field[] => {
    const name = written.toLowerCase();
    if (OF_THE_CONNECTION.test(name) || OF_ONE_REQUEST.test(name) || (name === 'host' && value === URL.parse(url)?.host)) return [];
    if (name === 'accept' && value === '*/*') return [];
    if (name === 'content-type' && isImplied(value, bodyKey)) return [];
    if (!isOfBrowser) return [[name, value]];
    if (OF_BROWSERS.test(name)) return [];
    // CSRF protection checks Origin or Referer on requests that change state.
    if (name === 'origin') return changes ? [[name, value]] : [];
    if (name === 'referer') return changes && fieldOf(headers, 'origin') === '' ? [[name, value]] : [];
    return [[name, name === 'accept' && PAGE_TYPES.test(value) ? 'text/html' : value]];
  });
}

function isImplied(contentType: string, bodyKey: string | undefined): boolean {
  const plain = contentType.toLowerCase().replace(/;\s*charset="?utf-8"?\s*$/, '');
  if (bodyKey === 'json') return isJsonType(contentType) && plain === 'application/json';
  if (bodyKey === 'form') return plain === 'application/x-www-form-urlencoded';
  // The multipart boundary is generated with the body, even if the user has yet to add that body.
  return bodyKey === 'multipart' || (bodyKey === undefined && plain.startsWith('multipart/'));
}
