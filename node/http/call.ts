// Compiles a request of a scenario, once for all endpoints of a group: its templates, header fields, JSON paths,
// patterns and metric series. At run time, a request without variables needs no string processing.

import type { AuthOptions, CallOptions } from '../plan/call-shape.ts';
import { urlEscape } from '../plan/filters.ts';
import type { StatusRange } from '../plan/option-shapes.ts';
import { compileTemplate, joinTemplates, type Template } from '../plan/template.ts';
import type { Recorder } from '../report/stats-types.ts';
import { compileBody, compileForm, type FileReader } from './bodies.ts';
import { type Capture, type Check, compileCapture, compileCheck } from './checks.ts';
import { ResponseDescriptions } from './complaint.ts';
import { authorizationOf, type DigestLogin, digestLoginOf } from './login.ts';
import { LongestAnswer } from './longest-answer.ts';
import type { HttpAnswer, HttpRequest, HttpTerms, Place, RequestBody } from './types.ts';
import { splitUrl, withLogin } from './url.ts';

/** Records the metrics of a request. Each endpoint type has its own metric names. */
export interface CallFigures {
  /**
   * Records a finished request, including each redirect. An interrupted request counts as expected if its response was
   * not yet overdue. `isExpected` is null if the request will be retried, in which case the retry decides.
   */
  readonly add: (answer: HttpAnswer, isExpected: boolean | null) => void;
  /** Records that a retry was canceled because the endpoint left. */
  readonly giveUp: () => void;
  /** Records `count` requests that were never sent. The first was due `firstMs` ago, and the last `lastMs` ago. */
  readonly unsent?: (count: number, firstMs: number, lastMs: number) => void;
}

/** Defaults and services that a request gets from the context in which it is defined. */
export interface CallPlace {
  readonly baseUrl?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** Defaults for requests that do not set their own. */
  readonly auth?: AuthOptions | undefined;
  readonly retries?: number | undefined;
  readonly readFile: FileReader;
  readonly method: string;
  readonly timeoutMs: number;
  readonly expect: readonly StatusRange[];
  /**
   * Maximum redirects to follow. Each one is a request whose status is checked against `expect`. The default is 0,
   * because an API that redirects to a login page has not served the request.
   */
  readonly redirectsMax?: number;
  /** Keeps the beginning of expected responses too, for the examples of failed checks and captures. Meant for infrequent requests. */
  readonly quotesAnswers: boolean;
  readonly figuresOf?: (name: string, method: string) => CallFigures;
  /** Receives the check results. Without it, a failed check is only reported as an error. */
  readonly recorder?: Recorder;
}

export interface Call {
  readonly name: string;
  readonly method: string;
  readonly url: Template;
  /** Base for resolving a captured relative URL. */
  readonly baseUrl: Template | undefined;
  readonly headers: readonly (readonly [string, Template])[];
  readonly body: Template<RequestBody> | undefined;
  /** The parsed URL, if it has no variables. */
  readonly place: Place | undefined;
  /** Header names and values, alternating, if they have no variables. */
  readonly fields: readonly string[] | undefined;
  /** The complete request, if no part of it has variables. */
  readonly constant: HttpRequest | undefined;
  readonly terms: HttpTerms;
  readonly expect: readonly StatusRange[];
  /** Maximum retries after a 429 or 503 response. */
  readonly retries: number;
  readonly digest: DigestLogin | null;
  readonly checks: readonly Check[];
  readonly captures: readonly Capture[];
  readonly figures: CallFigures | undefined;
  /** The longest response time of this request over all endpoints. */
  readonly longest: LongestAnswer;
  readonly descriptions: ResponseDescriptions;
}

/** Returns the name of a request in tables and thresholds. */
export const nameOfCall = ({ name, method, url }: Pick<CallOptions, 'name' | 'method' | 'url'>, methodAround = 'GET'): string =>
  name || `${method ?? methodAround} ${url}`;

export function compileCall(written: CallOptions, around: CallPlace): Call {
  const method = written.method ?? around.method;
  const name = nameOfCall(written, method);
  const expect = written.expect ?? around.expect;
  const checks = (written.checks ?? []).map((check) => compileCheck(check, around.recorder));
  const captures = Object.entries(written.save ?? written.captures).map(([captured, where]) => compileCapture(captured, where));
  const needsBody = [...checks, ...captures].some((each) => each.needsBody);
  const url = compileUrl(wholeUrl(around.baseUrl, written.url), written.query);
  const compiled = compileBody(written, around.readFile);
  const body = compiled?.body;
  const auth = written.auth ?? around.auth;
  const headers = compileHeaders(written, around.headers ?? {}, auth, compiled?.contentType);
  const place = url.constant === undefined ? undefined : splitUrl(url.constant);
  const fields = withLogin(constantFields(headers), url.constant);
  const isConstant = place !== undefined && fields !== undefined && (body === undefined || body.constant !== undefined);
  return {
    name,
    method,
    url,
    baseUrl: written.url.startsWith('${') && around.baseUrl !== undefined ? compileTemplate(around.baseUrl) : undefined,
    headers,
    body,
    place,
    fields,
    constant: isConstant ? { ...place, method, headers: fields, body: body?.constant } : undefined,
    terms: {
      timeoutMs: written.timeout ?? around.timeoutMs,
      redirectsMax: around.redirectsMax ?? 0,
      body: needsBody ? 'text' : around.quotesAnswers ? 'beginning' : 'count',
      expect,
    },
    expect,
    retries: written.retries ?? around.retries ?? 0,
    digest: auth === undefined ? null : digestLoginOf(auth),
    checks,
    captures,
    figures: around.figuresOf?.(name, method),
    longest: new LongestAnswer(),
    descriptions: new ResponseDescriptions(),
  };
}

/** Returns the absolute URL, with its variables unexpanded. */
export function wholeUrl(baseUrl: string | undefined, url: string): string {
  return url.startsWith('/') && baseUrl !== undefined ? baseUrl.replace(/\/$/, '') + url : url;
}

function compileUrl(written: string, query: CallOptions['query']): Template {
  // The fragment is never sent, so it is removed before the query is appended.
  if (query === undefined) return compileTemplate(written, urlEscape);
  const parts = [compileTemplate(written.replace(/#.*$/, ''), urlEscape), compileForm(query)];
  return joinTemplates(parts, ([before = '', behind]) => `${before}${before.includes('?') ? '&' : '?'}${behind}`);
}

/**
 * Merges the headers: the request's own override the defaults. Content-Type and Authorization are derived from the body
 * and `auth` unless a header sets them.
 */
function compileHeaders(
  written: CallOptions,
  around: Readonly<Record<string, string>>,
  auth: AuthOptions | undefined,
  contentType: string | undefined,
): Call['headers'] {
  const fields = new Map<string, Template>([['user-agent', compileTemplate('quilt-swarm')]]);
  if (contentType !== undefined) fields.set('content-type', compileTemplate(contentType));
  const authorization = auth === undefined ? undefined : authorizationOf(auth);
  if (authorization !== undefined) fields.set('authorization', authorization);
  for (const [name, value] of [...Object.entries(around), ...Object.entries(written.headers)])
    fields.set(name.toLowerCase(), compileTemplate(value));
  return [...fields];
}

function constantFields(headers: Call['headers']): string[] | undefined {
  if (headers.some(([, template]) => template.constant === undefined)) return undefined;
  return headers.flatMap(([name, template]) => [name, template.constant as string]);
}
