// The player's HTTP loader. Each load is a GET with the viewer's headers and cookies. The loader records metrics for
// every request and reports failures.

import type { UserNetwork } from '../../api/endpoint.ts';
import type { ReportError } from '../../base/error-fields.ts';
import type { SessionHistory } from '../../base/trace/session-history.ts';
import type { AttemptReporter } from '../../stats/attempt-rows.ts';
import type { CriticalPath } from '../clients/critical-path.ts';
import { HttpClient } from '../http/client.ts';
import type { CookieJar } from '../http/cookies.ts';
import { cookieSecrets } from '../http/excerpt.ts';
import { OVERDUE_MS_MIN } from '../http/recent-max-latency.ts';
import { REDIRECT_STATUSES } from '../http/redirect.ts';
import { describeResponse, requestErrorOf, traceFields } from '../http/request-error.ts';
import type { ReadThrottle } from '../http/transport/read-throttle.ts';
import type { HttpTransport } from '../http/transport/transport.ts';
import type { BodyMemoryBudget, HttpResponse, HttpSendOptions } from '../http/types.ts';
import { contentProblem } from './codec/content-check.ts';
import { InterruptibleSleep } from './interruptible-sleep.ts';
import type { HlsLoader, LoadRequest, LoadResult } from './loader.ts';
import type { HlsSeries } from './metrics.ts';
import { withoutQuery } from './playlist-urls.ts';

export interface HttpLoaderContext {
  readonly transport: HttpTransport;
  readonly cookies: CookieJar;
  /** Header names and values, alternating. */
  readonly fields: readonly string[];
  /** Header fields for the stream's own origin, used instead of `fields`. Credentials in the URL must not be sent to other origins. */
  readonly streamOrigin: { readonly origin: string; readonly fields: readonly string[] };
  readonly series: HlsSeries;
  readonly throttle: ReadThrottle | null;
  readonly network?: UserNetwork;
  /** The latency of the viewer's simulated network, which counts like a wait for the target. */
  readonly delayMs: number;
  readonly path: CriticalPath;
  readonly memory: BodyMemoryBudget;
  readonly session?: AttemptReporter & SessionHistory;
  readonly fail: ReportError;
  readonly reportGeneratorError: (cause: string, example: string) => void;
}

const REDIRECTS_MAX = 10;
const PATH_CHARACTERS_MAX = 100;
const EMPTY_BODY = new Uint8Array();
const ABORTED = {
  ended: 'cut',
  status: 0,
  bytes: 0,
  firstByteMs: 0,
  totalMs: 0,
  uncertaintyMs: 0,
  ageS: 0,
  text: () => '',
  content: () => EMPTY_BODY,
} as const;

export class HttpLoader implements HlsLoader {
  readonly #context: HttpLoaderContext;
  readonly #client: HttpClient;
  readonly #delay: InterruptibleSleep;
  #isAborted = false;

  constructor(context: HttpLoaderContext) {
    this.#context = context;
    const { transport, cookies, throttle, network, session } = context;
    this.#client = new HttpClient({ transport, cookies, observer: null, throttle, network, session });
    this.#delay = new InterruptibleSleep(context.transport.clock);
  }

