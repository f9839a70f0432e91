// Holds blocking requests until a playlist update or a hinted part is available (rfc8216bis, section 6.2.5.2). A
// request fails after three segment durations.

import type { ServerResponse } from 'node:http';
import type { TargetClock } from '../clock.ts';
import { type ActivityCounter, countEnd, countStart } from '../counters.ts';

export interface BlockingRequest {
  isAvailable(): boolean;
  /** Expected wall-clock time of availability. It may be later, or never. */
  readonly dueMs: number;
  then(): void;
  giveUp(): void;
}

const SEGMENTS_MAX = 3;
/** Poll interval for an overdue resource. */
const RETRY_MS = 40;

export class BlockingRequests {
  readonly #clock: TargetClock;
  readonly #tally: ActivityCounter;
  readonly #msMax: number;
  readonly #held = new Set<() => void>();

  constructor(clock: TargetClock, tally: ActivityCounter, segmentMs: number) {
    this.#clock = clock;
    this.#tally = tally;
    this.#msMax = SEGMENTS_MAX * segmentMs;
  }

  /** Fails all pending requests. */
  stop(): void {
    for (const release of [...this.#held]) release();
  }

  hold(response: ServerResponse, awaited: BlockingRequest): void {
    if (awaited.isAvailable()) return awaited.then();
    const clock = this.#clock;
    const untilMs = clock.nowMs() + this.#msMax;
    let cancel = (): void => {};
    const leave = (): void => {
      cancel();
      this.#held.delete(release);
      response.off('close', leave);
      countEnd(this.#tally);
    };
    const release = (): void => {
      leave();
      awaited.giveUp();
    };
    const poll = (): void => {
      if (awaited.isAvailable()) {
        leave();
        awaited.then();
      } else if (clock.nowMs() >= untilMs) release();
      else {
        const waitMs = awaited.dueMs - clock.epochMs - clock.nowMs();
        cancel = clock.after(waitMs > 0 ? Math.ceil(waitMs) : RETRY_MS, poll);
      }
    };
    countStart(this.#tally);
    this.#held.add(release);
    response.once('close', leave);
    poll();
  }
}
