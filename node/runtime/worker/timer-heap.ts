// A binary heap of timer entries. It keeps their times in an array of its own, because reading each entry is a cache miss.

export class TimerHeap<Entry extends { readonly order: number }> {
  #entries: Entry[] = [];
  #timesMs: number[] = [];

  get size(): number {
    return this.#entries.length;
  }

  first(): Entry | undefined {
    return this.#entries[0];
  }

  /** Infinite if the heap is empty. */
  get firstMs(): number {
    return this.#timesMs.length === 0 ? Number.POSITIVE_INFINITY : (this.#timesMs[0] as number);
  }

  push(entry: Entry, atMs: number): void {
    let index = this.#entries.length;
    this.#entries.push(entry);
    this.#timesMs.push(atMs);
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (!this.#isBefore(index, parent)) break;
      this.#swap(index, parent);
      index = parent;
    }
  }

  pop(): void {
    const entries = this.#entries;
    const timesMs = this.#timesMs;
    const last = entries.length - 1;
    let index = 0;
    for (let child = 1; child < last; child = 2 * index + 1) {
      if (child + 1 < last && this.#isBefore(child + 1, child)) child++;
      if (!this.#isBefore(child, last)) break;
      this.#move(child, index);
      index = child;
    }
    this.#move(last, index);
    entries.pop();
    timesMs.pop();
  }

  #isBefore(left: number, right: number): boolean {
    const leftMs = this.#timesMs[left] as number;
    const rightMs = this.#timesMs[right] as number;
    return leftMs === rightMs ? (this.#entries[left] as Entry).order < (this.#entries[right] as Entry).order : leftMs < rightMs;
  }

  #move(from: number, to: number): void {
    this.#entries[to] = this.#entries[from] as Entry;
    this.#timesMs[to] = this.#timesMs[from] as number;
  }

  #swap(one: number, other: number): void {
    const entry = this.#entries[one] as Entry;
    const atMs = this.#timesMs[one] as number;
    this.#move(other, one);
    this.#entries[other] = entry;
    this.#timesMs[other] = atMs;
  }

  retain(isKept: (entry: Entry) => boolean): void {
    const entries = this.#entries;
    const timesMs = this.#timesMs;
    this.#entries = [];
    this.#timesMs = [];
    for (const [index, entry] of entries.entries()) if (isKept(entry)) this.push(entry, timesMs[index] as number);
  }
}
