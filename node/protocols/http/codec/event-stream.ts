// Splits the bytes of a streamed body into events, however they are cut into chunks: server-sent events (WHATWG HTML,
// 9.2.6), lines as in NDJSON, or the chunks themselves. The text is always UTF-8, and a leading byte order mark is dropped.

import { StringDecoder } from 'node:string_decoder';

export type StreamFormat = 'sse' | 'lines' | 'chunks';

export interface StreamEvent {
  /** The `event` field of a server-sent event. Otherwise, and by default, `message`. */
  readonly type: string;
  readonly data: string;
  /** The last event ID, or empty. */
  readonly id: string;
  /** Only with the format `chunks`. */
  readonly bytes?: Uint8Array;
}

export interface EventParserListener {
  onEvent(event: StreamEvent): void;
  /** A comment or a blank line, which servers send to keep a quiet stream open. */
  onKeepAlive(): void;
}

const LINE_END = /\r\n?|\n/g;

export class EventParser {
  readonly #format: StreamFormat;
  readonly #listener: EventParserListener;
  readonly #decoder = new StringDecoder('utf8');
  #hasText = false;
  /** The start of a line whose end has not arrived. */
  #line = '';
  /** The text so far ended with CR, so an LF that follows belongs to the same line end. */
  #isAfterCr = false;
  /** Null until the event has a `data` field. */
  #data: string | null = null;
  #type = '';
  #id = '';

  constructor(format: StreamFormat, listener: EventParserListener) {
    this.#format = format;
    this.#listener = listener;
  }

  /** The characters that are held for an incomplete event. */
  get heldLength(): number {
    return this.#line.length + (this.#data?.length ?? 0);
  }

  /** `bytes` need to stay valid only during the call. */
  write(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const decoded = this.#decoder.write(bytes);
    const text = this.#hasText ? decoded : decoded.replace(/^\uFEFF/, '');
    this.#hasText ||= decoded !== '';
    if (this.#format === 'chunks') return this.#listener.onEvent({ type: 'message', data: text, id: '', bytes: new Uint8Array(bytes) });
    if (text === '') return;
    let from = this.#isAfterCr && text[0] === '\n' ? 1 : 0;
    this.#isAfterCr = text.endsWith('\r');
    for (;;) {
      LINE_END.lastIndex = from;
      const end = LINE_END.exec(text);
      if (end === null) break;
      const line = this.#line + text.slice(from, end.index);
      from = end.index + end[0].length;
      this.#line = '';
      this.#readLine(line);
    }
    this.#line += text.slice(from);
  }

  /** Returns false if the body ended within a server-sent event, which is then discarded. A last line needs no line end. */
  end(): boolean {
    const line = this.#line + this.#decoder.end();
    if (this.#format === 'sse') return this.#data === null && (line === '' || line.startsWith(':'));
    if (this.#format === 'lines' && line !== '') this.#readLine(line);
    return true;
  }

  #readLine(line: string): void {
    if (this.#format === 'sse') this.#readField(line);
    else if (line.trim() === '') this.#listener.onKeepAlive();
    else this.#listener.onEvent({ type: 'message', data: line, id: '' });
  }

  #readField(line: string): void {
    if (line === '') return this.#dispatch();
    const colon = line.indexOf(':');
    if (colon === 0) return this.#listener.onKeepAlive();
    const name = colon < 0 ? line : line.slice(0, colon);
    const value = colon < 0 ? '' : line.slice(colon + (line[colon + 1] === ' ' ? 2 : 1));
    if (name === 'data') this.#data = this.#data === null ? value : `${this.#data}\n${value}`;
    else if (name === 'event') this.#type = value;
    else if (name === 'id' && !value.includes('\0')) this.#id = value;
  }

  #dispatch(): void {
    const data = this.#data;
    const type = this.#type || 'message';
    this.#data = null;
    this.#type = '';
    if (data === null) this.#listener.onKeepAlive();
    else this.#listener.onEvent({ type, data, id: this.#id });
  }
}
