// Converts the arguments of one curl command to the request that curl sends. URL runs and the import both use it. No
// problem quotes a header, because a malformed one may hold a credential anywhere.

import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { decodeOrKeep } from '../../base/percent-decode.ts';
import { methodSchema } from '../../plan/http-call-schema.ts';
import { headerNameSchema } from '../../plan/option-schemas.ts';
import {
  type CurlBody,
  type CurlSource,
  contentOf,
  dataBody,
  dropsLineBreaks,
  formPart,
  isDataArgument,
  urlEncodedField,
} from './curl-body.ts';
import { type CurlArgument, type CurlOptionName, curlProblem, unsupportedOption, withScheme } from './curl-options.ts';
import { IDEMPOTENCY_HEADER, type RecordedHeader, type RecordedRequest } from './recording.ts';

/** The keys of `tls` that name a file. */
export const TLS_FILE_KEYS = ['ca', 'cert', 'key', 'pfx'] as const;

export interface CurlCommand {
  readonly urls: readonly string[];
  /** Set if curl would expand a pattern, such as {a,b} or [1-9], in one of the URLs. */
  readonly hasUrlPattern: boolean;
  /** Undefined if nothing asks for a method other than GET. */
  readonly method: string | undefined;
  /** The names are spelled as given, and each occurs once. */
  readonly headers: readonly RecordedHeader[];
  readonly body: CurlBody | null;
  readonly login: RecordedRequest['login'];
  /** Behavior keys that configure connections, besides `tls`. */
  readonly options: Readonly<Record<string, unknown>>;
  /** The keys of `tls`, with paths as the user wrote them. */
  readonly tls: Readonly<Record<string, string>>;
  readonly limits: { readonly timeoutMs?: number; readonly retries?: number; readonly redirects?: number };
  readonly followsRedirects: boolean;
  readonly notes: readonly string[];
}

/** The client adds these headers itself, and a scenario cannot remove them. */
const AUTOMATIC_HEADERS = ['host', 'user-agent', 'connection', 'content-length', 'content-type'];
const FORM_TYPE = 'application/x-www-form-urlencoded';
/** The limit of `retries` and `redirects` in a scenario. */
const REPETITIONS_MAX = 20;

/** These change how curl connects, but neither the request nor the host that it goes to. */
const UNAPPLIED_OPTIONS = [
  'limit-rate',
  'capath',
  'crlfile',
  'pinnedpubkey',
  'ciphers',
  'tls13-ciphers',
  'curves',
  'interface',
  'local-port',
  'ipv4',
  'ipv6',
] as const;

/** Looks up the arguments of a command, and collects what is wrong with them. */
class CurlReader {
  readonly problems: Problem[] = [];
  readonly notes: string[] = [];
  readonly all: readonly CurlArgument[];
  readonly source: CurlSource;
  readonly #lastByName: ReadonlyMap<CurlOptionName, CurlArgument>;

  constructor(curlArguments: readonly CurlArgument[], source: CurlSource) {
    this.all = curlArguments;
    this.source = source;
    this.#lastByName = new Map(curlArguments.map((argument) => [argument.name, argument]));
  }

  named(...names: CurlOptionName[]): CurlArgument[] {
    return this.all.filter(({ name }) => names.includes(name));
  }

  has(name: CurlOptionName): boolean {
    return this.#lastByName.has(name);
  }

  /** The last of repeated options applies. */
  last(name: CurlOptionName): string | undefined {
    return this.#lastByName.get(name)?.value;
  }

  /** Returns no value for a failure. */
  take<Value>(result: Result<Value>): Value[] {
    if (result.ok) return [result.value];
    this.problems.push(...result.problems);
    return [];
  }

  number(name: CurlOptionName): number | undefined {
    const text = this.last(name);
    if (text === undefined) return undefined;
    if (/^-?\d*\.?\d+$/.test(text)) return Number(text);
    this.problems.push(curlProblem(`the value of --${name} is not a number`, `write it as in --${name} 5`));
    return undefined;
  }
}

/** The value is null for `Name:`, which asks not to send the header. `Name;` sends an empty one. */
type Header = readonly [name: string, value: string | null];

function parseHeader(line: string, place: string): Result<Header> {
  const invalid = (reason: string) => fail(curlProblem(`${place} ${reason}`, "write it in quotes, as in -H 'Accept: application/json'"));
  const [, name, writtenValue] = /^([^:]*)(?::(.*)|;)$/s.exec(line) ?? [];
  if (name === undefined) return invalid('has no colon after its name');
  if (!headerNameSchema.safeParse(name).success) return invalid('has no valid header name before its colon');
  if (writtenValue === undefined) return ok([name, '']);
  if (/(?![\t\x80-\x9f])\p{Cc}/u.test(writtenValue)) return invalid('contains a line break or another control character');
  const value = writtenValue.replace(/^[ \t]+|[ \t]+$/g, '');
  if (value !== '') return ok([name, value]);
  if (!AUTOMATIC_HEADERS.includes(name.toLowerCase())) return ok([name, null]);
  return fail(curlProblem(`${place} would remove ${name.toLowerCase()}, which is not supported`, 'give the header a value'));
}

