// Sends HLS responses with CDN-style headers: complete, as a byte range, throttled or truncated. It writes directly to
// Node's response, because framework overhead matters at thousands of viewers per core.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock } from '../clock.ts';
import { type HlsStats, tick } from '../counters.ts';
import type { Kept } from './media.ts';

export interface Parcel {
  /** `all` for resources that belong to no rendition. */
  readonly rendition: string;
  readonly kind: string;
  readonly type: string;
  /** The cached contents shared by all viewers. */
  readonly kept: Kept;
  /** Overrides the cached bytes for this viewer. */
  readonly bytes?: Buffer;
  readonly maxAgeSeconds: number;
  readonly encoding?: 'gzip';
  readonly cookie?: string;
  /** Whether byte ranges may be requested. */
  readonly isMedia?: boolean;
}

export interface Manner {
  readonly kbps: number | null;
  readonly isShort: boolean;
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
function openTo({ headers }: IncomingMessage): string[] {
  const { origin } = headers;
  return origin === undefined
    ? ['access-control-allow-origin', '*']
    : ['access-control-allow-origin', origin, 'access-control-allow-credentials', 'true', 'vary', 'origin'];
}

function trickle(response: ServerResponse, bytes: Buffer, kbps: number, clock: Clock): void {
  const stepBytes = Math.max(1, Math.round((kbps * STEP_MS) / 8));
  let sent = 0;
  const step = (): void => {
    if (response.destroyed) return;
    const piece = bytes.subarray(sent, sent + stepBytes);
    sent += piece.length;
    if (sent >= bytes.length) return void response.end(piece);
    response.write(piece);
    clock.after(STEP_MS, step);
  };
  step();
}

export class Sender {
  readonly #clock: Clock;
  readonly #stats: HlsStats;
  /** Resources that were already served. The first response for each is a cache miss. */
  #seen = new WeakSet<Kept>();

  constructor(clock: Clock, stats: HlsStats) {
    this.#clock = clock;
    this.#stats = stats;
  }

  refuse(request: IncomingMessage, response: ServerResponse, status: number, reason: string): void {
    tick(this.#stats.refused, status);
    const body = `${reason}\n`;
    const headers = ['content-type', 'text/plain', 'content-length', String(body.length), 'cache-control', 'no-store', ...openTo(request)];
    response.writeHead(status, headers).end(body);
  }

  /** Responds to a CORS preflight request. */
  allow(request: IncomingMessage, response: ServerResponse): void {
    const allowed = [
      'access-control-allow-methods',
      'GET, HEAD',
      'access-control-allow-headers',
      'range',
      'access-control-max-age',
      '86400',
    ];
    response.writeHead(204, [...openTo(request), ...allowed]).end();
  }

  send(request: IncomingMessage, response: ServerResponse, parcel: Parcel, { kbps, isShort }: Manner): void {
    const { kept } = parcel;
    const whole = parcel.bytes ?? kept.bytes;
    const range = parcel.isMedia === true ? rangeOf(request.headers.range, whole.length) : undefined;
    if (range === null) return this.refuse(request, response, 416, 'the range is beyond the end of the resource');
    const bytes = range === undefined ? whole : whole.subarray(...range);
    const isMiss = !this.#seen.has(kept);
    if (isMiss) this.#seen.add(kept);
    const headers = [
      ...['content-type', parcel.type, 'content-length', String(bytes.length)],
      ...['cache-control', parcel.maxAgeSeconds === 0 ? 'no-cache' : `max-age=${parcel.maxAgeSeconds}`],
      ...['age', String(Math.floor((this.#clock.nowMs() - kept.madeAtMs) / 1_000)), 'x-cache', isMiss ? 'MISS' : 'HIT'],
      ...openTo(request),
    ];
    if (parcel.isMedia === true) headers.push('accept-ranges', 'bytes');
    if (range !== undefined) headers.push('content-range', `bytes ${range[0]}-${range[1] - 1}/${whole.length}`);
    if (parcel.encoding !== undefined) headers.push('content-encoding', parcel.encoding);
    if (parcel.cookie !== undefined) headers.push('set-cookie', parcel.cookie);
    response.writeHead(range === undefined ? 200 : 206, headers);
    if (request.method === 'HEAD') return void response.end();
    response.once('close', () => this.#count(parcel, response, bytes.length));
    if (isShort) response.write(bytes.subarray(0, bytes.length / 2), () => response.destroy());
    else if (kbps !== null) trickle(response, bytes, kbps, this.#clock);
    else response.end(bytes);
  }

  #count({ rendition, kind }: Parcel, { writableFinished }: ServerResponse, bytes: number): void {
    if (!writableFinished) {
      this.#stats.aborted += 1;
      return;
    }
    this.#stats.served[rendition] ??= {};
    tick(this.#stats.served[rendition], kind);
    this.#stats.bytesOut[rendition] = (this.#stats.bytesOut[rendition] ?? 0) + bytes;
  }
}
