// Decodes incoming messages to text, and to JSON on demand. Thousands of endpoints in a worker often receive the same
// message in a row, so the last one is cached and decoded only once.

import { parseJson } from '../../base/json-path.ts';
import { lazyJson } from '../http/checks.ts';

/** An incoming message: its text, and its lazily parsed JSON. */
export interface IncomingWebSocketMessage {
  readonly text: string;
  readonly json: () => unknown;
}

/** Longer messages are not cached, because comparing them costs as much as decoding them. */
const CACHED_BYTES_MAX = 16_384;

const BYTE_ORDER_MARK = '\ufeff';
const RECORD_SEPARATOR = '\x1e';
const RECORD_END = new RegExp(`\\r?\\n|(?<=${RECORD_SEPARATOR})`);

export class MessageReader {
  readonly #parse: (text: string) => unknown;
  readonly #bytes = Buffer.allocUnsafeSlow(CACHED_BYTES_MAX);
  #length = -1;
  #last: readonly IncomingWebSocketMessage[] | null = null;

  /** Some protocols put numbers before the JSON, for the packet type and the acknowledgment ID. */
  constructor(jsonPrefix: string) {
    this.#parse = (text) => parseAfter(text, jsonPrefix);
  }

  /** Returns several messages if the data holds several JSON records. */
  read(data: Buffer): readonly IncomingWebSocketMessage[] {
    const { length } = data;
    if (this.#last !== null && length === this.#length && data.compare(this.#bytes, 0, length) === 0) return this.#last;
    const text = data.toString('utf8');
    const messages = (splitJsonRecords(text) ?? [text]).map((record) => ({ text: record, json: lazyJson(record, this.#parse) }));
    this.#length = length <= CACHED_BYTES_MAX ? length : -1;
    this.#last = this.#length < 0 ? null : messages;
    if (this.#length >= 0) data.copy(this.#bytes);
    return messages;
  }
}

/**
 * Splits JSON objects or arrays that share a WebSocket message, one per line (as in Centrifugo) or each followed by a
 * record separator (as in SignalR). Returns null for any other text.
 */
export function splitJsonRecords(text: string): string[] | null {
  if (!text.includes('\n') && !text.includes(RECORD_SEPARATOR)) return null;
  const records = text.split(RECORD_END).filter((record) => record !== '');
  return records.length > 1 && records.every((record) => typeof parseRecord(record) === 'object') ? records : null;
}

/** A frame of a STOMP 1.2 server: the command, headers, an empty line, the body and a null byte. Heart-beats may surround it. */
const STOMP_FRAME = /^[\r\n]*(?:MESSAGE|ERROR)\r?\n(?:[^\r\n]+\r?\n){0,1000}\r?\n([^\0]*)\0[\r\n]*$/;

/** Returns the JSON of a message, which for a STOMP frame is that of its body. */
export function parseRecord(text: string): unknown {
  if (text.startsWith(BYTE_ORDER_MARK)) return parseJson(text.slice(1));
  if (text.endsWith(RECORD_SEPARATOR)) return parseJson(text.slice(0, -1));
  return parseJson(STOMP_FRAME.exec(text)?.[1] ?? text);
}

/** An acknowledgment ID or another packet type can stand between the start of the message and its JSON. */
function parseAfter(text: string, prefix: string): unknown {
  if (prefix === '') return parseRecord(text);
  const value = text.startsWith(prefix) ? parseJson(text.slice(prefix.length)) : undefined;
  return value === undefined ? parseJson(text.slice(text.search(/[[{]/))) : value;
}
