// What a person would see of one video. A frame can be shown when it and all before it, back to a key frame, are whole: packets
// behind a gap wait until that is repaired, and after one that is not, nothing is shown until the next key frame. The picture
// is frozen when the next frame takes three times as long as the timestamps lead to expect, and 150 ms longer at least: the
// rule of W3C's `freezeCount`. No jitter buffer is assumed.

const TICKS_PER_MS = 90;
const FREEZE_MS_MIN = 150;
/** A standstill that has not ended counts after this: until then the publisher may have left, and the word of it be on its way. */
const UNENDED_MS_MIN = 1_000;
const HELD_MAX = 2_000;
/** LiveKit ends a video with black key frames of 8 or 2 lines, which are not its size. */
const BLANK_HEIGHT_MAX = 16;

/** In place of a key frame's height. */
export const NO_KEY = -1;
export const NO_PAYLOAD = -2;

export interface ScreenListener {
  firstFrame(atMs: number): void;
  freeze(durationMs: number): void;
  isAwaited(sequence: number): boolean;
}

export interface Seen {
  readonly spanMs: number;
  readonly frames: number;
  readonly meanHeight: number;
  readonly frozenMs: number;
}

export class Screen {
  /** Of the last key frame that told it. */
  height = 0;
  needsKey = true;
  readonly #listener: ScreenListener;
  readonly #held = new Map<number, { readonly timestamp: number; readonly isLast: boolean; readonly keyHeight: number }>();
  /** The packet whose turn it is. */
  #next = -1;
  #timestamp = 0;
  #isInFrame = false;
  /** NaN before the first frame, and the pace before the second. */
  #shownMs = Number.NaN;
  #shownTimestamp = 0;
  #paceMs = Number.NaN;
  #spanStartMs = 0;
  #frames = 0;
  #heightSum = 0;
  #frozenMs = 0;
  #frozenUntilMs = 0;

  constructor(listener: ScreenListener) {
    this.#listener = listener;
  }

  get hasPicture(): boolean {
    return !Number.isNaN(this.#shownMs);
  }

  /** Each packet once, in any order. */
  take(sequence: number, timestamp: number, isLast: boolean, keyHeight: number, atMs: number): void {
    if (sequence < this.#next) return;
    if (sequence === this.#next) this.#decode(timestamp, isLast, keyHeight, atMs);
    else {
      // A key frame needs nothing before it, but for its own beginning.
      const isNewKey = keyHeight >= 0 && (timestamp !== this.#timestamp || this.needsKey);
      if (isNewKey || this.#held.size >= HELD_MAX) this.#skipTo(sequence);
      this.#held.set(sequence, { timestamp, isLast, keyHeight });
    }
    this.goOn(atMs);
  }

  /** As far as nothing is waited for; to be called when something was given up. */
  goOn(atMs: number): void {
    while (this.#held.size > 0) {
      const packet = this.#held.get(this.#next);
      if (packet !== undefined) {
        this.#held.delete(this.#next);
        this.#decode(packet.timestamp, packet.isLast, packet.keyHeight, atMs);
      } else if (this.#listener.isAwaited(this.#next)) return;
      else this.#skipTo(Math.min(...this.#held.keys()));
    }
  }

  /** Another SSRC goes on with other numbers. */
  restart(): void {
    this.#held.clear();
    this.#skipTo(-1);
  }

  #skipTo(sequence: number): void {
    for (const each of this.#held.keys()) if (each < sequence) this.#held.delete(each);
    this.#next = sequence;
    this.#isInFrame = false;
    this.needsKey = true;
  }

  #decode(timestamp: number, isLast: boolean, keyHeight: number, atMs: number): void {
    this.#next++;
    if (keyHeight === NO_PAYLOAD) return;
    // A server that drops upper layers may drop the marker with them.
    if (this.#isInFrame && timestamp !== this.#timestamp) this.#show(atMs);
    if (keyHeight >= 0) this.needsKey = false;
    if (keyHeight > (this.height === 0 ? 0 : BLANK_HEIGHT_MAX)) this.height = keyHeight;
    this.#timestamp = timestamp;
    this.#isInFrame = !isLast;
    if (isLast) this.#show(atMs);
  }

  #show(atMs: number): void {
    if (this.needsKey) return;
    if (this.hasPicture) {
      const stepMs = ((this.#timestamp - this.#shownTimestamp) | 0) / TICKS_PER_MS;
      if (stepMs === 0) return;
      this.#frames++;
      this.#heightSum += this.height;
      if (Number.isNaN(this.#paceMs)) this.#paceMs = Math.min(Math.abs(stepMs), UNENDED_MS_MIN);
      if (this.#maybeFreeze(atMs, 0)) this.#listener.freeze(atMs - this.#shownMs);
      // One long step hardly changes what is expected; a lower frame rate does within a few frames.
      this.#paceMs += (Math.min(Math.abs(stepMs), this.#freezeMs()) - this.#paceMs) / 8;
    } else {
      this.#spanStartMs = atMs;
      this.#listener.firstFrame(atMs);
    }
    this.#shownMs = atMs;
    this.#shownTimestamp = this.#timestamp;
  }

  #freezeMs(): number {
    return Number.isNaN(this.#paceMs) ? UNENDED_MS_MIN : Math.max(3 * this.#paceMs, this.#paceMs + FREEZE_MS_MIN);
  }

  #maybeFreeze(atMs: number, leastMs: number): boolean {
    if (atMs - this.#shownMs < Math.max(leastMs, this.#freezeMs())) return false;
    this.#frozenMs += Math.max(0, atMs - Math.max(this.#shownMs, this.#frozenUntilMs));
    this.#frozenUntilMs = atMs;
    return true;
  }

  /** Since the last time; null: there never was a picture. `isEnd`: a freeze that goes on is told with what it has lasted. */
  takeSeen(nowMs: number, isEnd: boolean): Seen | null {
    if (!this.hasPicture) return null;
    const isFrozen = this.#maybeFreeze(nowMs, UNENDED_MS_MIN);
    if (isFrozen && isEnd) this.#listener.freeze(nowMs - this.#shownMs);
    // What follows the last frame belongs to the next span, which will know whether it was a freeze.
    const untilMs = Math.max(this.#spanStartMs, isFrozen ? nowMs : this.#shownMs);
    const meanHeight = this.#heightSum / Math.max(1, this.#frames);
    const seen = { spanMs: untilMs - this.#spanStartMs, frames: this.#frames, meanHeight, frozenMs: this.#frozenMs };
    this.#spanStartMs = untilMs;
    this.#frames = 0;
    this.#heightSum = 0;
    this.#frozenMs = 0;
    return seen;
  }
}
