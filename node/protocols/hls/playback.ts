// Simulates playback without decoding. The position advances with the clock while media is buffered, stalls when the
// buffer is empty, and resumes when more has loaded. In a gap of the stream, the position advances but the picture is
// frozen, which is a stall too. There is no I/O: each call passes the current time, and the events up to that time are
// reported.

export interface PlaybackSink {
  readonly firstFrame: (atMs: number) => void;
  /** Reports a stall when playback resumes or the viewer stops. */
  readonly stalled: (forMs: number) => void;
}

/** Buffer needed to start or resume. As in browsers, it is small. */
const BUFFER_S_MIN = 0.1;
/** Duration of one frame. Shorter stalls are not reported. */
const FRAME_MS = 40;
/** Tolerance for rounded positions. */
const EPSILON_S = 0.002;

export class Playback {
  readonly #sink: PlaybackSink;
  #positionS = 0;
  /** Position of the frame on the screen. It stays behind during a gap and after a seek. */
  #shownS = 0;
  /** The gaps that have not been passed yet, in order of their start. */
  #gaps: { readonly fromS: number; readonly toS: number }[] = [];
  /** End of the buffered range. */
  #bufferedS = 0;
  #updatedAtMs = Number.NaN;
  /** Start of the current stall, or NaN while playing. */
  #stalledSinceMs = Number.NaN;
  /** True from a buffer underrun until enough has loaded. */
  #isStarved = false;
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
    this.#gaps = [];
    this.#isEndBuffered = false;
  }

  /** Marks a range without media. Playback starts after any gap at its start position. */
  addGap(fromS: number, toS: number, nowMs: number): void {
    this.#advance(nowMs);
    this.#gaps.push({ fromS, toS });
    this.#gaps.sort((one, other) => one.fromS - other.fromS);
    if (this.hasBegun) return;
    for (const gap of this.#gaps) if (gap.fromS < this.#positionS + BUFFER_S_MIN) this.#positionS = Math.max(this.#positionS, gap.toS);
    this.#gaps = this.#gaps.filter((gap) => gap.toS > this.#positionS);
    this.#bufferedS = Math.max(this.#bufferedS, this.#positionS);
  }

  shownS(nowMs: number): number {
    this.#advance(nowMs);
    return this.#shownS;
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
      this.#shownS = this.#positionS;
      this.#sink.firstFrame(nowMs);
    }
    this.#isStarved = false;
    if (this.isStalled && !this.#isInGap()) this.#resume(nowMs);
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

  #isInGap(): boolean {
    const gap = this.#gaps[0];
    return gap !== undefined && gap.fromS <= this.#positionS + EPSILON_S;
  }

  #advance(nowMs: number): void {
    // Before the first frame, the time is NaN and nothing advances.
    while (this.#updatedAtMs < nowMs) {
      const gap = this.#gaps[0];
      if (gap !== undefined && gap.toS <= this.#positionS + EPSILON_S) this.#gaps.shift();
      else if (this.#isStarved || this.#bufferedS - this.#positionS <= EPSILON_S) this.#starve(nowMs);
      else this.#moveToward(Math.min(this.#bufferedS, (this.#isInGap() ? gap?.toS : gap?.fromS) ?? this.#bufferedS), nowMs);
    }
  }

  #starve(nowMs: number): void {
    this.#isStarved = !this.#isEndBuffered;
    if (this.#isStarved || this.isStalled) this.#stall(nowMs);
    this.#updatedAtMs = nowMs;
  }

  /** The range up to `toS` is either all media or all gap. */
  #moveToward(toS: number, nowMs: number): void {
    const arrivalMs = this.#updatedAtMs + 1000 * (toS - this.#positionS);
    const untilMs = Math.min(nowMs, arrivalMs);
    const isFrozen = this.#isInGap();
    this.#positionS = arrivalMs <= nowMs ? toS : this.#positionS + (untilMs - this.#updatedAtMs) / 1000;
    if (isFrozen) this.#stall(untilMs);
    else {
      if (this.isStalled) this.#resume(this.#updatedAtMs);
      this.#playedMs += untilMs - this.#updatedAtMs;
      this.#shownS = this.#positionS;
    }
    this.#updatedAtMs = untilMs;
  }

  #stall(untilMs: number): void {
    if (!this.isStalled) this.#stalledSinceMs = this.#updatedAtMs;
    this.#stalledMs += untilMs - this.#updatedAtMs;
  }
}
