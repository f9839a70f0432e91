// The header fields of one message (RFC 3261, 7.3), stored as offsets into its head. Most fields are never read, so
// parsing records three entries per field and extracts values only on demand. head.ts validates the fields.

import { sliceTrimmed } from './text.ts';

export interface SipHeader {
  /** Lower case, long form: 'via', 'call-id', 'content-length'. */
  readonly name: string;
  /** Unfolded and trimmed. A comma-separated list stays one value, which `headerValues` splits. */
  readonly value: string;
}

export interface HeaderFields {
  /** The start line, the fields and the empty line, as they were received. */
  readonly headText: string;
  /** Whether the parser has already established that there is exactly one Via value. */
  readonly isSingleViaKnown: boolean;
  /** Returns the index of the first field with this name at or after `from`, or -1. Indexes increase, but may have gaps. */
  indexOf(name: string, from?: number): number;
  valueAt(index: number): string;
  /** Returns all fields in their original order. */
  list(): readonly SipHeader[];
}

/** Entries per field in the span list: the canonical name, and the start and end of the value. */
export const SPAN_ENTRIES = 3;

export class IndexedFields implements HeaderFields {
  readonly isSingleViaKnown = false;
  readonly count: number;
  readonly #text: string;
  readonly #spans: readonly (string | number)[];
  /** Whether any value spans several lines. */
  readonly #hasFolds: boolean;
  #list: readonly SipHeader[] | null = null;

  constructor(text: string, spans: readonly (string | number)[], hasFolds: boolean) {
    this.count = spans.length / SPAN_ENTRIES;
    this.#text = text;
    this.#spans = spans;
    this.#hasFolds = hasFolds;
  }

  get headText(): string {
    return `${this.#text}\r\n\r\n`;
  }

  nameAt(index: number): string {
    return this.#spans[index * SPAN_ENTRIES] as string;
  }

  valueAt(index: number): string {
    const at = index * SPAN_ENTRIES;
    return extractFieldValue(this.#text, this.#spans[at + 1] as number, this.#spans[at + 2] as number, this.#hasFolds);
  }

  indexOf(name: string, from = 0): number {
    const spans = this.#spans;
    for (let index = from; index < this.count; index++) if (spans[index * SPAN_ENTRIES] === name) return index;
    return -1;
  }

  list(): readonly SipHeader[] {
    this.#list ??= Array.from({ length: this.count }, (_, index) => ({ name: this.nameAt(index), value: this.valueAt(index) }));
    return this.#list;
  }
}

/** Returns the value at `text[from, to)`, a range that is already trimmed. A line fold counts as whitespace (RFC 3261, 7.3.1). */
export function extractFieldValue(text: string, from: number, to: number, isFolded: boolean): string {
  const value = text.slice(from, to);
  if (!isFolded) return value;
  const line = value.replace(/[ \t]*\r\n[ \t]+/g, ' ');
  return sliceTrimmed(line, 0, line.length);
}
