// The player's HTTP loader. Each load is a GET with the viewer's headers and cookies. The loader records metrics for
// every request and reports failures.

import type { ReportError } from '../base/error-fields.ts';
import { HttpClient } from '../http/client.ts';
import { complaintOf, describeResponse } from '../http/complaint.ts';
import type { CookieJar } from '../http/cookies.ts';
import { cookieSecrets } from '../http/excerpt.ts';
import { REDIRECTS } from '../http/redirect.ts';
import type { SlowLine } from '../http/slow-line.ts';
import type { Transport } from '../http/transport.ts';
import type { HttpAnswer, SharedMemory } from '../http/types.ts';
import { withoutQuery } from './addresses.ts';
import type { Channel, Loaded, Wish } from './channel.ts';
import { Doze } from './doze.ts';
import type { HlsSeries } from './metrics.ts';

export interface Viewer {
  readonly transport: Transport;
  readonly cookies: CookieJar;
  /** Header names and values, alternating. */
  readonly fields: readonly string[];
  /** Header fields for the stream's own origin, used instead of `fields`. Credentials in the URL must not be sent to other origins. */
  readonly home: { readonly origin: string; readonly fields: readonly string[] };
  readonly series: HlsSeries;
  readonly line: SlowLine | null;
  readonly delayMs: number;
  readonly memory: SharedMemory;
  readonly fail: ReportError;
  readonly broken: (cause: string, example: string) => void;
}

const REDIRECTS_MAX = 10;
const PATH_CHARACTERS = 100;
const NOTHING = new Uint8Array();
const CUT = { ended: 'cut', status: 0, bytes: 0, firstByteMs: 0, totalMs: 0, ageS: 0, text: () => '', content: () => NOTHING } as const;

export class HttpChannel implements Channel {
  readonly #viewer: Viewer;
  readonly #client: HttpClient;
  readonly #doze: Doze;
  #isGivenUp = false;

  constructor(viewer: Viewer) {
    this.#viewer = viewer;
    this.#client = new HttpClient({ transport: viewer.transport, cookies: viewer.cookies, observer: null, line: viewer.line });
    this.#doze = new Doze(viewer.transport.clock);
  }

