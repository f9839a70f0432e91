// A timer wheel that serves all deadlines of a protocol stack with few timers. Time is divided into ticks, and each
// occupied tick is one clock entry. Postponing a deadline, which nearly every transaction does once, costs one field
// write: the item is moved when its old tick fires. Items never fire early, and fire at most one tick late.

import type { Clock, TimerEntry } from './clock.ts';

export interface TimerWheelItem {
  /** Infinity if no deadline is set. Set through `TimerWheel.schedule`. */
  dueMs: number;
  /** The tick whose slot holds this item, or 0 if none. */
  tick: number;
}

/**
 * Fine enough to keep a retransmission interval (T1, 500 ms) accurate to 1%, and coarse enough that a busy stack sets
 * only 200 timers per second.
 */
const TICK_MS = 5;

interface Slot<Item> {
  readonly items: Item[];
  readonly entry: TimerEntry;
}

export class TimerWheel<Item extends TimerWheelItem> {
  readonly #clock: Pick<Clock, 'nowMs' | 'at' | 'cancel'>;
  readonly #onDue: (item: Item, nowMs: number) => void;
  readonly #slots = new Map<number, Slot<Item>>();

  constructor(clock: Pick<Clock, 'nowMs' | 'at' | 'cancel'>, onDue: (item: Item, nowMs: number) => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Schedules `onDue` for `dueMs`. Infinity cancels the deadline. */
  schedule(item: Item, dueMs: number): void {
    item.dueMs = dueMs;
    if (dueMs === Number.POSITIVE_INFINITY) return;
    const tick = Math.max(1, Math.ceil(dueMs / TICK_MS));
    if (item.tick !== 0 && item.tick <= tick) return;
    item.tick = tick;
    const slot = this.#slots.get(tick);
    if (slot !== undefined) slot.items.push(item);
    else this.#slots.set(tick, { items: [item], entry: this.#clock.at(tick * TICK_MS, () => this.#fire(tick)) });
  }

  #fire(tick: number): void {
    const slot = this.#slots.get(tick);
    if (slot === undefined) return;
    this.#slots.delete(tick);
    const nowMs = this.#clock.nowMs();
    for (const item of slot.items) {
      // The item has since moved to an earlier tick.
      if (item.tick !== tick) continue;
      item.tick = 0;
      if (item.dueMs <= nowMs) {
        item.dueMs = Number.POSITIVE_INFINITY;
        this.#onDue(item, nowMs);
      } else this.schedule(item, item.dueMs);
    }
  }

  close(): void {
    for (const { entry } of this.#slots.values()) this.#clock.cancel(entry);
    this.#slots.clear();
  }
}
