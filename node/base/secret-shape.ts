// Describes any number of secrets in little memory, by their lengths and the characters that they use. A script may send a
// token long after its session has had to forget the value, so examples mask every word that could be one.

/** All characters beyond ASCII share the last entry. */
const ALPHABET_SIZE = 128;
const entryAt = (text: string, index: number): number => Math.min(text.charCodeAt(index), ALPHABET_SIZE - 1);

export class SecretShape {
  readonly #alphabet = new Uint8Array(ALPHABET_SIZE);
  readonly #lengths = new Set<number>();

  add(value: string): void {
    this.#lengths.add(value.length);
    for (let index = 0; index < value.length; index++) this.#alphabet[entryAt(value, index)] = 1;
  }

  /** Returns the longest match at each position. A match neither starts nor ends between two letters or digits. */
  matchesIn(text: string): string[] {
    const isBoundary = (index: number): boolean => index === 0 || !/[a-z\d]{2}/i.test(text.slice(index - 1, index + 1));
    const lengths = [...this.#lengths].sort((left, right) => right - left);
    const matches: string[] = [];
    let runLength = 0;
    for (let start = text.length - 1; start >= 0; start--) {
      runLength = this.#alphabet[entryAt(text, start)] ? runLength + 1 : 0;
      if (runLength === 0 || !isBoundary(start)) continue;
      const length = lengths.find((known) => known <= runLength && isBoundary(start + known));
      if (length !== undefined) matches.push(text.slice(start, start + length));
    }
    return matches;
  }
}