  async get(wish: Wish): Promise<Loaded> {
    const { name, place, range, isRead, dueMs, timeoutMs, firstByteMsMax } = wish;
    const { series, transport, delayMs, memory } = this.#viewer;
    const startedMs = transport.clock.nowMs();
    this.#isGivenUp = false;
    if (delayMs > 0) await this.#doze.until(startedMs + delayMs);
    if (this.#isGivenUp) return { ...CUT, place, endMs: startedMs };
    const isPlaylist = name.startsWith('playlist');
    const headers = this.#headersOf(wish, isPlaylist);
    const request = { ...place, method: 'GET', headers, body: undefined };
    const answer = await this.#client.send(request, dueMs, {
      timeoutMs,
      firstByteMsMax,
      redirectsMax: REDIRECTS_MAX,
      body: isRead ? 'text' : 'count',
      ...(isPlaylist && { memory }),
    });
    const { status, bodyBytes, firstByteMs, endMs } = answer;
    const flaw = flawOf(wish, answer, isPlaylist);
    const isOk = answer.ended === 'answered' && isContent(status) && flaw === null;
    const ended = isOk ? 'ok' : answer.ended === 'interrupted' ? 'cut' : 'failed';
    // Players tolerate an ignored Range header, but download many times the bytes.
    const isRangeIgnored = isOk && range !== null && status === 200 && bodyBytes !== range.length;
    if (ended !== 'cut') series.request(name, answer, isOk && !isRangeIgnored);
    if (ended === 'failed') this.#complain(name, answer, flaw);
    if (isRangeIgnored)
      this.#complain(name, answer, {
        cause: 'range-ignored',
        why: `requested ${range.length} bytes, but received the whole resource of ${bodyBytes}`,
      });
    return {
      ended,
      status,
      bytes: bodyBytes,
      firstByteMs: firstByteMs - startedMs,
      totalMs: endMs - startedMs,
      endMs,
      place: answer.request,
      ageS: isOk ? ageOf(answer) : 0,
      text: () => this.#read(answer),
      content: () => answer.content(),
    };
  }

  #headersOf({ place, range, isRead }: Wish, isPlaylist: boolean): readonly string[] {
    const { home } = this.#viewer;
    const { fields } = place.origin === home.origin ? home : this.#viewer;
    if (range !== null) return [...fields, 'range', `bytes=${range.offset}-${range.offset + range.length - 1}`];
    // Media bodies are inspected as received, so they are requested without compression.
    return (isRead && !isPlaylist) || fields.includes('accept-encoding') ? fields : [...fields, 'accept-encoding', 'gzip'];
  }

  /** Releases the body, because a VOD playlist can be megabytes long and its viewer stays for hours. */
  #read(answer: HttpAnswer): string {
    const text = answer.text();
    this.#client.forgetBody();
    return text;
  }

  progress(): { readonly bytes: number; readonly firstByteMs: number } {
    const { bodyBytes, firstByteMs, dispatchedMs } = this.#client.progress;
    return { bytes: bodyBytes, firstByteMs: firstByteMs - dispatchedMs };
  }

  giveUp(): void {
    this.#isGivenUp = true;
    this.#doze.wake();
    this.#client.giveUp();
  }

  cut(): void {
    this.#client.cut();
  }

  release(): void {
    this.#client.release();
  }

  #complain(name: string, answer: HttpAnswer, flaw: Flaw | null): void {
    const { series, cookies, fail, broken } = this.#viewer;
    if (answer.ended === 'refused') {
      const { origin } = answer.request;
      series.error('target-refused');
      return fail('target-refused', `${name}: the stream refers to ${origin}, which is not among the run's targets: add it to them`);
    }
    const what = `${name} ${withoutQuery(answer.request.path).slice(0, PATH_CHARACTERS)}`;
    const { side, cause, example, fields } =
      flaw === null
        ? complaintOf(what, answer, () => describeResponse(answer, () => cookieSecrets(cookies, answer)))
        : { side: 'target', cause: flaw.cause, example: `${what}: ${flaw.why}`, fields: {} };
    series.error(cause);
    if (side === 'target') fail(cause, example, { ...fields, request: name });
    else broken(cause, example);
  }
}

interface Flaw {
  readonly cause: string;
  readonly why: string;
}

const isContent = (status: number): boolean => status === 200 || status === 206;

/** Detects errors in a response that its status does not show. */
function flawOf({ name, isRead, isClear }: Wish, answer: HttpAnswer, isPlaylist: boolean): Flaw | null {
  const { ended, status, redirects, bodyBytes } = answer;
  if (ended === 'timeout' && status !== 0) {
    return {
      cause: 'timeout',
      why: `received ${bodyBytes} bytes, but the response did not finish within ${Math.round(answer.endMs - answer.dueMs)} ms`,
    };
  }
  if (ended !== 'answered') return null;
  if (REDIRECTS.has(status) && redirects >= REDIRECTS_MAX) return { cause: 'redirect-limit', why: `more than ${REDIRECTS_MAX} redirects` };
  if (!isContent(status)) return null;
  if (isRead && answer.bodyProblem !== null) return { cause: 'body-unreadable', why: answer.bodyProblem };
  // Subtitle segments are empty when there is no speech.
  if (bodyBytes === 0 && !isPlaylist && name !== 'subtitles') return { cause: 'not-media', why: 'an empty response' };
  return isClear === true && isPage(answer) ? { cause: 'not-media', why: `an HTML page of ${bodyBytes} bytes` } : null;
}

/** Uses the first byte where possible, because servers label media with many different content types. */
const isPage = ({ leadByte, headers }: HttpAnswer): boolean =>
  headers['content-encoding'] === undefined ? leadByte === '<'.charCodeAt(0) : /^text\/html/i.test(headers['content-type'] ?? '');

const ageOf = ({ headers }: HttpAnswer): number => Math.max(0, Number(headers.age) || 0);
