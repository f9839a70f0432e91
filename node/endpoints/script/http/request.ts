// Converts the arguments of `user.fetch` into a request of the HTTP client. An invalid argument throws, as an error of the script.

import { type StatusRange, statusesSchema } from '../../../plan/option-schemas.ts';
import { type HeaderSpellings, spellingsOf } from '../../../protocols/http/header-spellings.ts';
import type { HttpRequest, RequestBody } from '../../../protocols/http/types.ts';
import { splitUrl, withUrlCredentials } from '../../../protocols/http/url.ts';
import { cached } from '../metrics.ts';
import type { RequestOptions, Statuses } from '../public.ts';

export interface EncodedBody {
  readonly body: RequestBody;
  readonly type: string | undefined;
}

/** A mistyped option, or one of another client, must not be ignored silently. */
const OPTION_NAMES = new Set([
  'method',
  'headers',
  'query',
  'body',
  'json',
  'name',
  'tags',
  'timeout',
  'expect',
  'redirects',
  'overdueAfter',
]);
const STREAM_OPTION_NAMES = new Set([...OPTION_NAMES, 'format', 'feed']);

export function checkOptionNames(options: RequestOptions, isStream: boolean): void {
  const known = isStream ? STREAM_OPTION_NAMES : OPTION_NAMES;
  for (const name in options) if (!known.has(name)) throw new TypeError(`unknown option ${name}; the options are ${[...known].join(', ')}`);
}

/** Only a Blob and a FormData are read asynchronously. */
export function encodeBody({ body, json }: RequestOptions): EncodedBody | Promise<EncodedBody> | undefined {
  if (json !== undefined && body !== undefined) throw new TypeError('a request can have only one of body and json');
  if (json !== undefined) return { body: JSON.stringify(json), type: 'application/json' };
  if (body === undefined || body === null) return undefined;
  if (typeof body === 'string') return { body, type: undefined };
  if (ArrayBuffer.isView(body)) return { body: Buffer.from(body.buffer, body.byteOffset, body.byteLength), type: undefined };
  if (body instanceof ArrayBuffer) return { body: Buffer.from(body), type: undefined };
  if (body instanceof URLSearchParams) return { body: body.toString(), type: 'application/x-www-form-urlencoded' };
  if (!(body instanceof Blob || body instanceof FormData))
    throw new TypeError('body must be text, bytes, URLSearchParams, FormData or a Blob; send an object with the option json');
  const encoded = new Response(body);
  return encoded.arrayBuffer().then((bytes) => ({ body: Buffer.from(bytes), type: encoded.headers.get('content-type') ?? undefined }));
}

function withQuery(path: string, query: NonNullable<RequestOptions['query']>): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) if (value !== undefined) parameters.append(name, String(value));
  return parameters.size === 0 ? path : `${path}${path.includes('?') ? '&' : '?'}${parameters}`;
}

/** Sets a field in a list of alternating names and values. Undefined removes it. */
export function setField(fields: string[], name: string, value: string | undefined): void {
  let at = 0;
  while (at < fields.length && fields[at] !== name) at += 2;
  if (value === undefined) fields.splice(at, 2);
  else {
    fields[at] = name;
    fields[at + 1] = String(value);
  }
}

function fieldsOf(defaults: readonly string[], headers: RequestOptions['headers'], type: string | undefined): readonly string[] {
  if (headers === undefined && type === undefined) return defaults;
  const fields = [...defaults];
  if (type !== undefined && !fields.includes('content-type')) fields.push('content-type', type);
  // A Headers object or a Map has no properties to enumerate.
  const entries =
    headers !== undefined && Symbol.iterator in headers ? (headers as Iterable<[string, string]>) : Object.entries(headers ?? {});
  for (const [name, value] of entries) setField(fields, name.toLowerCase(), value);
  return fields;
}

/** `url` is absolute, and `defaults` are the group's header fields. */
export function requestOf(
  url: string,
  options: RequestOptions,
  encoded: EncodedBody | undefined,
  defaults: readonly string[],
  spellings: HeaderSpellings | undefined,
): HttpRequest {
  const split = splitUrl(url);
  if (split === undefined)
    throw new TypeError(`not an http(s) URL: ${url}${url.startsWith('/') ? '; set the option baseUrl, or pass --target' : ''}`);
  const fields = fieldsOf(defaults, options.headers, encoded?.type);
  return {
    origin: split.origin,
    path: options.query === undefined ? split.path : withQuery(split.path, options.query),
    method: options.method?.toUpperCase() ?? (encoded === undefined ? 'GET' : 'POST'),
    headers: (url.includes('@') && withUrlCredentials(fields, url)) || fields,
    spellings: options.headers ? spellingsOf(Object.keys(options.headers), spellings) : spellings,
    body: encoded?.body,
  };
}

const parsedStatuses = new Map<string, readonly StatusRange[]>();

export const statusesOf = (statuses: Statuses): readonly StatusRange[] =>
  cached(parsedStatuses, String(statuses), () => {
    const parsed = statusesSchema.safeParse(statuses);
    if (!parsed.success) throw new TypeError(`expect must be statuses such as 404, '2xx' or [200, '300-399'], not ${String(statuses)}`);
    return parsed.data;
  });
