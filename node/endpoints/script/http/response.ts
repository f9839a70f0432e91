// The responses that a script receives. They outlive the client's exchange, which the next request reuses, and parse
// their headers and decode their bodies only on demand.

import type { IncomingHttpHeaders } from 'node:http';
import type { ErrorFields } from '../../../base/error-fields.ts';
import { findAtJsonPath } from '../../../base/json-index.ts';
import { type JsonPath, parseJsonPath } from '../../../base/json-path.ts';
import { bodySuffix, cookieSecrets, secretsSent } from '../../../protocols/http/excerpt.ts';
import { RequestHistory } from '../../../protocols/http/history/request-history.ts';
import { ReceivedCookies } from '../../../protocols/http/received-cookies.ts';
import { BODY_TOO_LARGE, bodyText, decompressedBody } from '../../../protocols/http/response-body.ts';
import type { HttpRequest, HttpResponse } from '../../../protocols/http/types.ts';
import { INTENDED_REQUESTS } from '../../../stats/metrics/excused-requests.ts';
import { cached } from '../metrics.ts';
import type { Response, ResponseHead, ResponseHeaders } from '../public.ts';
import type { ScriptSession } from '../session.ts';
import type { HttpRoute } from './service.ts';
import { findTokens } from './tokens.ts';

const jsonPaths = new Map<string, JsonPath>();

function compileJsonPath(text: string): JsonPath {
  const path = parseJsonPath(text);
  if (path === undefined) throw new TypeError(`${JSON.stringify(text)} is not a JSON path: write one like $.items[0].id`);
  return path;
}

class HeaderFields implements ResponseHeaders {
  readonly #fields: IncomingHttpHeaders;

  constructor(fields: IncomingHttpHeaders) {
    this.#fields = fields;
  }

