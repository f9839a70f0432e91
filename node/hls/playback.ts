// Simulates playback without decoding. The position advances with the clock while media is buffered, stalls when the
// buffer is empty, and resumes when more has loaded. There is no I/O: each call passes the current time, and the events
// up to that time are reported.

export interface PlaybackSink {
  readonly firstFrame: (atMs: number) => void;
  /** Reports a stall when playback resumes or the viewer stops. */
  readonly stalled: (forMs: number) => void;
}

/** Buffer needed to start or resume. As in browsers, it is small. */
const ENOUGH_S = 0.1;
/** Duration of one frame. Shorter stalls are not reported. */
const FRAME_MS = 40;

export class Playback {
  readonly #sink: PlaybackSink;
  #positionS = 0;
  /** End of the buffered range. */
  #readyS = 0;
  #atMs = Number.NaN;
  /** Start of the current stall, or NaN while playing. */
  #stillMs = Number.NaN;
  #isOver = false;
  /** Time spent playing and stalled since the last call of takeTimes. */
  #movedMs = 0;
  #stoodMs = 0;

  constructor(sink: PlaybackSink) {
    this.#sink = sink;
  }

  get hasBegun(): boolean {
    return !Number.isNaN(this.#atMs);
  }

  get isStill(): boolean {
    return !Number.isNaN(this.#stillMs);
  }

  /** Before the first frame, sets the start position. Later, seeks and stalls until media is buffered at the new position. */
  seek(positionS: number, nowMs: number): void {
    this.#go(nowMs);
    this.#positionS = positionS;
    this.#readyS = positionS;
    this.#isOver = false;
  }

  /** Skips a gap in the stream. The buffer level does not change. */
  skip(lengthS: number, nowMs: number): void {
    this.#go(nowMs);
    this.#positionS += lengthS;
    this.#readyS += lengthS;
  }

  /** Returns the start of the current stall, or `nowMs` while playing. */
  stillSinceMs(nowMs: number): number {
    this.#go(nowMs);
    return this.isStill ? this.#stillMs : nowMs;
  }

  positionS(nowMs: number): number {
    this.#go(nowMs);
    return this.#positionS;
  }

  /** Extends the buffer to `untilS`. `isAll` means that this is the end of the stream. */
  ready(untilS: number, isAll: boolean, nowMs: number): void {
    this.#go(nowMs);
    this.#readyS = Math.max(this.#readyS, untilS);
    this.#isOver = isAll;
    const isEnough = this.#readyS - this.#positionS >= ENOUGH_S;
    if (!isEnough) return;
    if (!this.hasBegun) {
      this.#atMs = nowMs;
      this.#sink.firstFrame(nowMs);
    } else if (this.isStill) this.#goOn(nowMs);
  }

  /** Returns the forward buffer, in seconds. */
  aheadS(nowMs: number): number {
    this.#go(nowMs);
    return this.#readyS - this.#positionS;
  }

  /** Returns true if the stream has been played to its end. */
  isAtEnd(nowMs: number): boolean {
    return this.#isOver && this.hasBegun && this.aheadS(nowMs) < ENOUGH_S;
  }

  /** Returns the time spent playing and stalled since the last call. */
  takeTimes(nowMs: number): { readonly movedMs: number; readonly stoodMs: number } {
    this.#go(nowMs);
    const times = { movedMs: this.#movedMs, stoodMs: this.#stoodMs };
    this.#movedMs = 0;
    this.#stoodMs = 0;
    return times;
  }

  /** Stops playback and reports any stall in progress. */
  end(nowMs: number): void {
    this.#go(nowMs);
    if (this.isStill) this.#goOn(nowMs);
  }

  #goOn(nowMs: number): void {
    if (nowMs - this.#stillMs >= FRAME_MS) this.#sink.stalled(nowMs - this.#stillMs);
    this.#stillMs = Number.NaN;
  }

  #go(nowMs: number): void {
    if (!this.hasBegun || nowMs <= this.#atMs) return;
    const passedMs = nowMs - this.#atMs;
    const leftMs = Math.max(0, (this.#readyS - this.#positionS) * 1000);
    const movedMs = this.isStill ? 0 : Math.min(passedMs, leftMs);
    if (!this.isStill && movedMs < passedMs && !this.#isOver) this.#stillMs = this.#atMs + movedMs;
    this.#positionS += movedMs / 1000;
    this.#movedMs += movedMs;
    if (this.isStill) this.#stoodMs += passedMs - movedMs;
    this.#atMs = nowMs;
  }
}
