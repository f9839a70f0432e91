// A file that is written once, when the result is known. It is opened and truncated before the run starts, so that a
// wrong path is reported early and a killed run never shows the result of an earlier one.

import { closeSync, openSync, writeFileSync } from 'node:fs';
import { DISK_FULL, fail, isDiskFull, ok, type Result } from '../../../base/errors.ts';

/** Returns the file descriptor. `name` is that of the output. */
export function openOutputFile(name: string, path: string, flags: string | number, mode?: number): Result<number> {
  if (path === '') return fail({ code: 'QUILT_OUT', message: `--out ${name}= needs a file name`, hint: `--out ${name}=FILE` });
  try {
    return ok(openSync(path, flags, mode));
  } catch (error) {
    const message = `--out ${name}=${path} cannot be written: ${(error as Error).message}`;
    return fail({
      code: isDiskFull(error) ? DISK_FULL : 'QUILT_OUT',
      message,
      hint: 'choose a file in an existing folder that this user can write to',
    });
  }
}

export function openSummaryFile(name: string, path: string): Result<(text: string) => void> {
  const fd = openOutputFile(name, path, 'w');
  if (!fd.ok) return fd;
  closeSync(fd.value);
  return ok((text) => writeFileSync(path, text));
}