  async get(load: LoadRequest): Promise<LoadResult> {
    const { name, url, range, keepsBody, dueMs, timeoutMs, firstByteMsMax } = load;
    const { series, path, delayMs, memory } = this.#context;
    const start = path.point();
    this.#isAborted = false;
    if (delayMs > 0) await this.#delay.until(start.atMs + delayMs);
    if (this.#isAborted) return { ...ABORTED, url, endMs: start.atMs };
    const isPlaylist = name.startsWith('playlist');
    const headers = this.#headersOf(load, isPlaylist);
    const request = { origin: url.origin, path: url.path, method: 'GET', headers, body: undefined };
    const options: HttpSendOptions = {
      timeoutMs,
      firstByteMsMax,
      redirectsMax: REDIRECTS_MAX,
      body: keepsBody ? 'text' : 'signature',
      isBodySecret: name === 'key',
      memory: isPlaylist ? memory : undefined,
    };
    const response = await this.#client.send(request, dueMs, options, null, delayMs);
    const { status, bodyBytes, firstByteMs, endMs, latencyMs, latencyStartMs, uncertaintyMs } = response;
    path.advance(start, response);
    this.#client.selectInHistory();
    const defect = defectOf(load, response);
    const isOk = response.ended === 'answered' && isContentStatus(status) && defect === null;
    const ended = isOk ? 'ok' : response.ended === 'interrupted' ? 'cut' : 'failed';
    // Players tolerate an ignored Range header, but download many times the bytes.
    const isRangeIgnored = isOk && range !== null && status === 200 && bodyBytes !== range.length;
    // The longest waits must not go missing because the viewer has left. A server may hold a playlist request on purpose.
    const isOverdue = !isPlaylist && status === 0 && latencyMs > OVERDUE_MS_MIN;
    if (ended !== 'cut' || isOverdue) series.request(name, response, isOk && !isRangeIgnored);
    if (isOk && !isRangeIgnored) this.#context.session?.countAttempt?.('request', false, response.route, response, name);
    if (isOk) this.#context.session?.reportDuration?.(name, latencyMs);
    if (ended === 'failed') this.#reportError(name, response, defect);
    if (isRangeIgnored)
      this.#reportError(name, response, {
        cause: 'range-ignored',
        detail: `requested ${range.length} bytes, but received the whole resource of ${bodyBytes}`,
      });
    // The first bytes of a segment would keep their whole allocation pool alive until the next one.
    if (!keepsBody) this.#client.releaseBody();
    return {
      ended,
      status,
      bytes: bodyBytes,
      firstByteMs: firstByteMs - latencyStartMs,
      totalMs: latencyMs,
      uncertaintyMs,
      endMs,
      url: response.request,
      ageS: isOk && isPlaylist ? ageOf(response) : 0,
      text: this.#readText,
      content: this.#readContent,
    };
  }

  #headersOf({ url, range, keepsBody }: LoadRequest, isPlaylist: boolean): readonly string[] {
    const { streamOrigin } = this.#context;
    const { fields } = url.origin === streamOrigin.origin ? streamOrigin : this.#context;
    if (range !== null) return [...fields, 'range', `bytes=${range.offset}-${range.offset + range.length - 1}`];
    // Media bodies are inspected as received, so they are requested without compression.
    return keepsBody && !isPlaylist ? fields : withCompression(fields);
  }

  /** Releases the body, because a VOD playlist can be megabytes long and its viewer stays for hours. */
  readonly #readText = (): string => {
    const text = this.#client.progress.text();
    this.#client.releaseBody();
    return text;
  };

  readonly #readContent = (): Uint8Array => this.#client.progress.content();

  progress(): { readonly bytes: number; readonly firstByteMs: number } {
    const { bodyBytes, firstByteMs, latencyStartMs } = this.#client.progress;
    return { bytes: bodyBytes, firstByteMs: firstByteMs - latencyStartMs };
  }

  abort(): void {
    this.#isAborted = true;
    this.#delay.wake();
    this.#client.abort();
  }

  cut(): void {
    this.#client.cut();
  }

  release(): void {
    this.#client.release();
  }

  #reportError(name: string, response: HttpResponse, defect: ResponseDefect | null): void {
    const { series, cookies, fail, reportGeneratorError } = this.#context;
    if (response.ended === 'refused') {
      const { origin } = response.request;
      series.error('target-refused');
      return fail('target-refused', `${name}: the stream refers to ${origin}, which is not among the run's targets: add it to them`);
    }
    const label = `${name} ${withoutQuery(response.request.path).slice(0, PATH_CHARACTERS_MAX)}`;
    const { side, cause, example, fields } =
      defect === null
        ? requestErrorOf(label, response, () => describeResponse(response, () => cookieSecrets(cookies, response)))
        : { side: 'target', cause: defect.cause, example: `${label}: ${defect.detail}`, fields: traceFields(response) };
    series.error(cause);
    if (side !== 'target') return reportGeneratorError(cause, example);
    this.#context.session?.countAttempt?.('request', true, response.route, response, name);
    fail(cause, example, { ...fields, request: name });
  }
}

/** The same fields yield the same list, for which the connection reuses the head of its last request. */
const compressedFields = new WeakMap<readonly string[], readonly string[]>();

function withCompression(fields: readonly string[]): readonly string[] {
  return compressedFields.getOrInsertComputed(fields, () =>
    fields.includes('accept-encoding') ? fields : [...fields, 'accept-encoding', 'gzip'],
  );
}

interface ResponseDefect {
  readonly cause: string;
  readonly detail: string;
}

const isContentStatus = (status: number): boolean => status === 200 || status === 206;

/** Detects errors in a response that its status does not show. */
function defectOf({ name, range, keepsBody, expected }: LoadRequest, response: HttpResponse): ResponseDefect | null {
  const { ended, status, redirects, bodyBytes } = response;
  if (ended === 'timeout' && status !== 0) {
    return {
      cause: 'timeout',
      detail: `received ${bodyBytes} bytes, but the response did not finish within ${Math.round(response.latencyMs)} ms`,
    };
  }
  if (ended !== 'answered') return null;
  if (REDIRECT_STATUSES.has(status) && redirects >= REDIRECTS_MAX)
    return { cause: 'redirect-limit', detail: `more than ${REDIRECTS_MAX} redirects` };
  if (!isContentStatus(status)) return null;
  if (keepsBody && response.bodyProblem !== null) return { cause: 'body-unreadable', detail: response.bodyProblem };
  if (expected === undefined) return null;
  const cause = name === 'key' ? 'key-invalid' : 'not-media';
  // Subtitle segments are empty when there is no speech.
  if (bodyBytes === 0) return name === 'subtitles' ? null : { cause, detail: 'an empty response' };
  const problem = contentProblem(expected, response.content(), bodyBytes);
  const isRangeWrong = status === 206 && range !== null && bodyBytes !== range.length;
  if (problem === null && !isRangeWrong) return null;
  const { 'content-encoding': encoding = 'identity', 'content-type': type = '' } = response.headers;
  // The bytes of a compressed body say nothing. The content type is the last resort, because servers often mislabel media.
  if (encoding !== 'identity') return /html|json/i.test(type) ? { cause, detail: `a compressed response of type ${type}` } : null;
  if (problem !== null) return { cause, detail: problem };
  return { cause: 'range-mismatch', detail: `requested ${range?.length} bytes, but received ${bodyBytes}` };
}

const ageOf = ({ headers }: HttpResponse): number => Math.max(0, Number(headers.age) || 0);
