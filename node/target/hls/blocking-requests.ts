// Holds blocking requests until a playlist update or a hinted part is available (rfc8216bis, section 6.2.5.2). A
// request fails after three segment durations.

import type { ServerResponse } from 'node:http';
import type { TargetClock } from '../clock.ts';
import { type ActivityCounter, countEnd, countStart } from '../counters.ts';

export interface BlockingRequest {
  isAvailable(): boolean;
  /** Expected wall-clock time of availability. It may be later, or never. */
  readonly dueMs: number;
  onAvailable(): void;
  onTimeout(): void;
}

const SEGMENTS_MAX = 3;
/** Poll interval for an overdue resource. */
const RETRY_MS = 40;

export class BlockingRequests {
  readonly #clock: TargetClock;
  readonly #counter: ActivityCounter;
  readonly #timeoutMs: number;
  readonly #held = new Set<() => void>();

  constructor(clock: TargetClock, counter: ActivityCounter, segmentMs: number) {
    this.#clock = clock;
    this.#counter = counter;
    this.#timeoutMs = SEGMENTS_MAX * segmentMs;
  }

  /** Fails all pending requests. */
  stop(): void {
    for (const timeOut of [...this.#held]) timeOut();
  }

  hold(response: ServerResponse, request: BlockingRequest): void {
    if (request.isAvailable()) return request.onAvailable();
    const clock = this.#clock;
    const deadlineMs = clock.nowMs() + this.#timeoutMs;
    let cancel = (): void => {};
    const cleanup = (): void => {
      cancel();
      this.#held.delete(timeOut);
      response.off('close', cleanup);
      countEnd(this.#counter);
    };
    const timeOut = (): void => {
      cleanup();
      request.onTimeout();
    };
    const poll = (): void => {
      if (request.isAvailable()) {
        cleanup();
        request.onAvailable();
      } else if (clock.nowMs() >= deadlineMs) timeOut();
      else {
        const waitMs = request.dueMs - clock.epochMs - clock.nowMs();
        cancel = clock.after(waitMs > 0 ? Math.ceil(waitMs) : RETRY_MS, poll);
      }
    };
    countStart(this.#counter);
    this.#held.add(timeOut);
    response.once('close', cleanup);
    poll();
  }
}
