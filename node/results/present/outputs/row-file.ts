// A file to which rows are appended during a run. It is opened before the run starts, so that a wrong path is reported
// early. If the disk fills up later, the output stops with a warning and the run continues.

import { constants, fstatSync, ftruncateSync, writeSync } from 'node:fs';
import { ok, type Result } from '../../../base/errors.ts';
import type { OutputComponents } from './output.ts';
import { openOutputFile } from './summary-file.ts';

/** Plain data, so that another thread can write to the file. The thread that opened it closes it. */
export interface RowFile {
  /** Name of the output. */
  readonly name: string;
  readonly path: string;
  readonly fd: number;
  /** Set if another process reads the rows as they are written, so that they must not wait in a buffer. */
  readonly isFollowed?: boolean;
}

export type RowWriter = ReturnType<typeof createRowWriter>;

/** About one write per window of a large node. Buffered text is lost if the process dies. */
const BUFFER_CHARS_MAX = 64 * 1024;

/** An existing file keeps its content until a writer is created, so that a command that is refused leaves it intact. */
export function openRowFile(name: string, path: string): Result<RowFile> {
  const fd = openOutputFile(name, path, constants.O_WRONLY | constants.O_CREAT, 0o600);
  return fd.ok ? ok({ name, path, fd: fd.value }) : fd;
}

/** As in k6, an existing file is overwritten. */
export function createRowWriter({ name, path, fd }: RowFile, note: OutputComponents['note']) {
  let buffered: string[] = [];
  let chars = 0;
  let hasFailed = false;
  const attempt = (write: () => void): void => {
    try {
      write();
    } catch (error) {
      hasFailed = true;
      note('warning', `--out ${name}=${path} stopped after a write error: ${(error as Error).message}`);
    }
  };
  /** Null for a pipe or a device. Truncating a file does not reset the position of its descriptor. */
  let position: number | null = null;
  attempt(() => {
    if (!fstatSync(fd).isFile()) return;
    ftruncateSync(fd);
    position = 0;
  });
  const flush = (): void => {
    if (chars === 0) return;
    const bytes = Buffer.from(buffered.join(''));
    buffered = [];
    chars = 0;
    attempt(() => {
      for (let offset = 0; offset < bytes.length;) {
        const written = writeSync(fd, bytes, offset, bytes.length - offset, position);
        offset += written;
        if (position !== null) position += written;
      }
    });
  };
  return {
    add(text: string): void {
      if (hasFailed) return;
      buffered.push(text);
      chars += text.length;
      if (chars >= BUFFER_CHARS_MAX) flush();
    },
    flush,
  };
}
