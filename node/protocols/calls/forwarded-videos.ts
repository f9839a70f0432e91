// Receives the videos that a forwarding bridge (SFU) sends on additional m-lines, one for each other participant. Each
// is measured as a stream of its own, and the worst one stands for the call's video in the delivery account.

import { mergeTotals, NOTHING_RECEIVED, type ReceivedTotals } from '../clients/call-stats.ts';
import type { MediaStream, MediaStreamInit } from '../media/engine/engine-types.ts';
import { keysOf, type NegotiatedStream } from './negotiated-stream.ts';

export interface ForwardedVideosInit {
  readonly openStream: (line: NegotiatedStream, overrides: Partial<MediaStreamInit>) => MediaStream;
  readonly onUsable: (ratio: number | null) => void;
}

/** Differs if the source, format or SRTP key does. */
const lineKeyOf = (line: NegotiatedStream): string => JSON.stringify([line.remote, line.receivePayloadTypes, keysOf(line)]);

export class ForwardedVideos {
  readonly #streams = new Map<string, MediaStream>();
  /** The usable fraction of each stream's last interval. */
  readonly #ratios = new Map<string, number>();
  readonly #init: ForwardedVideosInit;
  #closed = NOTHING_RECEIVED;

  constructor(init: ForwardedVideosInit) {
    this.#init = init;
  }

  /** Opens the lines that are new, and closes those that are gone. */
  setLines(lines: readonly NegotiatedStream[]): void {
    const keys = new Set(lines.map(lineKeyOf));
    for (const [key, stream] of this.#streams) {
      if (keys.has(key)) continue;
      this.#closed = mergeTotals([this.#closed, stream.close()]);
      this.#streams.delete(key);
    }
    for (const key of this.#ratios.keys()) if (!this.#streams.has(key)) this.#ratios.delete(key);
    for (const line of lines) {
      const key = lineKeyOf(line);
      if (this.#streams.has(key)) continue;
      const stream = this.#init.openStream(line, {
        script: null,
        onUsable: (direction, ratio) => direction === 'in' && this.#measure(key, ratio),
      });
      stream.setSending(false);
      this.#streams.set(key, stream);
    }
  }

  /** Sets whether silence counts as loss. */
  setExpecting(isExpecting: boolean): void {
    for (const stream of this.#streams.values()) stream.setExpecting(isExpecting);
  }

  sendBye(): void {
    for (const stream of this.#streams.values()) stream.sendBye();
  }

  totals(): ReceivedTotals {
    return mergeTotals([this.#closed, ...this.#streams.values().map((stream) => stream.totals())]);
  }

  #measure(key: string, ratio: number | null): void {
    if (ratio === null) this.#ratios.delete(key);
    else this.#ratios.set(key, ratio);
    this.#init.onUsable(this.#ratios.size === 0 ? null : Math.min(...this.#ratios.values()));
  }
}
