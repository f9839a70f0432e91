// Reads a range of bytes from a file, without loading the rest of it.

import { closeSync, openSync, readSync } from 'node:fs';

/** Returns fewer than `length` bytes at the end of the file. */
export function readRange(path: string, from: number, length: number): Uint8Array {
  const file = openSync(path, 'r');
  try {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, readSync(file, bytes, 0, length, from));
  } finally {
    closeSync(file);
  }
}
