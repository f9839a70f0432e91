// The messages of one call or registration, as they were on the wire. A full log keeps its start, which shows how the
// call was set up, and its end, which shows how it failed.

import type { ExampleWriter, SessionAddress } from './session-history.ts';
import type { Trace, TraceDirection } from './trace.ts';

export interface LoggedMessage<Path> {
  readonly atMs: number;
  readonly direction: TraceDirection;
  /** A string shares no memory with a socket's buffer. A binary message has one character for each byte. */
  readonly text: string;
  readonly path: Path;
}

/** A peer could otherwise make each call hold megabytes. */
const MESSAGE_LENGTH_MAX = 16_384;

export class MessageLog<Path> {
  readonly messages: LoggedMessage<Path>[] = [];
  readonly #firstCount: number;
  readonly #lastCount: number;
  #omittedCount = 0;

  constructor(firstCount: number, lastCount: number) {
    this.#firstCount = firstCount;
    this.#lastCount = lastCount;
  }

  add(atMs: number, direction: TraceDirection, text: string, path: Path): void {
    if (text.length > MESSAGE_LENGTH_MAX) this.#omittedCount++;
    else if (this.messages.push({ atMs, direction, text, path }) > this.#firstCount + this.#lastCount) {
      this.messages.splice(this.#firstCount, 1);
      this.#omittedCount++;
    }
  }

  /** Writes the addresses, and the events that `convert` reports. A datagram that equals an earlier one is a retransmission. */
  write(
    writer: ExampleWriter,
    addressOf: (path: Path) => SessionAddress,
    convert: (trace: Trace, message: LoggedMessage<Path>) => void,
  ): void {
    writer.omit(this.#omittedCount);
    for (const path of new Set(this.messages.map((message) => message.path))) writer.address(addressOf(path));
    for (const message of this.messages) {
      const { local, transport } = addressOf(message.path);
      const original = this.messages.find(({ text, direction }) => text === message.text && direction === message.direction);
      const details = { local, ...(transport === 'udp' && original !== message && { retransmission: true as const }) };
      const trace = writer.traceAt(message.atMs);
      convert((event) => trace(event.kind === 'message' ? { ...event, ...details } : event), message);
    }
  }
}
