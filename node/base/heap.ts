// A binary heap. Adding an item and taking the first one each cost O(log n).

export interface Heap<T> {
  push(item: T): void;
  /** Removes and returns the item that sorts first, or undefined if the heap is empty. */
  pop(): T | undefined;
}

/** `compare` works as for Array.sort. The values that it reads must not change while an item is in the heap. */
export function createHeap<T>(initial: readonly T[], compare: (a: T, b: T) => number): Heap<T> {
  const items = [...initial];
  const siftDown = (from: number): void => {
    const item = items[from]!;
    let at = from;
    for (let child = 2 * at + 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && compare(items[child + 1]!, items[child]!) < 0) child += 1;
      if (compare(items[child]!, item) >= 0) break;
      items[at] = items[child]!;
      at = child;
    }
    items[at] = item;
  };
  for (let at = (items.length >> 1) - 1; at >= 0; at--) siftDown(at);
  return {
    push(item) {
      let at = items.length;
      for (; at > 0 && compare(item, items[(at - 1) >> 1]!) < 0; at = (at - 1) >> 1) items[at] = items[(at - 1) >> 1]!;
      items[at] = item;
    },
    pop() {
      if (items.length <= 1) return items.pop();
      const first = items[0];
      items[0] = items.pop()!;
      siftDown(0);
      return first;
    },
  };
}
