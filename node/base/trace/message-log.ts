// The messages of one call or registration, as they were on the wire.

import { BoundedLog } from './bounded-log.ts';
import type { ExampleWriter, SessionAddress } from './session-history.ts';
import type { Trace, TraceDirection } from './trace.ts';

export interface LoggedMessage<Path> {
  readonly atMs: number;
  readonly direction: TraceDirection;
  /** A string shares no memory with a socket's buffer. A binary message has one character for each byte. */
  text: string;
  readonly path: Path;
  /** Says why the message had no effect, or is incomplete. */
  readonly remark?: string;
}

/** A peer could otherwise make each call hold megabytes. */
export const MESSAGE_LENGTH_MAX = 16_384;

export class MessageLog<Path> extends BoundedLog<LoggedMessage<Path>> {
  add(atMs: number, direction: TraceDirection, text: string, path: Path): void {
    if (text.length > MESSAGE_LENGTH_MAX) this.omittedCount++;
    else this.push({ atMs, direction, text, path });
  }

  /** V8 allocates the entries in its old generation, and would move the last texts there even after the log is unreachable. */
  release(): void {
    for (const entry of this.entries) entry.text = '';
  }

  /** Writes the addresses, and the events that `convert` reports. A datagram that equals an earlier one is a retransmission. */
  write(
    writer: ExampleWriter,
    addressOf: (path: Path) => SessionAddress,
    convert: (trace: Trace, message: LoggedMessage<Path>) => void,
  ): void {
    writer.omit(this.omittedCount);
    for (const path of new Set(this.entries.map((message) => message.path))) writer.address(addressOf(path));
    for (const message of this.entries) {
      const { local, transport } = addressOf(message.path);
      const original = this.entries.find(({ text, direction }) => text === message.text && direction === message.direction);
      const details = { local, ...(transport === 'udp' && original !== message && { retransmission: true as const }) };
      const trace = writer.traceAt(message.atMs);
      convert((event) => trace(event.kind === 'message' ? { ...event, ...details } : event), message);
    }
  }
}
