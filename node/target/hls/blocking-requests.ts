// Holds blocking requests until a playlist update or a hinted part is available (rfc8216bis, section 6.2.5.2). A
// request fails after three segment durations.

import type { TargetClock } from '../clock.ts';
import { type ActivityCounter, countEnd, countStart } from '../counters.ts';
import type { HlsSender, HttpExchange } from './sender.ts';

const SEGMENTS_MAX = 3;
/** Poll interval for an overdue resource. */
const RETRY_MS = 40;

export class BlockingRequests {
  readonly #clock: TargetClock;
  readonly #counter: ActivityCounter;
  readonly #sender: HlsSender;
  readonly #timeoutMs: number;
  readonly #held = new Set<() => void>();

  constructor(clock: TargetClock, counter: ActivityCounter, sender: HlsSender, segmentMs: number) {
    this.#clock = clock;
    this.#counter = counter;
    this.#sender = sender;
    this.#timeoutMs = SEGMENTS_MAX * segmentMs;
  }

  /** Fails all pending requests. */
  stop(): void {
    for (const timeOut of [...this.#held]) timeOut();
  }

  /** `dueMs` is the expected wall-clock time of availability. It may be later, or never. */
  hold(exchange: HttpExchange, dueMs: number, isAvailable: () => boolean, onAvailable: () => void): void {
    if (isAvailable()) return onAvailable();
    const clock = this.#clock;
    const deadlineMs = clock.nowMs() + this.#timeoutMs;
    let cancel = (): void => {};
    const cleanup = (): void => {
      cancel();
      this.#held.delete(timeOut);
      exchange.response.off('close', cleanup);
      countEnd(this.#counter);
    };
    const timeOut = (): void => {
      cleanup();
      this.#sender.reject(exchange, 503, 'the resource did not become available in time');
    };
    const poll = (): void => {
      if (isAvailable()) {
        cleanup();
        onAvailable();
      } else if (clock.nowMs() >= deadlineMs) timeOut();
      else {
        const waitMs = dueMs - clock.epochMs - clock.nowMs();
        cancel = clock.after(waitMs > 0 ? Math.ceil(waitMs) : RETRY_MS, poll);
      }
    };
    countStart(this.#counter);
    this.#held.add(timeOut);
    exchange.response.once('close', cleanup);
    poll();
  }
}
