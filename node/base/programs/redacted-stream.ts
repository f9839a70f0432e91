// Redacts what user code writes to a stream that it shares with this program, such as `process.stdout`. Only whole lines
// are redacted, because a write can end within a secret.

import type { Writable } from 'node:stream';

/** A longer line is written in parts, so that output without line breaks cannot fill the memory. */
const LINE_LENGTH_MAX = 64 * 1024;

const originalWrites = new WeakMap<Writable, Writable['write']>();

/** For this program's own output, which is already redacted, and in which a second mask could break JSON. */
export function writeUnredacted(stream: Writable, text: string): void {
  Reflect.apply(originalWrites.get(stream) ?? stream.write, stream, [text]);
}

/** Bytes without a secret are returned as they are, because decoding replaces whatever is not UTF-8. */
function redactBytes(bytes: Buffer, redact: (text: string) => string): Buffer {
  const text = bytes.toString();
  const redacted = redact(text);
  return redacted === text ? bytes : Buffer.from(redacted);
}

/** Returns the function that writes an unfinished line and restores the stream. */
export function redactWrites(stream: Writable, redact: (text: string) => string): () => void {
  const { write } = stream;
  // Latin-1 has one character for each byte, so it preserves binary output.
  let pending = '';
  originalWrites.set(stream, write);
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const encoding = rest.find((argument) => typeof argument === 'string') as BufferEncoding | undefined;
    const callback = rest.find((argument) => typeof argument === 'function') as (() => void) | undefined;
    pending += (typeof chunk === 'string' ? Buffer.from(chunk, encoding) : Buffer.from(chunk)).toString('latin1');
    const lastLineStart = pending.lastIndexOf('\n') + 1;
    const lines = pending.length - lastLineStart > LINE_LENGTH_MAX ? pending : pending.slice(0, lastLineStart);
    pending = pending.slice(lines.length);
    return write.call(stream, redactBytes(Buffer.from(lines, 'latin1'), redact), 'utf8', callback);
  };
  return () => {
    stream.write = write;
    originalWrites.delete(stream);
    if (pending !== '') stream.write(redactBytes(Buffer.from(pending, 'latin1'), redact));
  };
}
