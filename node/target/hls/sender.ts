// Sends HLS responses with CDN-style headers: complete, as a byte range, throttled or truncated. It writes directly to
// Node's response, because framework overhead matters at thousands of viewers per core.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { TargetClock } from '../clock.ts';
import { type HlsStats, incrementCount } from '../counters.ts';
import type { CachedMedia } from './media.ts';

export interface HlsResponse {
  /** `all` for resources that belong to no rendition. */
  readonly rendition: string;
  readonly kind: string;
  readonly type: string;
  /** The cached contents shared by all viewers. */
  readonly cached: CachedMedia;
  /** Overrides the cached bytes for this viewer. */
  readonly bytes?: Buffer;
  readonly maxAgeSeconds: number;
  readonly encoding?: 'gzip';
  readonly cookie?: string;
  /** Whether byte ranges may be requested. */
  readonly isMedia?: boolean;
}

export interface HttpExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

interface DeliveryOptions {
  readonly kbps?: number | null;
  readonly isTruncated?: boolean;
}

const STEP_MS = 100;

/**
 * Parses a single byte range (RFC 9110, section 14.1.2). Returns undefined if there is no usable range, and null if it
 * is unsatisfiable.
 */
export function rangeOf(header: string | undefined, length: number): readonly [first: number, end: number] | null | undefined {
  const [, from = '', to = ''] = /^bytes=(\d*)-(\d*)$/.exec(header ?? '') ?? [];
  if (from === '' && to === '') return undefined;
  const first = from === '' ? Math.max(0, length - Number(to)) : Number(from);
  const end = from === '' || to === '' ? length : Math.min(length, Number(to) + 1);
  return first < end ? [first, end] : null;
}

/** Returns the CORS headers. A cross-origin player sends cookies only if its origin is named explicitly. */
function corsHeaders({ headers }: IncomingMessage): string[] {
  const { origin } = headers;
  return origin === undefined
    ? ['access-control-allow-origin', '*']
    : ['access-control-allow-origin', origin, 'access-control-allow-credentials', 'true', 'vary', 'origin'];
}

function sendThrottled(response: ServerResponse, bytes: Buffer, kbps: number, clock: TargetClock): void {
  const stepBytes = Math.max(1, Math.round((kbps * STEP_MS) / 8));
  let sent = 0;
  const step = (): void => {
    if (response.destroyed) return;
    const chunk = bytes.subarray(sent, sent + stepBytes);
    sent += chunk.length;
    if (sent >= bytes.length) return void response.end(chunk);
    response.write(chunk);
    clock.after(STEP_MS, step);
  };
  step();
}

export class HlsSender {
  readonly #clock: TargetClock;
  readonly #stats: HlsStats;
  /** Resources that were already served. The first response for each is a cache miss. */
  #seen = new WeakSet<CachedMedia>();

  constructor(clock: TargetClock, stats: HlsStats) {
    this.#clock = clock;
    this.#stats = stats;
  }

  reject({ request, response }: HttpExchange, status: number, reason: string): void {
    incrementCount(this.#stats.refused, status);
    const body = `${reason}\n`;
    const headers = ['content-type', 'text/plain', 'content-length', String(body.length), 'cache-control', 'no-store'];
    response.writeHead(status, [...headers, ...corsHeaders(request)]).end(body);
  }

  /** Responds to a CORS preflight request. */
  preflight({ request, response }: HttpExchange): void {
    const allowed = [
      'access-control-allow-methods',
      'GET, HEAD',
      'access-control-allow-headers',
      'range',
      'access-control-max-age',
      '86400',
    ];
    response.writeHead(204, [...corsHeaders(request), ...allowed]).end();
  }

  send(exchange: HttpExchange, content: HlsResponse, { kbps = null, isTruncated }: DeliveryOptions = {}): void {
    const { request, response } = exchange;
    const { cached } = content;
    const fullBody = content.bytes ?? cached.bytes;
    const range = content.isMedia === true ? rangeOf(request.headers.range, fullBody.length) : undefined;
    if (range === null) return this.reject(exchange, 416, 'the range is beyond the end of the resource');
    const bytes = range === undefined ? fullBody : fullBody.subarray(...range);
    const isMiss = !this.#seen.has(cached);
    if (isMiss) this.#seen.add(cached);
    const headers = [
      ...['content-type', content.type, 'content-length', String(bytes.length)],
      ...['cache-control', content.maxAgeSeconds === 0 ? 'no-cache' : `max-age=${content.maxAgeSeconds}`],
      ...['age', String(Math.floor((this.#clock.nowMs() - cached.madeAtMs) / 1_000)), 'x-cache', isMiss ? 'MISS' : 'HIT'],
      ...corsHeaders(request),
    ];
    if (content.isMedia === true) headers.push('accept-ranges', 'bytes');
    if (range !== undefined) headers.push('content-range', `bytes ${range[0]}-${range[1] - 1}/${fullBody.length}`);
    if (content.encoding !== undefined) headers.push('content-encoding', content.encoding);
    if (content.cookie !== undefined) headers.push('set-cookie', content.cookie);
    response.writeHead(range === undefined ? 200 : 206, headers);
    if (request.method === 'HEAD') return void response.end();
    response.once('close', () => this.#count(content, response, bytes.length));
    if (isTruncated) response.write(bytes.subarray(0, bytes.length / 2), () => response.destroy());
    else if (kbps !== null) sendThrottled(response, bytes, kbps, this.#clock);
    else response.end(bytes);
  }

  #count({ rendition, kind }: HlsResponse, { writableFinished }: ServerResponse, bytes: number): void {
    if (!writableFinished) {
      this.#stats.aborted += 1;
      return;
    }
    this.#stats.served[rendition] ??= {};
    incrementCount(this.#stats.served[rendition], kind);
    incrementCount(this.#stats.bytesOut, rendition, bytes);
  }
}
