// Downloads files from a host in one compressed stream. The script (`reportScript`) sends a line with each file's size and path,
// followed by its bytes. Other lines are ignored.

import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { OUTPUT_PREFIX, type ScriptRunner } from './host-call.ts';
import { compressedScript } from './host-scripts.ts';

/** No part of the path begins with a dot, so a host cannot write outside the folder. */
const FILE_LINE = new RegExp(`^${OUTPUT_PREFIX}file (\\d{1,15}) ((?:[^./\\\\\\0][^/\\\\\\0]*/)*[^./\\\\\\0][^/\\\\\\0]*)$`);
const LINE_BYTES_MAX = 64 * 1024;
const NEWLINE = 0x0a;

/** Writes the files of the stream below `folder`. Throws if the stream is malformed or truncated, or if a write fails. */
export async function unpackFiles(stream: AsyncIterable<Buffer>, folder: string): Promise<void> {
  let pending: Buffer = Buffer.alloc(0);
  let file: { readonly descriptor: number; remainingBytes: number } | null = null;
  const beginFile = (line: string): typeof file => {
    if (!line.startsWith(OUTPUT_PREFIX)) return null;
    const [, size, path] = FILE_LINE.exec(line) ?? [];
    if (path === undefined) throw new Error('the host sent an invalid file name');
    mkdirSync(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
    return { descriptor: openSync(join(folder, path), 'w', 0o600), remainingBytes: Number(size) };
  };
  try {
    for await (const chunk of stream) {
      pending = Buffer.concat([pending, chunk]);
      for (;;) {
        if (file !== null) {
          const part = pending.subarray(0, file.remainingBytes);
          writeFileSync(file.descriptor, part);
          pending = pending.subarray(part.length);
          file.remainingBytes -= part.length;
          if (file.remainingBytes > 0) break;
          closeSync(file.descriptor);
          file = null;
        }
        const lineEnd = pending.indexOf(NEWLINE);
        if (lineEnd < 0) break;
        file = beginFile(pending.toString('utf8', 0, lineEnd));
        pending = pending.subarray(lineEnd + 1);
      }
      if (pending.length > LINE_BYTES_MAX) throw new Error('the host sent a line that is too long');
    }
    if (file !== null) throw new Error('the transfer ended within a file');
  } finally {
    if (file !== null) closeSync(file.descriptor);
  }
}

/** The transfer may take any time, as long as it does not stall. */
export async function downloadFiles(runner: ScriptRunner, script: string, folder: string): Promise<Result<null>> {
  const error = await runner.run(compressedScript(script), (output) =>
    pipeline(output, createGunzip(), (files) => unpackFiles(files, folder)),
  );
  return error === null ? ok(null) : fail(error);
}