function headersInFile(path: string, reader: CurlReader): Header[] {
  const [content] = reader.take(contentOf(path, '--header', reader.source));
  if (content === undefined) return [];
  const text = reader.take(decodeText(content, { file: path }))[0] ?? '';
  if (text.trim() === '') reader.notes.push(`--header @${path} has no headers, because the file is empty`);
  return text
    .split(/\r?\n/)
    .flatMap((line, index) => (line.trim() === '' ? [] : reader.take(parseHeader(line, `line ${index + 1} of --header @${path}`))));
}

/** Returns the headers that other options imply. A header of the same name replaces them. */
function impliedHeaders(reader: CurlReader, hasFormData: boolean, isWholeCommand: boolean): Record<string, string | undefined> {
  const cookies = reader.named('cookie').flatMap(({ value = '' }) => (/=|^\$\{/.test(value) ? value : []));
  const [range, bearerToken] = [reader.last('range'), reader.last('oauth2-bearer')];
  const jsonType = reader.has('json') ? 'application/json' : undefined;
  return {
    authorization: bearerToken && `Bearer ${bearerToken}`,
    range: range && `bytes=${range.includes('-') ? range : `${range}-`}`,
    'user-agent': reader.last('user-agent'),
    accept: jsonType ?? (isWholeCommand ? '*/*' : undefined),
    'accept-encoding': reader.has('compressed') ? 'deflate, gzip, br, zstd' : undefined,
    referer: reader.last('referer')?.replace(/;auto$/, ''),
    cookie: cookies.join('; '),
    'content-type': jsonType ?? (hasFormData ? FORM_TYPE : undefined),
  };
}

/** A scenario has one value for each name, so repeated headers become a list (RFC 9110, 5.3; RFC 6265, 5.4). */
function headersOf(reader: CurlReader, implied: Record<string, string | undefined>): RecordedHeader[] {
  const given = reader
    .named('header')
    .flatMap(({ value = '' }, index) =>
      value.startsWith('@') ? headersInFile(value.slice(1), reader) : reader.take(parseHeader(value, `--header number ${index + 1}`)),
    );
  const byName = Map.groupBy(given, ([name]) => name.toLowerCase());
  const combined = [...byName].flatMap(([lowercase, headers]): RecordedHeader[] => {
    const values = headers.flatMap(([, value]) => value ?? []);
    return values.length === 0 ? [] : [[headers[0]?.[0] ?? lowercase, values.join(lowercase === 'cookie' ? '; ' : ', ')]];
  });
  const defaults = Object.entries(implied).flatMap(([name, value]): RecordedHeader[] => {
    if (!value || byName.has(name)) return [];
    return reader.take(parseHeader(`${name}: ${value}`, `the ${name} header`)).map(() => [name, value]);
  });
  return [...combined, ...defaults];
}

function bodyOf(reader: CurlReader): CurlBody | null {
  const data = reader.all.filter(isDataArgument);
  const fields = reader.named('form', 'form-string');
  const uploads = reader.named('upload-file');
  if ([data, fields, uploads].filter(({ length }) => length > 0).length > 1 || uploads.length > 1)
    reader.problems.push(curlProblem('the command has more than one body', 'use either --data, --form or one --upload-file'));
  if (fields.length > 0) return { parts: fields.flatMap((field) => reader.take(formPart(field, reader.source))) };
  if (uploads[0]?.value !== undefined) return { path: uploads[0].value };
  if (data.length === 0) return null;
  const [body = null] = reader.take(dataBody(data, reader.source));
  if (body !== null && 'path' in body && body.path !== '-' && data.some(dropsLineBreaks))
    reader.notes.push(`--data removes the line breaks of ${body.path}, but the scenario sends the file unchanged`);
  return body;
}

/** With --get, the data is the query. */
function queryOf(reader: CurlReader, body: CurlBody | null): string[] {
  const fields = reader
    .named('url-query')
    .flatMap((field) => (field.value?.startsWith('+') ? field.value.slice(1) : reader.take(urlEncodedField(field, reader.source))));
  if (body === null) return fields;
  if ('text' in body) return [body.text, ...fields];
  if ('bytes' in body) return [...reader.take(decodeText(body.bytes, { file: 'the data of --get' })), ...fields];
  reader.problems.push(unsupportedOption('--get with a file or a form', 'write the query into the URL'));
  return fields;
}

const URL_PATTERN = /(?<!\\)(\{[^{}]*\}|\[\w+-\w+(:\d+)?\])/;
/** References, Postman's placeholders and IPv6 addresses only look like patterns. */
const NOT_A_PATTERN = /\$\{[^{}]*\}|\{\{[\w.-]+\}\}|^\w+:\/\/\[[^\]]*\]/g;

