// What a viewer sees, reckoned: a picture that goes on with the clock as long as there is something behind it, stops
// where that ends, and goes on when more has come. Nothing is decoded. Without I/O: moments come in, and whatever
// happened up to then is told.

export interface PlaybackSink {
  readonly firstFrame: (atMs: number) => void;
  /** The picture stood still; told when it goes on, or when nobody waits any more. */
  readonly stalled: (forMs: number) => void;
}

/** As browsers do, go on with little. */
const ENOUGH_S = 0.1;
/** Every picture stands for so long. */
const FRAME_MS = 40;

export class Playback {
  readonly #sink: PlaybackSink;
  #positionS = 0;
  /** Up to here there is something to play. */
  #readyS = 0;
  #atMs = Number.NaN;
  /** Since when the picture stands still; NaN while it moves. */
  #stillMs = Number.NaN;
  #isOver = false;
  /** Since the last look at them. */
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

  /** Before the first picture: where it will be. Later: a jump, after which the picture stands until there is something. */
  seek(positionS: number, nowMs: number): void {
    this.#go(nowMs);
    this.#positionS = positionS;
    this.#readyS = positionS;
    this.#isOver = false;
  }

  /** So much of the stream is missing, and is jumped over: it adds nothing to what there is to play. */
  skip(lengthS: number, nowMs: number): void {
    this.#go(nowMs);
    this.#positionS += lengthS;
    this.#readyS += lengthS;
  }

  /** Now, when the picture moves. */
  stillSinceMs(nowMs: number): number {
    this.#go(nowMs);
    return this.isStill ? this.#stillMs : nowMs;
  }

  positionS(nowMs: number): number {
    this.#go(nowMs);
    return this.#positionS;
  }

  /** There is something to play up to here; `isAll`: and nothing more to come. */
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

  /** How much there is in front of the picture. */
  aheadS(nowMs: number): number {
    this.#go(nowMs);
    return this.#readyS - this.#positionS;
  }

  /** Everything there was has been seen. */
  isAtEnd(nowMs: number): boolean {
    return this.#isOver && this.hasBegun && this.aheadS(nowMs) < ENOUGH_S;
  }

  /** How long the picture moved and stood since the last call. */
  takeTimes(nowMs: number): { readonly movedMs: number; readonly stoodMs: number } {
    this.#go(nowMs);
    const times = { movedMs: this.#movedMs, stoodMs: this.#stoodMs };
    this.#movedMs = 0;
    this.#stoodMs = 0;
    return times;
  }

  /** Nobody looks any more. */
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
