// The simulator's event queue and virtual clock: a binary heap of actions ordered by true time, and by insertion order
// at equal times, so that every run is reproducible. Nothing waits in real time; the clock jumps from one action to the
// next. Actions cannot be canceled, so one that may become obsolete checks this when it runs.

export interface EventQueue {
  /** True time in milliseconds: the time of the running action. */
  readonly nowMs: number;
  readonly size: number;
  /** Schedules `run` for true time `atMs`, or for now if that has passed. */
  at(atMs: number, run: () => void): void;
  after(delayMs: number, run: () => void): void;
  /** Runs the next action that is due by `untilMs`. Returns false if there is none. */
  runNext(untilMs: number): boolean;
}

interface Item {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
}

const isEarlier = (a: Item, b: Item): boolean => a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);

function siftUp(heap: Item[], item: Item): void {
  let index = heap.length;
  heap.push(item);
  while (index > 0) {
    const parent = (index - 1) >> 1;
    const parentItem = heap[parent]!;
    if (!isEarlier(item, parentItem)) break;
    heap[index] = parentItem;
    index = parent;
  }
  heap[index] = item;
}

function popFirst(heap: Item[]): Item {
  const first = heap[0]!;
  const last = heap.pop()!;
  const size = heap.length;
  if (size === 0) return first;
  let index = 0;
  for (;;) {
    let child = 2 * index + 1;
    if (child >= size) break;
    if (child + 1 < size && isEarlier(heap[child + 1]!, heap[child]!)) child += 1;
    const childItem = heap[child]!;
    if (!isEarlier(childItem, last)) break;
    heap[index] = childItem;
    index = child;
  }
  heap[index] = last;
  return first;
}

export function createEventQueue(): EventQueue {
  const heap: Item[] = [];
  let nowMs = 0;
  let order = 0;
  const at = (atMs: number, run: () => void): void => siftUp(heap, { atMs: Math.max(atMs, nowMs), order: order++, run });
  return {
    get nowMs() {
      return nowMs;
    },
    get size() {
      return heap.length;
    },
    at,
    after: (delayMs, run) => at(nowMs + delayMs, run),
    runNext(untilMs) {
      const next = heap[0];
      if (next === undefined || next.atMs > untilMs) return false;
      popFirst(heap);
      nowMs = next.atMs;
      next.run();
      return true;
    },
  };
}