function urlOf(reader: CurlReader, written: string, query: readonly string[]): string {
  const url = query.length > 0 ? withScheme(written).replace(/\??(#.*)?$/s, '') : withScheme(written);
  // Browsers escape brackets and braces, so that curl does not take them for a pattern.
  const withoutReferences = reader.source.hasTemplates ? url.replaceAll('$\\{', () => '$$\\{') : url;
  const literal = reader.has('globoff') ? url : withoutReferences.replace(/\\([[\]{}])/g, '$1');
  const uploadName = reader.last('upload-file')?.replace(/^(.*[/\\]|-$)/s, '');
  const withFolder = uploadName ? literal.replace(/^\w+:\/\/[^/?]*$/, '$&/') : literal;
  const named = uploadName && /^[^?]*\/$/.test(withFolder) ? withFolder + encodeURIComponent(uploadName.toWellFormed()) : withFolder;
  return query.length === 0 ? named : `${named}${named.includes('?') ? '&' : '?'}${query.join('&')}`;
}

function loginOf(reader: CurlReader): CurlCommand['login'] {
  // A scenario sends the login of a URL with basic authentication.
  const digestLoginInUrl = reader.has('digest') ? /^\w+:\/\/([^/?#@]*)@/.exec(reader.last('url') ?? '')?.[1] : undefined;
  const login = reader.last('user') ?? decodeOrKeep(digestLoginInUrl ?? '');
  const [, user, password = ''] = /^([^:]+|(?=:)):?(.*)$/s.exec(login) ?? [];
  return user === undefined ? undefined : { kind: reader.has('digest') ? 'digest' : 'basic', user, password };
}

function proxyOf(reader: CurlReader): string | undefined {
  const [written, login] = [reader.last('proxy'), reader.last('proxy-user')];
  const hosts = reader.named('url').map(({ value = '' }) => `.${URL.parse(withScheme(value))?.hostname}`);
  const exceptions = (reader.last('noproxy') ?? '').toLowerCase().split(/[\s,]+/);
  const isExcepted = (host: string): boolean => exceptions.some((name) => name === '*' || host.endsWith(name.replace(/^\.?/, '.')));
  if (!written || hosts.every(isExcepted)) return undefined;
  const url = withScheme(written);
  if (!/^https?:/i.test(url)) reader.problems.push(unsupportedOption('--proxy with SOCKS', 'use an HTTP or HTTPS proxy'));
  const withPort = /^http:\/\/([^@/]*@)?[^:/@]+\/?$/i.test(url) ? url.replace(/\/?$/, ':1080') : url;
  const encodedLogin = login?.replace(/[@/?#]/g, encodeURIComponent);
  return encodedLogin === undefined ? withPort : withPort.replace('://', () => `://${encodedLogin}@`);
}

function tlsOf(reader: CurlReader): Record<string, string> {
  const [, certificate, password] = /^((?:[A-Za-z]:[\\/])?[^:]+)(?::(.*))?$/s.exec(reader.last('cert') ?? '') ?? [];
  const isPkcs12 = /\.(p12|pfx)$/i.test(certificate ?? '');
  const maxVersion = reader.last('tls-max');
  const tls = {
    ca: reader.last('cacert'),
    ...(isPkcs12 ? { pfx: certificate } : { cert: certificate, key: certificate && (reader.last('key') ?? certificate) }),
    passphrase: reader.last('pass') ?? password,
    minVersion: reader.named('tlsv1.2', 'tlsv1.3').at(-1)?.name.replace('tls', 'TLS'),
    maxVersion: maxVersion === 'default' ? undefined : maxVersion && `TLSv${maxVersion.replace(/\.0$/, '')}`,
  };
  return withoutUndefined(tls);
}

const withoutUndefined = <Value>(record: Record<string, Value | undefined>): Record<string, Value> =>
  Object.fromEntries(Object.entries(record).filter((entry): entry is [string, Value] => entry[1] !== undefined));

function limitsOf(reader: CurlReader): CurlCommand['limits'] {
  const [seconds = 0, retries, redirects] = (['max-time', 'retry', 'max-redirs'] as const).map((name) => reader.number(name));
  // For curl, -1 is no limit.
  const limited = (count: number | undefined) => count && (count < 0 ? REPETITIONS_MAX : Math.min(REPETITIONS_MAX, Math.trunc(count)));
  return withoutUndefined({
    timeoutMs: seconds > 0 ? Math.max(1, Math.round(seconds * 1000)) : undefined,
    retries: limited(retries),
    redirects: reader.has('location') ? limited(redirects) : undefined,
  });
}

function methodOf(reader: CurlReader, body: CurlBody | null): string | undefined {
  const given = reader.last('request');
  if (given !== undefined && !methodSchema.safeParse(given).success)
    reader.problems.push(curlProblem('the value of --request is not a method', 'write one such as POST or DELETE'));
  if (given !== undefined) return given.toUpperCase();
  if (reader.has('head')) return 'HEAD';
  if (body === null) return undefined;
  return reader.has('upload-file') ? 'PUT' : 'POST';
}

/**
 * Returns the statuses that count as success if redirects are not followed. A redirect usually leads to a login page,
 * except after a form. A conditional request is answered with 304.
 */
export function expectedStatusesOf({ method = 'GET', headers, body }: Pick<CurlCommand, 'method' | 'headers' | 'body'>): string {
  const hasHeader = (pattern: RegExp): boolean => headers.some((header) => pattern.test(header.join(': ')));
  const hasFormBody = body !== null && ('parts' in body || hasHeader(/^content-type: (application\/x-www-form|multipart\/form-data)/i));
  if (method !== 'GET' && hasFormBody) return '2xx, 3xx';
  return hasHeader(/^if-(none-match|modified-since):/i) ? '2xx, 304' : '2xx';
}

/** Refuses the uses of supported options that a scenario cannot reproduce, and notes those with a different effect. */
function checkOptions(reader: CurlReader, body: CurlBody | null): void {
  const { problems, notes, source } = reader;
  const hasValue = (name: CurlOptionName, pattern: RegExp): boolean => reader.named(name).some(({ value = '' }) => pattern.test(value));
  if (body !== null && reader.has('range')) problems.push(unsupportedOption('--range with a body', "write -H 'Content-Range: ...'"));
  if (reader.last('user-agent') === '') problems.push(unsupportedOption('--user-agent without a text', 'give the header a value'));
  // A reference may stand for the whole value.
  if (hasValue('cookie', /^(?!\$\{)[^=]+$/) && !source.hasCookieJar)
    problems.push(unsupportedOption('--cookie with a file', "give the cookies themselves, as in -b 'name=value'"));
  if (hasValue('user', /^(?!\$\{)[^:]+$/))
    problems.push(curlProblem('--user has no password', 'write --user NAME:PASSWORD; the number of virtual users is --users'));
  for (const name of UNAPPLIED_OPTIONS) if (reader.has(name)) notes.push(`the curl option --${name} is not applied`);
  if (reader.named('header').some(({ value = '' }) => IDEMPOTENCY_HEADER.test(value.replace(/:.*/s, ''))))
    notes.push('every request has the same idempotency key, so the server may process only the first; in a scenario, use ${uuid}');
  const names = body !== null && 'parts' in body ? body.parts.map(({ name }) => name) : [];
  const sentNames = Object.values(Object.groupBy(names, (name) => name)).flat();
  if (names.some((name, index) => name !== sentNames[index]))
    notes.push('the fields of --form are sent in another order: numbers come first, and a repeated name follows its first use');
}

/** `isWholeCommand` adds curl's default `Accept` header, which the flags of a URL run have never implied. */
export function readCurl(curlArguments: readonly CurlArgument[], source: CurlSource, isWholeCommand: boolean): Result<CurlCommand> {
  const reader = new CurlReader(curlArguments, source);
  const data = bodyOf(reader);
  const body = reader.has('get') ? null : data;
  const query = queryOf(reader, reader.has('get') ? data : null);
  checkOptions(reader, body);
  const writtenUrls = reader.named('url').map(({ value = '' }) => value);
  const version = reader.named('http1.1', 'http2', 'http2-prior-knowledge').at(-1)?.name;
  const http2 = version === 'http2-prior-knowledge' ? 'prior-knowledge' : version === 'http2' || undefined;
  const command: CurlCommand = {
    urls: writtenUrls.map((url) => urlOf(reader, url, query)),
    hasUrlPattern: !reader.has('globoff') && writtenUrls.some((url) => URL_PATTERN.test(url.replace(NOT_A_PATTERN, ''))),
    method: methodOf(reader, body),
    headers: headersOf(reader, impliedHeaders(reader, body !== null && reader.all.some(isDataArgument), isWholeCommand)),
    body,
    login: loginOf(reader),
    options: withoutUndefined<unknown>({ insecureTls: reader.has('insecure') || undefined, http2, proxy: proxyOf(reader) }),
    tls: tlsOf(reader),
    limits: limitsOf(reader),
    followsRedirects: reader.has('location'),
    notes: reader.notes,
  };
  return reader.problems.length > 0 ? fail(...reader.problems) : ok(command);
}
