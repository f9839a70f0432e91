// From a call as a scenario writes it to what is made at run time: everything that can be worked out before the run is
// worked out here once for all participants of a group - templates, header fields, paths, patterns, the series that
// samples go to. At run time a call without names costs no string work at all.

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

/** Where the figures of a call go; each endpoint type has its own names for them. */
export interface CallFigures {
  /**
   * One request was over; one that a redirect asked for counts as well. What was interrupted is expected where no answer
   * could be expected yet. Null: it is made again, and that will say.
   */
  readonly add: (answer: HttpAnswer, isExpected: boolean | null) => void;
  /** One that was to be made again was not: its participant left. */
  readonly giveUp: () => void;
  /** So many were due, the first `firstMs` and the last `lastMs` ago, and never sent. */
  readonly unsent?: (count: number, firstMs: number, lastMs: number) => void;
}

/** What a call has from the place where it is written. */
export interface CallPlace {
  readonly baseUrl?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** Of calls that say nothing of their own. */
  readonly auth?: AuthOptions | undefined;
  readonly retries?: number | undefined;
  readonly readFile: FileReader;
  readonly method: string;
  readonly timeoutMs: number;
  readonly expect: readonly StatusRange[];
  /**
   * So many redirects are followed, each a request that `expect` judges. Left out: none, because an API that sends its
   * client to a login page has not done what it was asked for.
   */
  readonly redirectsMax?: number;
  /** Keeps the beginning of expected responses too, for the examples of failed checks and captures. Meant for rare calls. */
  readonly quotesAnswers: boolean;
  readonly figuresOf?: (name: string, method: string) => CallFigures;
  /** Where checks are counted; without it, one that does not hold is told as a failure and no more. */
  readonly recorder?: Recorder;
}

export interface Call {
  readonly name: string;
  readonly method: string;
  readonly url: Template;
  /** What a captured link is seen from. */
  readonly baseUrl: Template | undefined;
  readonly headers: readonly (readonly [string, Template])[];
  readonly body: Template<RequestBody> | undefined;
  /** Of a URL without names. */
  readonly place: Place | undefined;
  /** Of header fields without names: names and values alternately. */
  readonly fields: readonly string[] | undefined;
  /** The whole request when nothing in it has a name. */
  readonly constant: HttpRequest | undefined;
  readonly terms: HttpTerms;
  readonly expect: readonly StatusRange[];
  /** How often it is made again after 429 and 503. */
  readonly retries: number;
  readonly digest: DigestLogin | null;
  readonly checks: readonly Check[];
  readonly captures: readonly Capture[];
  readonly figures: CallFigures | undefined;
  /** Whoever made the call. */
  readonly longest: LongestAnswer;
  readonly descriptions: ResponseDescriptions;
}

/** What a call is known by in every table and threshold. */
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

/** The URL as it will be requested, names unresolved. */
export function wholeUrl(baseUrl: string | undefined, url: string): string {
  return url.startsWith('/') && baseUrl !== undefined ? baseUrl.replace(/\/$/, '') + url : url;
}

function compileUrl(written: string, query: CallOptions['query']): Template {
  // What stands behind # is never sent, and a query goes before it.
  if (query === undefined) return compileTemplate(written, urlEscape);
  const parts = [compileTemplate(written.replace(/#.*$/, ''), urlEscape), compileForm(query)];
  return joinTemplates(parts, ([before = '', behind]) => `${before}${before.includes('?') ? '&' : '?'}${behind}`);
}

/**
 * The place's headers first, the call's own win; a content type that fits the body and a login, unless somebody said
 * one.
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