  get(name: string): string | null {
    const key = name.toLowerCase();
    return Object.hasOwn(this.#fields, key) ? [this.#fields[key]].flat().join(', ') : null;
  }

  getSetCookie(): string[] {
    return [this.#fields['set-cookie'] ?? []].flat();
  }
}

export class ScriptResponseHead implements ResponseHead {
  readonly status: number;
  readonly ok: boolean;
  readonly #request: HttpRequest;
  readonly #fields: () => IncomingHttpHeaders;

  constructor({ status, request, lazyHeaders }: HttpResponse, isExpected: boolean) {
    this.status = status;
    this.ok = isExpected;
    this.#request = request;
    this.#fields = lazyHeaders;
  }

  get url(): string {
    return this.#request.origin + this.#request.path;
  }

  get headers(): ResponseHeaders {
    return new HeaderFields(this.#fields());
  }
}

export class ScriptResponse extends ScriptResponseHead implements Response {
  readonly duration: number;
  readonly #startMs: number;
  readonly #session: ScriptSession;
  readonly #route: HttpRoute;
  readonly #request: HttpRequest;
  readonly #fields: () => IncomingHttpHeaders;
  /** Null if the body was too long to keep. */
  readonly #content: Buffer | null;
  readonly #traceparent: string | undefined;
  readonly #requestNumber: number | undefined;
  #text: string | null = null;
  #isIntended = false;
  #hasFailedCheck = false;
  /** The error of an unreadable body, which counts once however often the script reads it. */
  #readError: Error | null = null;

  constructor(session: ScriptSession, route: HttpRoute, response: HttpResponse, isExpected: boolean) {
    super(response, isExpected);
    const content = response.content() as Buffer;
    this.duration = response.latencyMs;
    this.#startMs = response.latencyStartMs;
    this.#session = session;
    this.#route = route;
    this.#traceparent = response.traceparent;
    this.#requestNumber = response.requestNumber;
    this.#request = response.request;
    this.#fields = response.lazyHeaders;
    this.#content = content.length < response.bodyBytes ? null : content;
  }

  /** These are static, so that they are not part of what a script sees. */
  static routeOf(response: ScriptResponse): HttpRoute {
    return response.#route;
  }

  /** Returns how long ago the request was due. */
  static ageMsOf(response: ScriptResponse): number {
    return response.#session.group.context.clock.nowMs() - response.#startMs;
  }

  /** Withdraws the failure of an unexpected status from the default thresholds. */
  static markIntended(response: ScriptResponse): void {
    if (response.#isIntended) return;
    response.#isIntended = true;
    const route = response.#route;
    route.recorder.counter(INTENDED_REQUESTS.name, { name: route.name }).add(1);
    const session = response.#session;
    session.account(true, route);
    session.failedRequests = session.failedRequests.filter(({ name, status }) => name !== route.name || status !== response.status);
  }

  /** Returns whether this is the first failed check of the response. */
  static markFailedCheck(response: ScriptResponse): boolean {
    const isFirst = !response.#hasFailedCheck;
    response.#hasFailedCheck = true;
    return isFirst;
  }

  /** Makes the response the subject of the error that the session reports next, and returns the fields of that error. */
  static selectForError(response: ScriptResponse): ErrorFields {
    RequestHistory.of(response.#session.context)?.select(response.#requestNumber);
    return { request: response.#route.name, ...(response.#traceparent && { traceparent: response.#traceparent }) };
  }

  static describe(response: ScriptResponse): string {
    const { context, cookies, group } = response.#session;
    const request = response.#request;
    const received = { request, endMs: group.context.clock.nowMs(), receivedSecrets: () => ReceivedCookies.secretsOf(context) };
    const secrets = (): string[] => [...secretsSent(request), ...cookieSecrets(cookies, received)];
    const body = bodySuffix(response.#content ?? new Uint8Array(), response.#fields(), secrets, context.redactor);
    return `${response.#route.name} returned ${response.status}${body}`;
  }

  bytes(): Uint8Array {
    const body = decompressedBody(this.#wholeContent(), this.#fields());
    if (typeof body === 'string') throw this.#unreadable(body);
    // Decompressed bodies are cached, so the script gets a copy to change.
    return body === this.#content ? body : Buffer.from(body);
  }

  text(): string {
    if (this.#text !== null) return this.#text;
    const content = this.#wholeContent();
    const { text, problem } = content.length === 0 ? { text: '', problem: null } : bodyText(content, this.#fields());
    if (problem !== null) throw this.#unreadable(problem);
    this.#text = text;
    return text;
  }

  json<Value>(pathText?: string): Value {
    const path = typeof pathText === 'string' ? cached(jsonPaths, pathText, () => compileJsonPath(pathText)) : [];
    const value = path.length === 0 ? this.#parseJson() : findAtJsonPath(this.text(), path, () => this.#parseJson(), JSON.parse);
    // A selected token is recognized by the name of its field or list.
    const name = path.findLast((step) => typeof step === 'string');
    findTokens(name === undefined ? value : { [name]: value }, (token) => this.#session.holdSecret(token, 'found'));
    return value as Value;
  }

  #parseJson(): unknown {
    const text = this.text();
    try {
      return JSON.parse(text);
    } catch {
      throw this.#unreadable('it is not JSON');
    }
  }

  #wholeContent(): Buffer {
    if (this.#content === null) throw new RangeError(`${this.#route.name}: the body is too long to keep; read it with user.stream`);
    return this.#content;
  }

  #unreadable(reason: string): Error {
    this.#readError ??= this.#reportUnreadable(reason);
    return this.#readError;
  }

  /** After an unexpected status, an unreadable body is not a separate error. */
  #reportUnreadable(reason: string): Error {
    const example = `the body cannot be read, because ${reason}: ${ScriptResponse.describe(this)}`;
    if (!this.ok) return this.#session.failed(`status-${this.status}`, example);
    this.#route.metrics.addContent?.(false);
    this.#session.account(false, this.#route, this.status, true);
    if (reason === BODY_TOO_LARGE) return this.#session.generatorFailed('too-large', example);
    return this.#session.fail('body-unreadable', example, ScriptResponse.selectForError(this));
  }
}
