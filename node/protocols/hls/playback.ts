// Simulates playback without decoding. The position advances with the clock while media is buffered, stalls when the
// buffer is empty, and resumes when more has loaded. There is no I/O: each call passes the current time, and the events
// up to that time are reported.

export interface PlaybackSink {
  readonly firstFrame: (atMs: number) => void;
  /** Reports a stall when playback resumes or the viewer stops. */
  readonly stalled: (forMs: number) => void;
}

/** Buffer needed to start or resume. As in browsers, it is small. */
const BUFFER_S_MIN = 0.1;
/** Duration of one frame. Shorter stalls are not reported. */
const FRAME_MS = 40;

export class Playback {
  readonly #sink: PlaybackSink;
  #positionS = 0;
  /** End of the buffered range. */
  #bufferedS = 0;
  #updatedAtMs = Number.NaN;
  /** Start of the current stall, or NaN while playing. */
  #stalledSinceMs = Number.NaN;
  #isEndBuffered = false;
  /** Time spent playing and stalled since the last call of takeTimes. */
  #playedMs = 0;
  #stalledMs = 0;

  constructor(sink: PlaybackSink) {
    this.#sink = sink;
  }

  get hasBegun(): boolean {
    return !Number.isNaN(this.#updatedAtMs);
  }

  get isStalled(): boolean {
    return !Number.isNaN(this.#stalledSinceMs);
  }

  /** Before the first frame, sets the start position. Later, seeks and stalls until media is buffered at the new position. */
  seek(positionS: number, nowMs: number): void {
    this.#advance(nowMs);
    this.#positionS = positionS;
    this.#bufferedS = positionS;
    this.#isEndBuffered = false;
  }

  /** Skips a gap in the stream. The buffer level does not change. */
  skip(lengthS: number, nowMs: number): void {
    this.#advance(nowMs);
    this.#positionS += lengthS;
    this.#bufferedS += lengthS;
  }

  /** Returns the start of the current stall, or `nowMs` while playing. */
  stalledSinceMs(nowMs: number): number {
    this.#advance(nowMs);
    return this.isStalled ? this.#stalledSinceMs : nowMs;
  }

  positionS(nowMs: number): number {
    this.#advance(nowMs);
    return this.#positionS;
  }

  /** Extends the buffer to `untilS`. `isEndOfStream` means that no media follows. */
  bufferUntil(untilS: number, isEndOfStream: boolean, nowMs: number): void {
    this.#advance(nowMs);
    this.#bufferedS = Math.max(this.#bufferedS, untilS);
    this.#isEndBuffered = isEndOfStream;
    const isEnough = this.#bufferedS - this.#positionS >= BUFFER_S_MIN;
    if (!isEnough) return;
    if (!this.hasBegun) {
      this.#updatedAtMs = nowMs;
      this.#sink.firstFrame(nowMs);
    } else if (this.isStalled) this.#resume(nowMs);
  }

  /** Returns the forward buffer, in seconds. */
  bufferedAheadS(nowMs: number): number {
    this.#advance(nowMs);
    return this.#bufferedS - this.#positionS;
  }

  /** Returns true if the stream has been played to its end. */
  isAtEnd(nowMs: number): boolean {
    return this.#isEndBuffered && this.hasBegun && this.bufferedAheadS(nowMs) < BUFFER_S_MIN;
  }

  /** Returns the time spent playing and stalled since the last call. */
  takeTimes(nowMs: number): { readonly playedMs: number; readonly stalledMs: number } {
    this.#advance(nowMs);
    const times = { playedMs: this.#playedMs, stalledMs: this.#stalledMs };
    this.#playedMs = 0;
    this.#stalledMs = 0;
    return times;
  }

  /** Stops playback and reports any stall in progress. */
  end(nowMs: number): void {
    this.#advance(nowMs);
    if (this.isStalled) this.#resume(nowMs);
  }

  #resume(nowMs: number): void {
    if (nowMs - this.#stalledSinceMs >= FRAME_MS) this.#sink.stalled(nowMs - this.#stalledSinceMs);
    this.#stalledSinceMs = Number.NaN;
  }

  #advance(nowMs: number): void {
    if (!this.hasBegun || nowMs <= this.#updatedAtMs) return;
    const elapsedMs = nowMs - this.#updatedAtMs;
    const bufferedMs = Math.max(0, (this.#bufferedS - this.#positionS) * 1000);
    const playedMs = this.isStalled ? 0 : Math.min(elapsedMs, bufferedMs);
    if (!this.isStalled && playedMs < elapsedMs && !this.#isEndBuffered) this.#stalledSinceMs = this.#updatedAtMs + playedMs;
    this.#positionS += playedMs / 1000;
    this.#playedMs += playedMs;
    if (this.isStalled) this.#stalledMs += elapsedMs - playedMs;
    this.#updatedAtMs = nowMs;
  }
}
