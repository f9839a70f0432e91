// A timing wheel for thousands of recurring timers, with constant-time insert, remove and fire. Entries are small
// integers, and slots are doubly linked lists in typed arrays. Time is passed in and must not go backward. An entry
// fires at the first advance at or after its time, rounded up to a slot (0.25 ms), and entries in one slot fire in no particular order.

import { copyInto } from '../tables.ts';

/** Half a slot is added to the mean lateness. Passes are at least 1 ms apart, so finer slots would gain nothing. */
const SLOTS_PER_MS = 4;
/** A power of two. One revolution is 2 s, and later entries are checked once per revolution. */
const SLOTS = 8_192;
const MASK = SLOTS - 1;
const NONE = -1;
/** Removed from its slot and about to fire, unless an earlier callback cancels it. */
const FIRING = -2;

export class IndexedTimerWheel {
  // Each field of an entry has its own array. Following a list then waits only for the small array of links, which
  // mostly stays in the cache.
  #next = new Int32Array(0);
  #previous = new Int32Array(0);
  /** NONE if the entry is not scheduled. */
  #slots = new Int16Array(0);
  #dueMs = new Float64Array(0);
  /** The due entries of the slot being fired. */
  #firing = new Int32Array(0);
  readonly #heads = new Int32Array(SLOTS).fill(NONE);
  /** The last slot processed, as an unmasked number. */
  #processedSlot: number;
  #size = 0;

  constructor(nowMs: number) {
    this.#processedSlot = Math.floor(nowMs * SLOTS_PER_MS);
  }

  get size(): number {
    return this.#size;
  }

  has(entry: number): boolean {
    return entry < this.#firing.length && this.#slots[entry] !== NONE;
  }

  /** Schedules an entry, replacing any previous time. An entry that is already due fires at the next advance. */
  insert(entry: number, dueMs: number): void {
    if (entry >= this.#firing.length) this.#grow(entry + 1);
    if (this.#slots[entry] !== NONE) this.remove(entry);
    const slot = Math.max(this.#processedSlot + 1, Math.ceil(dueMs * SLOTS_PER_MS)) & MASK;
    const head = this.#heads[slot] as number;
    this.#heads[slot] = entry;
    this.#next[entry] = head;
    this.#previous[entry] = NONE;
    if (head !== NONE) this.#previous[head] = entry;
    this.#slots[entry] = slot;
    this.#dueMs[entry] = dueMs;
    this.#size += 1;
  }

  remove(entry: number): void {
    if (!this.has(entry)) return;
    const slot = this.#slots[entry] as number;
    this.#slots[entry] = NONE;
    if (slot === FIRING) return;
    const next = this.#next[entry] as number;
    const previous = this.#previous[entry] as number;
    if (next !== NONE) this.#previous[next] = previous;
    if (previous === NONE) this.#heads[slot] = next;
    else this.#next[previous] = next;
    this.#size -= 1;
  }

  /** Fires each entry that is due by `nowMs`. The entry is unscheduled first, so the callback may insert it again. */
  advance(nowMs: number, fire: (entry: number, dueMs: number) => void): void {
    const until = Math.floor(nowMs * SLOTS_PER_MS);
    // After a stall of more than one revolution, each slot is visited once.
    for (let at = Math.max(this.#processedSlot, until - SLOTS) + 1; at <= until; at++) {
      // A reinserted entry goes to a later slot, and fires in this same advance if it is already due.
      this.#processedSlot = at;
      if (this.#heads[at & MASK] !== NONE) this.#fireSlot(at & MASK, nowMs, fire);
    }
    this.#processedSlot = Math.max(this.#processedSlot, until);
  }

  /** Removes the due entries first and then fires them, because a callback may insert or remove any entry. */
  #fireSlot(slot: number, nowMs: number, fire: (entry: number, dueMs: number) => void): void {
    let count = 0;
    for (let entry = this.#heads[slot] as number; entry !== NONE;) {
      const next = this.#next[entry] as number;
      if ((this.#dueMs[entry] as number) <= nowMs) {
        this.remove(entry);
        this.#slots[entry] = FIRING;
        this.#firing[count++] = entry;
      }
      entry = next;
    }
    for (let index = 0; index < count; index++) {
      const entry = this.#firing[index] as number;
      if (this.#slots[entry] !== FIRING) continue;
      this.#slots[entry] = NONE;
      fire(entry, this.#dueMs[entry] as number);
    }
  }

  /**
   * Returns a time before which nothing is due: the next entry's if it is within `horizonMs`, or else the end of the
   * horizon. Returns Infinity if the wheel is empty.
   */
  quietUntilMs(horizonMs: number): number {
    if (this.#size === 0) return Number.POSITIVE_INFINITY;
    const until = this.#processedSlot + Math.min(SLOTS, horizonMs * SLOTS_PER_MS);
    for (let at = this.#processedSlot + 1; at < until; at++) if (this.#heads[at & MASK] !== NONE) return at / SLOTS_PER_MS;
    return until / SLOTS_PER_MS;
  }

  #grow(count: number): void {
    const size = Math.max(64, 2 ** Math.ceil(Math.log2(count)));
    this.#next = copyInto(this.#next, new Int32Array(size));
    this.#previous = copyInto(this.#previous, new Int32Array(size));
    this.#slots = copyInto(this.#slots, new Int16Array(size).fill(NONE));
    this.#dueMs = copyInto(this.#dueMs, new Float64Array(size));
    // The wheel may grow while a slot is firing, so the contents are preserved.
    this.#firing = copyInto(this.#firing, new Int32Array(size));
  }
}
