// A full log keeps its start, which shows how a session was set up, and its end, which shows how it failed.

export class BoundedLog<Entry> {
  readonly entries: Entry[] = [];
  omittedCount = 0;
  readonly #firstCount: number;
  readonly #lastCount: number;

  constructor(firstCount: number, lastCount: number) {
    this.#firstCount = firstCount;
    this.#lastCount = lastCount;
  }

  push(entry: Entry): void {
    if (this.entries.push(entry) <= this.#firstCount + this.#lastCount) return;
    this.entries.splice(this.#firstCount, 1);
    this.omittedCount++;
  }
}
