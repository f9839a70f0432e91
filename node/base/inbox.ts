// A bounded queue of the messages that have arrived and that nobody has taken yet. When it is full, the oldest are
// dropped and counted.

export const INBOX_LIMITS = { count: 1000, bytes: 4 * 1024 * 1024 } as const;

export class Inbox<Item> {
  /** The number of items that have been dropped so far. */
  dropped = 0;
  readonly #entries: { readonly item: Item; readonly bytes: number }[] = [];
  #bytes = 0;

  get items(): Item[] {
    return this.#entries.map(({ item }) => item);
  }

  /** The newest item is kept whatever its size. */
  add(item: Item, bytes: number): void {
    this.#entries.push({ item, bytes });
    this.#bytes += bytes;
    while (this.#entries.length > INBOX_LIMITS.count || (this.#bytes > INBOX_LIMITS.bytes && this.#entries.length > 1)) {
      this.take();
      this.dropped++;
    }
  }

  /** Removes and returns the oldest item that matches. */
  take(matches: (item: Item) => boolean = () => true): Item | undefined {
    const at = this.#entries.findIndex(({ item }) => matches(item));
    if (at < 0) return undefined;
    const entry = at === 0 ? this.#entries.shift() : this.#entries.splice(at, 1)[0];
    this.#bytes -= entry?.bytes ?? 0;
    return entry?.item;
  }
}
