// Compiles a request of a scenario, once for all endpoints of a group: its templates, header fields, JSON paths,
// patterns and metric series. At run time, a request without variables needs no string processing.

import { XML_ENCODING } from '../../base/decode-text.ts';
import type { FileReader } from '../../base/file-reader.ts';
import type { AuthOptions, HttpCallOptions } from '../../plan/http-call-schema.ts';
import type { StatusRange } from '../../plan/option-schemas.ts';
import type { StreamOptions } from '../../plan/stream-schema.ts';
import { compileTemplate, isCookieName, joinTemplates, type Template } from '../../plan/template.ts';
import { urlEscape } from '../../plan/template-filters.ts';
import type { FailedCheck } from '../../stats/metrics/excused-requests.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import { authorizationOf, digestLoginOf } from './auth.ts';
import { type BodyEncoder, bodyEncoderOf } from './body-charset.ts';
import { compileCapture, compileCheck } from './checks.ts';
import { compileDestination, defaultRedirectsMax } from './destination.ts';
import { spellingsOf } from './header-spellings.ts';
import { RecentMaxLatency } from './recent-max-latency.ts';
import { compileBody, compileForm } from './request-body.ts';
import { ResponseDescriptions } from './request-error.ts';
import { compileStream } from './stream/checked-stream.ts';
import type { HttpResponse, HttpSendOptions } from './types.ts';
import { splitUrl, withUrlCredentials } from './url.ts';

/** Records the metrics of a request. Each endpoint type has its own metric names. `Recorder` describes `ageMs`. */
export interface RequestMetrics {
  /**
   * Records a finished request, which is the last one of a redirect chain. An interrupted request counts as expected if
   * its response was not yet overdue, or was streaming. `isExpected` is null if the request will be retried, in which case
   * the retry decides. `isSlowest` means that it has waited longer than any recent response took.
   */
  readonly add: (response: HttpResponse, isExpected: boolean | null, isSlowest: boolean) => void;
  /** Records a redirect that is followed. */
  readonly addRedirect?: (response: HttpResponse) => void;
  /** Records whether a response with an expected status passed its content checks and captures. */
  readonly addContent?: (isRight: boolean, ageMs?: number) => void;
  /** Ties a failed check to this request, so that a threshold on `checks` covers the right failures. */
  readonly addFailedCheck?: (failure: FailedCheck, ageMs?: number) => void;
  /** Records that the request lacked a cookie that an earlier response had set. Called at most once per session. */
  readonly ignoreCookie?: (() => void) | undefined;
  /** Records that a retry was canceled because the endpoint left. */
  readonly giveUp: (ageMs?: number) => void;
  /** Records `count` requests that were never sent. When the endpoint left, the first had waited `firstMs`, and the last `lastMs`. */
  readonly unsent?: (count: number, firstMs: number, lastMs: number, sinceLeavingMs?: number) => void;
}

/** Defaults and services that a request gets from the context in which it is defined. */
export interface RequestDefaults {
  readonly baseUrl?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** Defaults for requests that do not set their own. */
  readonly auth?: AuthOptions | undefined;
  readonly retries?: number | undefined;
  readonly readFile: FileReader;
  readonly method: string;
  readonly timeoutMs: number;
  /** The wait for a response that is normal, however fast the other responses were. */
  readonly overdueAfterMs?: number | undefined;
  readonly expect: readonly StatusRange[];
  /** The group's limit of redirects. The status of the last response is checked against `expect`. */
  readonly redirectsMax?: number;
  readonly redirected?: boolean | undefined;
  /** Keeps the beginning of expected responses too, for the examples of failed checks and captures. Meant for infrequent requests. */
  readonly keepsBodyStart: boolean;
  readonly metricsOf?: (name: string, followsRedirects: boolean) => RequestMetrics;
  /** Receives the check results. Without it, a failed check is only reported as an error. */
  readonly recorder?: Recorder;
}

