// A map for entries that come and go by the thousand each second. Deletions make V8 rebuild a Map's table. Once a table
// is in the old generation, so are its successors, and each discarded one keeps its entries alive until the next major
// collection. Moving to a new Map now and then keeps the tables young, so that the entries can die young too.

const DELETIONS_PER_RENEWAL = 1_024;
/** The entries of a larger map live long enough to be promoted anyway, and copying them would delay other work. */
const RENEWED_SIZE_MAX = 1_024;

export class TransientMap<Key, Value> {
  #map = new Map<Key, Value>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  set(key: Key, value: Value): void {
    this.#map.set(key, value);
  }

  delete(key: Key): void {
    this.#map.delete(key);
    if (++this.#deletions < DELETIONS_PER_RENEWAL) return;
    this.#deletions = 0;
    if (this.#map.size <= RENEWED_SIZE_MAX) this.#map = new Map(this.#map);
  }

  clear(): void {
    this.#map.clear();
  }

  /** Iterates in insertion order. Unlike with a Map, the iterator may miss changes that are made meanwhile. */
  values(): MapIterator<Value> {
    return this.#map.values();
  }
}
