// Stores the start of what an external program logs, with its secrets redacted. The cause of a failure appears early or
// is repeated. Only whole lines are redacted, because a chunk can end within a secret.

import { closeSync, openSync, writeSync } from 'node:fs';
import { NO_REDACTION, type Redactor } from '../redactor.ts';

export interface RedactedLog {
  readonly write: (text: string) => void;
  readonly close: () => void;
}

/** A longer line is written in parts, so that a program without line breaks cannot fill the memory. */
const LINE_LENGTH_MAX = 64 * 1024;

/** The file is created on the first output. */
export function openRedactedLog(path: string, bytesMax: number, redactor: Redactor = NO_REDACTION): RedactedLog {
  let fd: number | null = null;
  let writtenBytes = 0;
  let pending = '';
  const writePending = (length: number): void => {
    const part = Buffer.from(redactor.text(pending.slice(0, length))).subarray(0, bytesMax - writtenBytes);
    pending = pending.slice(length);
    if (part.length === 0) return;
    fd ??= openSync(path, 'a', 0o600);
    writtenBytes += writeSync(fd, part);
  };
  return {
    write(text) {
      if (writtenBytes >= bytesMax) return;
      pending += text;
      writePending(pending.lastIndexOf('\n') + 1);
      if (pending.length > LINE_LENGTH_MAX) writePending(pending.length);
    },
    close() {
      writePending(pending.length);
      if (fd !== null) closeSync(fd);
    },
  };
}
