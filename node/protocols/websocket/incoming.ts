// Decodes incoming messages to text, and to JSON on demand. Thousands of endpoints in a worker often receive the same
// message in a row, so the last one is cached and decoded only once.

import { parseJson } from '../../base/json-path.ts';

/** An incoming message: its text, and its lazily parsed JSON. */
export interface IncomingWebSocketMessage {
  readonly text: string;
  readonly json: () => unknown;
}

/** Longer messages are not cached, because comparing them costs as much as decoding them. */
const CACHED_BYTES_MAX = 16_384;

export class MessageReader {
  readonly #jsonAfter: string;
  readonly #bytes = Buffer.allocUnsafeSlow(CACHED_BYTES_MAX);
  #length = -1;
  #last: IncomingWebSocketMessage | null = null;

  /** Some protocols put numbers before the JSON, for the packet type and the acknowledgment ID. */
  constructor(jsonAfter: string) {
    this.#jsonAfter = jsonAfter;
  }

  read(data: Buffer): IncomingWebSocketMessage {
    const { length } = data;
    if (this.#last !== null && length === this.#length && data.compare(this.#bytes, 0, length) === 0) return this.#last;
    const message = createIncomingMessage(data.toString('utf8'), this.#jsonAfter);
    this.#length = length <= CACHED_BYTES_MAX ? length : -1;
    this.#last = this.#length < 0 ? null : message;
    if (this.#length >= 0) data.copy(this.#bytes);
    return message;
  }
}

function createIncomingMessage(text: string, jsonAfter: string): IncomingWebSocketMessage {
  let value: unknown;
  let isParsed = false;
  return {
    text,
    json() {
      if (!isParsed)
        value = parseJson(jsonAfter === '' ? text : text.slice(text.startsWith(jsonAfter) ? jsonAfter.length : text.search(/[[{]/)));
      isParsed = true;
      return value;
    },
  };
}
