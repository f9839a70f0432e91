// Tells a stream from a slow response, for requests that do not declare `stream`.

import { isStatusIn } from '../../../plan/option-schemas.ts';
import type { CompiledRequest } from '../compile-request.ts';
import type { HttpResponse } from '../types.ts';

/**
 * Whether a pending response is a stream that is still sending. A body of unknown length is a stream if its type says
 * so, or if this request has never had a complete response. Any other body that takes long is a slow response.
 */
export function isStreaming(
  { expect, recentMaxLatency }: CompiledRequest,
  response: HttpResponse,
  nowMs: number,
  pauseMs: number,
): boolean {
  if (!response.isArriving(nowMs, pauseMs) || !isStatusIn(response.status, expect)) return false;
  const { 'content-length': length, 'content-type': type = '' } = response.headers;
  return length === undefined && (recentMaxLatency.ms === 0 || type.startsWith('text/event-stream'));
}
