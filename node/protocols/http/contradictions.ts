// Finds HTTP options that contradict each other. A contradiction is an error if no server could accept the request, and a
// warning if the client resolves it by ignoring one of the options.

import { formatDuration } from '../../base/duration.ts';
import type { Problem } from '../../base/errors.ts';
import type { HttpCallOptions, LinkOptions } from '../../plan/http-call-schema.ts';
import { isStatusIn } from '../../plan/option-schemas.ts';

type Headers = Readonly<Record<string, string>>;

interface GroupOptions extends LinkOptions {
  readonly headers: Headers;
  readonly timeout: number;
  readonly keepAlive: boolean;
  readonly http2?: boolean | 'prior-knowledge' | undefined;
}

/** A request with its key in the options and its absolute URL. */
interface ListedRequest {
  readonly request: Omit<HttpCallOptions, 'url'> & { readonly overdueAfter?: number | undefined };
  readonly key: string;
  readonly url: string;
}

const contradiction = (key: string, message: string, hint: string): Problem => ({ code: 'QUILT_HTTP_CONTRADICTION', key, message, hint });

const headerOf = (headers: Headers, name: string): string | undefined =>
  Object.entries(headers).findLast(([given]) => given.toLowerCase() === name)?.[1];

const hasTwoFramings = (headers: Headers): boolean =>
  /chunked/i.test(headerOf(headers, 'transfer-encoding') ?? '') && headerOf(headers, 'content-length') !== undefined;

function framingProblems(group: GroupOptions, requests: readonly ListedRequest[]): Problem[] {
  const keys = hasTwoFramings(group.headers)
    ? ['headers']
    : requests.filter(({ request }) => hasTwoFramings({ ...group.headers, ...request.headers })).map(({ key }) => `${key}.headers`);
  const message = 'Transfer-Encoding: chunked and Content-Length exclude each other';
  return keys.map((key) => contradiction(key, message, 'remove Content-Length to send chunks, or both to send a fixed length'));
}

/** HTTP/2 sends neither framing header, so such a request can still succeed there. */
export const contradictionErrors = (group: GroupOptions, requests: readonly ListedRequest[]): Problem[] =>
  group.http2 ? [] : framingProblems(group, requests);

export function contradictionWarnings(group: GroupOptions, requests: readonly ListedRequest[], urls: readonly string[]): Problem[] {
  const problems = group.http2 ? framingProblems(group, requests) : [];
  if (group.http2 === true && urls.length > 0 && urls.every((url) => url.startsWith('http:')))
    problems.push(contradiction('http2', 'has no effect on http:// URLs, which use HTTP/1.1', 'use https://, or http2: prior-knowledge'));
  if (group.insecureTls && group.tls?.ca !== undefined)
    problems.push(contradiction('tls.ca', 'has no effect, because insecureTls accepts any certificate', 'remove one of them'));
  if (!group.keepAlive && /keep-alive/i.test(headerOf(group.headers, 'connection') ?? ''))
    problems.push(contradiction('headers', 'Connection: keep-alive has no effect with keepAlive: false', 'remove one of them'));
  return [...problems, ...requests.flatMap((listed) => requestWarnings(group, listed))];
}

function requestWarnings(group: GroupOptions, { request, key, url }: ListedRequest): Problem[] {
  const { text, auth, multipart, expect, checks = [], overdueAfter = 0, timeout = group.timeout } = request;
  const headers = { ...group.headers, ...request.headers };
  const problems: Problem[] = [];
  const warn = (option: string, message: string, hint: string): void =>
    void problems.push(contradiction(`${key}.${option}`, message, hint));

  const length = headerOf(headers, 'content-length') ?? '';
  if (/^\d+$/.test(length) && text !== undefined && !text.includes('${') && Number(length) !== Buffer.byteLength(text))
    warn('text', `has ${Buffer.byteLength(text)} bytes, but Content-Length is ${length}`, 'remove the header; the actual length is sent');
  const isHttp2 = group.http2 === 'prior-knowledge' || (group.http2 === true && url.startsWith('https:'));
  if (isHttp2 && headerOf(request.headers, 'transfer-encoding') !== undefined)
    warn('headers', 'Transfer-Encoding is not sent over HTTP/2', 'remove the header or http2');
  if (auth !== undefined && auth.digest === undefined && headerOf(headers, 'authorization') !== undefined)
    warn('auth', 'has no effect, because an Authorization header replaces it', 'remove one of them');
  if (multipart !== undefined && !/^multipart\//i.test(headerOf(headers, 'content-type') ?? 'multipart/'))
    warn('multipart', 'a Content-Type header replaces the one that names the boundary of the parts', 'remove the header');
  if (overdueAfter > timeout)
    warn('overdueAfter', `is longer than the timeout of ${formatDuration(timeout)}, at which the request fails`, 'raise timeout');
  for (const [index, { status }] of checks.entries()) {
    if (status === undefined || expect === undefined) continue;
    const overlaps = status.some(([from]) => isStatusIn(from, expect)) || expect.some(([from]) => isStatusIn(from, status));
    if (!overlaps) warn(`checks[${index}]`, 'accepts no status that expect allows', 'remove expect, or add the status to it');
  }
  return problems;
}
