// The identity that a member of a verified meeting puts into its video, as stamps (send-stamp.ts) and as visual marks
// (visual-marks.ts). It also notes what has really been sent, because viewers may expect nothing else.

import { COLOR_FRAMES, COLOR_MS, ColorSequence } from './visual-marks.ts';

/** A color begins with the frame that is nearest to its time, so that frames add no bias to the measured delay. */
const HALF_FRAME_MS = COLOR_MS / COLOR_FRAMES / 2;
/** A color that begins later may be too short for a bridge to show. */
const COLOR_LATE_MS_MAX = 150;
/** A stamp waits for a frame that can carry it. */
const STAMP_LATE_MS_MAX = 1_000;

/** The group of pictures of the marked clip to send, and the clock time from which frames belong to the next one. */
export interface PictureGroup {
  readonly index: number;
  readonly untilMs: number;
}

export interface CameraInit {
  readonly sender: number;
  readonly stampIntervalMs: number;
  /** Whether a file that has no room for stamps gains filler. */
  readonly addsFiller: boolean;
  readonly runStartMs: number;
  /** Returns the time from the start of the run. */
  readonly nowMs: () => number;
}

export class Camera {
  readonly sender: number;
  readonly stampIntervalMs: number;
  readonly addsFiller: boolean;
  readonly #init: CameraInit;
  readonly #colors: ColorSequence;
  #stampedMs = Number.NEGATIVE_INFINITY;
  #step = Number.NEGATIVE_INFINITY;
  /** Since then, every color has begun on time. */
  #markingSinceMs = 0;

  constructor(init: CameraInit) {
    this.sender = init.sender;
    this.stampIntervalMs = init.stampIntervalMs;
    this.addsFiller = init.addsFiller;
    this.#init = init;
    this.#colors = new ColorSequence(init.sender);
  }

  get isStamping(): boolean {
    return this.#init.nowMs() - this.#stampedMs <= this.stampIntervalMs + STAMP_LATE_MS_MAX;
  }

  /** `sinceMs` is a time from the start of the run. */
  hasMarkedSince(sinceMs: number): boolean {
    return this.#markingSinceMs <= sinceMs && !this.#isNextColorLate();
  }

  noteStamp(): void {
    this.#stampedMs = this.#init.nowMs();
  }

  /** Selects the pictures for a frame that is about to be sent, and is due at the clock time `dueMs`. */
  takeGroup(dueMs: number): PictureGroup {
    const { runStartMs, nowMs } = this.#init;
    const step = this.#colors.stepAt(dueMs - runStartMs + HALF_FRAME_MS);
    if (this.#isNextColorLate()) this.#markingSinceMs = nowMs();
    this.#step = Math.max(this.#step, step);
    return { index: this.#colors.colorOf(step), untilMs: runStartMs + this.#colors.startMsOf(step + 1) - HALF_FRAME_MS };
  }

  #isNextColorLate(): boolean {
    return this.#init.nowMs() - this.#colors.startMsOf(this.#step + 1) > COLOR_LATE_MS_MAX;
  }
}
