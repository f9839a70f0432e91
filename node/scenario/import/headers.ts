// Selects the headers of a recording that belong in a scenario. Browsers add about thirty headers to a page's requests,
// of which a load test needs only those that an application reads. The headers of a program are kept, and those of
// a curl command keep their spelling too.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import { isSecretName, occursByChance } from '../../base/secrets.ts';
import { splitCookie } from './har-cookies.ts';
import { IDEMPOTENCY_HEADER, type RecordedHeader, type RecordedRequest } from './recording.ts';
import { URL_FILTER, type ValueCorrelator } from './value-correlator.ts';

/** Hop-by-hop and framing headers, which the client generates for each request. */
const CONNECTION_HEADERS = /^(:.*|content-length|connection|proxy-connection|keep-alive|transfer-encoding|te|trailer|expect|upgrade)$/;
/** These refer to a browser's cache, which endpoints do not have. */
const CACHE_VALIDATORS = /^(if-none-match|if-modified-since)$/;
/** Headers that browsers send on any page. */
const BROWSER_HEADERS =
  /^(sec-.*|user-agent|upgrade-insecure-requests|priority|dnt|pragma|cache-control|x-client-data|save-data|device-memory|downlink|ect|rtt|viewport-width)$/;
const PAGE_TYPES = /^text\/html,application\/xhtml\+xml/;

/** Returns '' if the header is absent. */
export const headerValueOf = (headers: readonly RecordedHeader[], headerName: string): string =>
  headers.find(([name]) => name.toLowerCase() === headerName)?.[1] ?? '';

export const contentTypeOf = ({ headers }: Pick<RecordedRequest, 'headers'>): string => headerValueOf(headers, 'content-type');

const isFromBrowser = (headers: readonly RecordedHeader[]): boolean =>
  headerValueOf(headers, 'user-agent').startsWith('Mozilla/') || headers.some(([name]) => /^sec-fetch-/i.test(name));

type HeaderSource = Pick<RecordedRequest, 'method' | 'url' | 'headers'> & Partial<RecordedRequest>;

/** Whether the server leads the user back to the previous page, through a field of its form or by a redirect. */
function returnsTo(referer: string, url: string, response: HeaderSource['response']): boolean {
  if (!response || referer === url) return false;
  const isInField = [referer, referer.replaceAll('&', '&amp;')].some((text) => response.text.includes(`value="${text}"`));
  return isInField || response.url === referer;
}

const IMPLIED_TYPES: Readonly<Record<string, string>> = {
  json: 'application/json',
  form: 'application/x-www-form-urlencoded',
  multipart: 'multipart/form-data',
};

/** Whether the client sends this very header without being told to. */
const isGenerated = (name: string, value: string, bodyKey = ''): boolean =>
  name === 'content-length' || (name === 'content-type' && value === IMPLIED_TYPES[bodyKey]);

/** `bodyKey` is the scenario key of the body, which implies a content type. */
export function meaningfulHeaders(
  { method, url, headers, isExact, response }: HeaderSource,
  bodyKey: string | undefined,
): RecordedHeader[] {
  if (isExact) return headers.filter(([name, value]) => !isGenerated(name.toLowerCase(), value, bodyKey));
  const isBrowserRequest = isFromBrowser(headers);
  const changesState = method !== 'GET' && method !== 'HEAD';
  return headers.flatMap(([rawName, value]): RecordedHeader[] => {
    const name = rawName.toLowerCase();
    if (CONNECTION_HEADERS.test(name) || IDEMPOTENCY_HEADER.test(name) || (name === 'host' && value === URL.parse(url)?.host)) return [];
    if (name === 'accept' && value === '*/*') return [];
    if (name === 'content-type' && isImplied(value, bodyKey)) return [];
    if (isBrowserRequest && !changesState && CACHE_VALIDATORS.test(name)) return [];
    if (!isBrowserRequest) return [[name, value]];
    if (BROWSER_HEADERS.test(name)) return [];
    if (name === 'referer' && returnsTo(value, url, response)) return [[name, value]];
    // CSRF protection checks Origin or Referer on requests that change state.
    if (name === 'origin') return changesState ? [[name, value]] : [];
    if (name === 'referer') return changesState && headerValueOf(headers, 'origin') === '' ? [[name, value]] : [];
    return [[name, name === 'accept' && PAGE_TYPES.test(value) ? 'text/html' : value]];
  });
}

/** Names the omitted headers on which a server's response commonly depends. */
export function omittedHeaderNotes(requests: readonly RecordedRequest[]): string[] {
  const omitted = requests.flatMap((request) => {
    const kept = new Set(meaningfulHeaders(request, undefined).map(([name]) => name.toLowerCase()));
    return request.headers.map(([name]) => name.toLowerCase()).filter((name) => !kept.has(name));
  });
  const notable = [...new Set(omitted)].filter((name) => CACHE_VALIDATORS.test(name) || /^(user-agent|referer|origin)$/.test(name));
  return notable.length === 0 ? [] : [`not imported: the browser's ${notable.join(', ')}; if the server needs one, add it under headers`];
}

/** Returns the value of a Cookie header with the cookies that the page has set, often to a token from a response. */
export function pageCookieText(cookies: readonly string[], values: ValueCorrelator): string {
  const pairs = cookies.map(splitCookie).map(([name, written]) => {
    const text = decodeOrKeep(written);
    const captured = values.captured(text, { in: 'header', name }, text === written ? '' : URL_FILTER);
    const isSetting = written === '' || (occursByChance(written) && !isSecretName(name));
    return `${values.literal(name)}=${captured ?? (isSetting ? values.literal(written) : values.secret(written, `cookie_${name}`))}`;
  });
  return pairs.join('; ');
}

function isImplied(contentType: string, bodyKey: string | undefined): boolean {
  const bareType = contentType.toLowerCase().replace(/;\s*charset="?utf-8"?\s*$/, '');
  if (bodyKey === 'json' || bodyKey === 'form') return bareType === IMPLIED_TYPES[bodyKey];
  // The multipart boundary is generated with the body, even if the user has yet to add that body.
  return bodyKey === 'multipart' || (bodyKey === undefined && bareType.startsWith('multipart/'));
}
