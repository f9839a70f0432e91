// Redacts what user code writes to a stream that it shares with this program, such as `process.stdout`. Only whole lines
// are redacted, because a write can end within a secret.

import type { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';

/** A longer line is written in parts, so that output without line breaks cannot fill the memory. */
const LINE_LENGTH_MAX = 64 * 1024;

const originalWrites = new WeakMap<Writable, Writable['write']>();

/** For this program's own output, which is already redacted, and in which a second mask could break JSON. */
export function writeUnredacted(stream: Writable, text: string): void {
  Reflect.apply(originalWrites.get(stream) ?? stream.write, stream, [text]);
}

/** Returns the function that writes an unfinished line and restores the stream. */
export function redactWrites(stream: Writable, redact: (text: string) => string): () => void {
  const { write } = stream;
  const decoder = new StringDecoder();
  let pending = '';
  originalWrites.set(stream, write);
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const encoding = rest.find((argument) => typeof argument === 'string') as BufferEncoding | undefined;
    const callback = rest.find((argument) => typeof argument === 'function') as (() => void) | undefined;
    pending += decoder.write(typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk);
    const lastLineStart = pending.lastIndexOf('\n') + 1;
    const lines = pending.length - lastLineStart > LINE_LENGTH_MAX ? pending : pending.slice(0, lastLineStart);
    pending = pending.slice(lines.length);
    return write.call(stream, redact(lines), 'utf8', callback);
  };
  return () => {
    stream.write = write;
    originalWrites.delete(stream);
    if (pending !== '') stream.write(redact(pending));
  };
}
