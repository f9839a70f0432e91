// Finds the lines of server logs that contain an identifier of an example, for all examples in one pass. The search looks
// up the four bytes at every third position, of which an identifier covers at least one, so its time hardly grows with their number.

import type { Example, ExampleLog } from '../../../stats/examples/example-types.ts';
import { STAMP_LENGTH, textAfterStamp } from './log-format.ts';

/** With these limits, the lines of all examples take about 2 MB at most. */
export const EXAMPLE_LINES_MAX = 12;
const LINE_BYTES_MAX = 1000;

const GRAM_BYTES = 4;
const STRIDE_BYTES = 3;
/** A shorter identifier would also occur by chance. */
const IDENTIFIER_BYTES_MIN = GRAM_BYTES + STRIDE_BYTES - 1;
const FILTER_BITS = 20;
const LINE_FEED = 0x0a;

type Line = ExampleLog['lines'][number];

interface Identifier {
  readonly bytes: Buffer;
  /** The first lines that contain it, by their position in the logs. */
  readonly lines: Map<number, Line>;
  lineCount: number;
  lastPosition: number;
}

const filterIndexOf = (gram: number): number => Math.imul(gram, 0x9e3779b1) >>> (32 - FILTER_BITS);
const isAlphanumeric = (byte = 0): boolean => /[a-z\d]/i.test(String.fromCharCode(byte));

const searchedValuesOf = ({ culprits = [], identifiers }: Example): string[] =>
  [...culprits.flatMap(({ identifier }) => identifier ?? []), ...identifiers].map(({ value }) => value);

export class ExampleLineFinder {
  readonly #examples: readonly Example[];
  readonly #identifiers = new Map<string, Identifier>();
  readonly #byGram = new Map<number, { readonly identifier: Identifier; readonly offset: number }[]>();
  /** Rules out most grams faster than the map does. */
  readonly #filter = new Uint8Array(2 ** FILTER_BITS);
  #searchedBytes = 0;

  constructor(examples: readonly Example[]) {
    this.#examples = examples;
    for (const value of new Set(examples.flatMap(searchedValuesOf))) {
      const identifier: Identifier = { bytes: Buffer.from(value), lines: new Map(), lineCount: 0, lastPosition: -1 };
      if (identifier.bytes.length < IDENTIFIER_BYTES_MIN) continue;
      this.#identifiers.set(value, identifier);
      // Identifiers often share a prefix, but rarely their end.
      const firstOffset = identifier.bytes.length - IDENTIFIER_BYTES_MIN;
      for (let offset = firstOffset; offset < firstOffset + STRIDE_BYTES; offset++) {
        const gram = identifier.bytes.readInt32LE(offset);
        this.#filter[filterIndexOf(gram)] = 1;
        this.#byGram.set(gram, [...(this.#byGram.get(gram) ?? []), { identifier, offset }]);
      }
    }
  }

  hasIdentifiers(): boolean {
    return this.#identifiers.size > 0;
  }

  /** `block` holds whole lines of the log `source`. */
  search(source: string, block: Buffer): void {
    const view = new DataView(block.buffer, block.byteOffset, block.length);
    for (let at = 0; at + GRAM_BYTES <= block.length; at += STRIDE_BYTES) {
      const gram = view.getInt32(at, true);
      if (this.#filter[filterIndexOf(gram)] === 0) continue;
      for (const { identifier, offset } of this.#byGram.get(gram) ?? []) this.#check(source, block, identifier, at - offset);
    }
    this.#searchedBytes += block.length;
  }

  #check(source: string, block: Buffer, identifier: Identifier, start: number): void {
    const end = start + identifier.bytes.length;
    if (start < 0 || block[start] !== identifier.bytes[0] || !identifier.bytes.equals(block.subarray(start, end))) return;
    // The request req-1 is not req-12.
    if (isAlphanumeric(block[start - 1]) || isAlphanumeric(block[end])) return;
    const lineStart = block.lastIndexOf(LINE_FEED, start) + 1;
    const position = this.#searchedBytes + lineStart;
    if (position === identifier.lastPosition) return;
    identifier.lastPosition = position;
    identifier.lineCount += 1;
    if (identifier.lines.size >= EXAMPLE_LINES_MAX) return;
    const lineFeed = block.indexOf(LINE_FEED, end);
    const lineEnd = lineFeed < 0 ? block.length : lineFeed;
    const line = block.toString('utf8', lineStart, Math.min(lineEnd, lineStart + LINE_BYTES_MAX));
    const text = textAfterStamp(line) + (lineEnd - lineStart > LINE_BYTES_MAX ? '…' : '');
    identifier.lines.set(position, { unixMs: Date.parse(line.slice(0, STAMP_LENGTH)) || 0, source, text });
  }

  /** Returns the lines by example ID. Those of an example's first identifier have priority, because it names what went wrong. */
  results(isPartial: boolean): Record<string, ExampleLog> {
    const entries = this.#examples.flatMap((example): [string, ExampleLog][] => {
      const searched = [...new Set(searchedValuesOf(example).flatMap((value) => this.#identifiers.get(value) ?? []))];
      if (searched.length === 0) return [];
      const found = [...new Map(searched.flatMap(({ lines }) => [...lines])).values()];
      const lines = found.slice(0, EXAMPLE_LINES_MAX).sort((left, right) => left.unixMs - right.unixMs);
      // A line can have several identifiers, so this is a lower bound.
      const lineCount = Math.max(found.length, ...searched.map((identifier) => identifier.lineCount));
      return [[example.id, { lines, omittedLines: lineCount - lines.length, ...(isPartial && { isPartial }) }]];
    });
    return Object.fromEntries(entries);
  }
}
