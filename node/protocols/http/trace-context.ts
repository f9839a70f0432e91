// Creates the `traceparent` header of W3C Trace Context (section 3.2) for HTTP requests and WebSocket handshakes. The IDs
// and the sampling decision come from the system's random source, because seeded ones would repeat in the next run.

import { randomFillSync } from 'node:crypto';
import type { TraceContextOptions } from '../../plan/scenario-types.ts';

export const TRACEPARENT = 'traceparent';
const TRACE_ID_BYTES = 16;
const PARENT_ID_BYTES = 8;

/** One call to the random source serves about 150 requests. */
const pool = Buffer.alloc(4096);
let usedBytes = pool.length;

/** Returns the offset of `count` unused random bytes in the pool. */
function takeBytes(count: number): number {
  if (usedBytes + count > pool.length) {
    randomFillSync(pool);
    usedBytes = 0;
  }
  usedBytes += count;
  return usedBytes - count;
}

function randomId(bytes: number): string {
  const offset = takeBytes(bytes);
  const id = pool.toString('hex', offset, offset + bytes);
  // An ID of all zeros is invalid.
  return /[^0]/.test(id) ? id : randomId(bytes);
}

export function startTrace({ sampling }: TraceContextOptions): string {
  const isSampled = pool.readUInt32LE(takeBytes(4)) < sampling * 2 ** 32;
  return `00-${randomId(TRACE_ID_BYTES)}-${randomId(PARENT_ID_BYTES)}-${isSampled ? '01' : '00'}`;
}

/** Returns the header for a further request of the same trace. */
export function continueTrace(traceparent: string): string {
  const [version, traceId, , flags] = traceparent.split('-');
  return `${version}-${traceId}-${randomId(PARENT_ID_BYTES)}-${flags}`;
}

/** `headers` holds alternating names and values. */
export function traceparentIn(headers: readonly string[]): string | undefined {
  for (let index = 0; index < headers.length; index += 2) if (headers[index]?.toLowerCase() === TRACEPARENT) return headers[index + 1];
  return undefined;
}

/** Adds the header, unless the user has set it. */
export const withTraceparent = (headers: readonly string[], traceparent: string | undefined): readonly string[] =>
  traceparent === undefined || traceparentIn(headers) !== undefined ? headers : [...headers, TRACEPARENT, traceparent];