export type CompiledRequest = Readonly<ReturnType<typeof compileRequest>>;
export type HeaderTemplates = readonly (readonly [string, Template])[];

/** Returns the name of a request in tables and thresholds. */
export const requestNameOf = ({ name, method, url }: Pick<HttpCallOptions, 'name' | 'method' | 'url'>, defaultMethod = 'GET'): string =>
  name || `${method ?? defaultMethod} ${url}`;

export function compileRequest(source: HttpCallOptions & { readonly stream?: StreamOptions | undefined }, defaults: RequestDefaults) {
  const method = source.method ?? defaults.method;
  const name = requestNameOf(source, method);
  // A check for a status such as 401 declares that status as intended.
  const checkedStatuses = (source.checks ?? []).flatMap(({ status, informational }) => (informational ? [] : (status ?? [])));
  const expect = source.expect ?? [...defaults.expect, ...checkedStatuses];
  const checks = (source.checks ?? []).map((check) => compileCheck(check, defaults.recorder));
  const captures = Object.entries(source.captures).map(([captureName, captureOptions]) => compileCapture(captureName, captureOptions));
  const needsBody = [...checks, ...captures].some((each) => each.needsBody);
  const url = compileUrl(absoluteUrl(defaults.baseUrl, source.url), source.query);
  const compiled = compileBody(source, defaults.readFile);
  const body = compiled?.body;
  const auth = source.auth ?? defaults.auth;
  const digest = auth === undefined ? null : digestLoginOf(auth);
  const isRead = method === 'GET' || method === 'HEAD';
  const { stream } = source;
  const { recorder, overdueAfterMs } = defaults;
  const timeoutMs = source.timeout ?? defaults.timeoutMs;
  const isSse = stream !== undefined && (stream.format ?? 'sse') === 'sse';
  const headers = compileHeaders(
    source,
    { ...defaults.headers, ...(isSse && { accept: 'text/event-stream' }) },
    auth,
    compiled?.contentType,
  );
  const parsedUrl = url.constant === undefined ? undefined : splitUrl(url.constant);
  const fields = withUrlCredentials(constantFields(headers), url.constant);
  const isConstant = parsedUrl !== undefined && fields !== undefined && (body === undefined || body.constant !== undefined);
  const spellings = spellingsOf(Object.keys({ ...defaults.headers, ...source.headers }));
  const encodeBody = compileEncoder(source, headers);
  const usedNames = [url, body, ...headers.map(([, value]) => value)].flatMap((part) => part?.names ?? []);
  const compiledStream = stream && recorder && compileStream(stream, { name, timeoutMs, overdueAfterMs }, recorder);
  const redirectsMax = source.redirects ?? defaultRedirectsMax(source, expect, defaults.redirectsMax);
  return {
    name,
    method,
    url,
    /** Base for resolving a captured relative URL. */
    baseUrl: source.url.startsWith('${') && defaults.baseUrl !== undefined ? compileTemplate(defaults.baseUrl) : undefined,
    headers,
    body,
    /** The parsed URL, if it has no variables. */
    parsedUrl,
    /** Header names and values, alternating, if they have no variables. */
    fields,
    spellings,
    encodeBody,
    /** The complete request, if no part of it has variables. */
    constant:
      isConstant && encodeBody === undefined ? { ...parsedUrl, method, headers: fields, spellings, body: body?.constant } : undefined,
    /** Whether it uses entries of the scenario's `values` section. */
    hasNamedValues: usedNames.some((used) => used.startsWith('values.')),
    usesCookies: usedNames.some(isCookieName),
    destination: compileDestination(source, defaults.redirected),
    sendOptions: {
      timeoutMs,
      redirectsMax,
      body: needsBody ? 'text' : defaults.keepsBodyStart ? 'beginning' : 'count',
      expect,
      isIndependent: isRead && captures.length === 0 && stream === undefined && digest === null,
    } satisfies HttpSendOptions,
    expect,
    /** Maximum retries after a 429 or 503 response. */
    retries: source.retries ?? defaults.retries ?? 0,
    digest,
    checks,
    captures,
    /** Set if the response is read as a stream of events. */
    stream: compiledStream,
    /** Its own captures, and then those of its stream. */
    allCaptures: [...captures, ...(compiledStream?.captures ?? [])],
    metrics: defaults.metricsOf?.(name, redirectsMax > 0),
    /** The longest response time of this request over all endpoints. */
    recentMaxLatency: new RecentMaxLatency(overdueAfterMs),
    descriptions: new ResponseDescriptions(),
  };
}

