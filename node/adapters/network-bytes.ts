// Reads the kernel's count of bytes sent on all non-loopback interfaces by all processes, which is the traffic that a
// cloud provider bills. Uses /proc/net/dev (proc(5)), and always returns 0 on platforms other than Linux.

import { readFileSync } from 'node:fs';
import { tryOr } from '../base/errors.ts';

const SENT_COLUMN = 8;

/** Returns the bytes sent since boot. */
export const readSentBytes = (): number => parseSentBytes(tryOr('', () => readFileSync('/proc/net/dev', 'utf8')));

/** Parses /proc/net/dev: two header lines, then `name: received... sent...` with eight columns per direction. */
export function parseSentBytes(text: string): number {
  let bytes = 0;
  for (const line of text.split('\n').slice(2)) {
    const [name, counts] = line.split(':');
    if (name === undefined || counts === undefined || name.trim() === 'lo') continue;
    bytes += Number(counts.trim().split(/\s+/)[SENT_COLUMN]) || 0;
  }
  return bytes;
}
