// A map for keys that end in the counter of ids.ts. The latest entries are in a ring that is indexed by that counter, which
// avoids hashing each key, and most entries are deleted while they are there. An entry moves to an ordinary map when its
// slot is needed again, so any other key works too.

import { TransientMap } from '../../base/transient-map.ts';
import { COUNTER_END_VALUES, counterEnd } from './ids.ts';

export class IdMap<Value> {
  readonly #keys = new Array<string | undefined>(COUNTER_END_VALUES).fill(undefined);
  readonly #values = new Array<Value | undefined>(COUNTER_END_VALUES).fill(undefined);
  readonly #older = new TransientMap<string, Value>();
  #ringCount = 0;
  #latestSlot = 0;

  get size(): number {
    return this.#ringCount + this.#older.size;
  }

  get(key: string): Value | undefined {
    const slot = counterEnd(key);
    return this.#keys[slot] === key ? this.#values[slot] : this.#older.get(key);
  }

  /** The key must not be in the map. */
  set(key: string, value: Value): void {
    const slot = counterEnd(key);
    const previous = this.#keys[slot];
    if (previous === undefined) this.#ringCount++;
    else this.#older.set(previous, this.#values[slot] as Value);
    this.#keys[slot] = key;
    this.#values[slot] = value;
    this.#latestSlot = slot;
  }

  delete(key: string): void {
    const slot = counterEnd(key);
    if (this.#keys[slot] !== key) return this.#older.delete(key);
    this.#keys[slot] = undefined;
    this.#values[slot] = undefined;
    this.#ringCount--;
  }

  clear(): void {
    this.#keys.fill(undefined);
    this.#values.fill(undefined);
    this.#ringCount = 0;
    this.#older.clear();
  }

  /** Iterates roughly from the oldest entry to the latest. */
  *values(): Iterable<Value> {
    yield* this.#older.values();
    const first = this.#latestSlot + 1;
    for (let step = 0; step < COUNTER_END_VALUES; step++) {
      const value = this.#values[(first + step) % COUNTER_END_VALUES];
      if (value !== undefined) yield value;
    }
  }
}
