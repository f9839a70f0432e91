// Detects media that arrives more slowly than it plays, which leaves no gap in the sequence numbers. It compares a
// stream's RTP timestamps with their arrival times, behind a playout buffer that absorbs jitter.

/** Also covers the timestamp reordering of B-frames. */
const BUFFER_MS = 300;

export class PlayoutPace {
  #bufferedMs = BUFFER_MS;
  #timestamp = 0;
  #arrivalMs = Number.NaN;

  /** Takes the newest timestamp and its arrival time. Returns how long the buffer was empty since the last call. */
  starvedMs(timestamp: number, arrivalMs: number, clockRateHz: number): number {
    const mediaMs = (((timestamp - this.#timestamp) | 0) * 1000) / clockRateHz;
    // The first timestamp has no predecessor, and one that jumps back comes from a new source.
    const isContinuous = !Number.isNaN(arrivalMs - this.#arrivalMs) && mediaMs > -BUFFER_MS;
    const levelMs = isContinuous ? this.#bufferedMs + mediaMs - (arrivalMs - this.#arrivalMs) : BUFFER_MS;
    this.#bufferedMs = Math.max(0, Math.min(BUFFER_MS, levelMs));
    this.#timestamp = timestamp;
    this.#arrivalMs = arrivalMs;
    return Math.max(0, -levelMs);
  }
}
