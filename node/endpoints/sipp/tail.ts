// Reads the complete lines that another program has appended to a file since the last read. Reads are synchronous,
// because the files are small, local and read only a few times per second.

import { closeSync, existsSync, openSync, readSync } from 'node:fs';

/** One buffer is enough, because reads never overlap. */
const chunk = Buffer.allocUnsafe(64 * 1024);
/** Longer lines cannot be valid output and are discarded. */
const LINE_CHARACTERS_MAX = 64 * 1024;

/** The file need not exist yet. */
export function createFileTail(path: string) {
  let fd: number | null = null;
  let partialLine = '';
  return {
    read(onLine: (line: string) => void): void {
      if (fd === null && existsSync(path)) fd = openSync(path, 'r');
      if (fd === null) return;
      for (let bytes = readSync(fd, chunk); bytes > 0; bytes = readSync(fd, chunk)) {
        const lines = (partialLine + chunk.toString('latin1', 0, bytes)).split('\n');
        partialLine = lines.pop() ?? '';
        if (partialLine.length > LINE_CHARACTERS_MAX) partialLine = '';
        for (const line of lines) onLine(line.replace(/\r$/, ''));
      }
    },
    close() {
      if (fd !== null) closeSync(fd);
      fd = null;
      partialLine = '';
    },
  };
}