/** Returns the absolute URL, with its variables unexpanded. */
export function absoluteUrl(baseUrl: string | undefined, url: string): string {
  return url.startsWith('/') && baseUrl !== undefined ? baseUrl.replace(/\/$/, '') + url : url;
}

function compileUrl(source: string, query: HttpCallOptions['query']): Template {
  // The fragment is never sent, so it is removed before the query is appended.
  if (query === undefined) return compileTemplate(source, urlEscape);
  const parts = [compileTemplate(source.replace(/#.*$/, ''), urlEscape), compileForm(query)];
  return joinTemplates(parts, ([base = '', queryString]) => `${base}${base.includes('?') ? '&' : '?'}${queryString}`);
}

/**
 * Merges the headers: the request's own override the defaults. Content-Type and Authorization are derived from the body
 * and `auth` unless a header sets them.
 */
function compileHeaders(
  source: HttpCallOptions,
  defaults: Readonly<Record<string, string>>,
  auth: AuthOptions | undefined,
  contentType: Template | undefined,
): HeaderTemplates {
  const fields = new Map<string, Template>([['user-agent', compileTemplate('quilt-swarm')]]);
  if (contentType !== undefined) fields.set('content-type', contentType);
  const authorization = auth === undefined ? undefined : authorizationOf(auth);
  if (authorization !== undefined) fields.set('authorization', authorization);
  for (const [name, value] of [...Object.entries(defaults), ...Object.entries(source.headers)])
    fields.set(name.toLowerCase(), compileTemplate(value));
  // A header may choose the subtype of a multipart body, but the boundary must be the real one.
  const boundary = source.multipart && /; boundary=.*/.exec(contentType?.source ?? '')?.[0];
  const chosenType = fields.get('content-type')?.source ?? '';
  if (boundary && /^multipart\//i.test(chosenType))
    fields.set('content-type', compileTemplate(chosenType.replace(/\s*;\s*boundary=[^;]*/i, '') + boundary));
  return [...fields];
}

function compileEncoder(source: HttpCallOptions, headers: HeaderTemplates): BodyEncoder | undefined {
  const kind = (['json', 'form', 'text'] as const).find((key) => source[key] !== undefined);
  const contentType = headers.find(([name]) => name === 'content-type')?.[1];
  // An XML template is sent in the encoding that it declares, unless the header names another.
  const declared = source.template ? XML_ENCODING.exec(source.text ?? '')?.[0] : undefined;
  return kind && contentType && bodyEncoderOf(declared ? `${contentType.source}; charset=${declared}` : contentType.source, kind);
}

function constantFields(headers: HeaderTemplates): string[] | undefined {
  if (headers.some(([, template]) => template.constant === undefined)) return undefined;
  return headers.flatMap(([name, template]) => [name, template.constant as string]);
}

/** Until a request has had a response, only its timeout says how long it may take. */
export const isAwaitingFirst = ({ recentMaxLatency, stream }: CompiledRequest): boolean =>
  recentMaxLatency.ms === 0 && stream === undefined;

export const hasChecksOrCaptures = ({ checks, captures, stream }: CompiledRequest): boolean =>
  checks.length + captures.length > 0 || (stream !== undefined && stream.checks.length + stream.captures.length > 0);
