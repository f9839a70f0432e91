// Receives the videos that a forwarding bridge (SFU) sends on additional m-lines, one for each other participant. Each
// is measured as a stream of its own, and the worst one stands for the call's video in the delivery account.

import { mergeTotals, NOTHING_RECEIVED, type ReceivedTotals } from '../clients/call-stats.ts';
import type { MediaStream } from '../media/engine/engine-types.ts';

export interface ForwardedLine {
  /** Differs if the source, format or SRTP key does. */
  readonly key: string;
  readonly open: (onUsable: (ratio: number | null) => void) => MediaStream;
}

export class ForwardedVideos {
  readonly #streams = new Map<string, MediaStream>();
  /** The usable fraction of each stream's last interval. */
  readonly #ratios = new Map<string, number>();
  readonly #onUsable: (ratio: number | null) => void;
  #closed = NOTHING_RECEIVED;

  constructor(onUsable: (ratio: number | null) => void) {
    this.#onUsable = onUsable;
  }

  get streams(): MediaStream[] {
    return [...this.#streams.values()];
  }

  /** Opens the lines that are new, and closes those that are gone. */
  setLines(lines: readonly ForwardedLine[]): void {
    for (const [key, stream] of this.#streams) {
      if (lines.some((line) => line.key === key)) continue;
      this.#closed = mergeTotals([this.#closed, stream.close()]);
      this.#streams.delete(key);
    }
    for (const key of this.#ratios.keys()) if (!this.#streams.has(key)) this.#ratios.delete(key);
    for (const { key, open } of lines) {
      if (this.#streams.has(key)) continue;
      const stream = open((ratio) => this.#measure(key, ratio));
      stream.setSending(false);
      this.#streams.set(key, stream);
    }
  }

  totals(): ReceivedTotals {
    return mergeTotals([this.#closed, ...this.streams.map((stream) => stream.totals())]);
  }

  #measure(key: string, ratio: number | null): void {
    if (ratio === null) this.#ratios.delete(key);
    else this.#ratios.set(key, ratio);
    this.#onUsable(this.#ratios.size === 0 ? null : Math.min(...this.#ratios.values()));
  }
}
