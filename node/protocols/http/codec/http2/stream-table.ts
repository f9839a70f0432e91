// The open streams of a connection, by their IDs. Most connections have one at a time, and a Map reallocates its table
// whenever it becomes empty, so the newest stream is kept outside it.

export class StreamTable<Stream extends { readonly id: number }> {
  readonly #older = new Map<number, Stream>();
  #newest: Stream | undefined;

  get size(): number {
    return this.#older.size + (this.#newest === undefined ? 0 : 1);
  }

  add(stream: Stream): void {
    if (this.#newest !== undefined) this.#older.set(this.#newest.id, this.#newest);
    this.#newest = stream;
  }

  get(id: number): Stream | undefined {
    return this.#newest?.id === id ? this.#newest : this.#older.get(id);
  }

  /** Returns false if the stream was not open. */
  delete(id: number): boolean {
    if (this.#newest?.id !== id) return this.#older.delete(id);
    this.#newest = undefined;
    return true;
  }

  clear(): void {
    this.#older.clear();
    this.#newest = undefined;
  }

  /** Returns a copy, with the oldest stream first. */
  values(): Stream[] {
    const streams = [...this.#older.values()];
    if (this.#newest !== undefined) streams.push(this.#newest);
    return streams;
  }
}
