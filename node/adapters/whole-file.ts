// Reads entire files for the scenario parser, and explains failures. Data files must be regular files, because every
// node needs their content. A scenario may also come from a pipe (`validate <(envsubst < template.yaml)`), which is
// read up to the size limit and times out if it has no writer.

import { accessSync, closeSync, constants, openSync, readFileSync, readSync, statSync } from 'node:fs';
import type { ByteSource } from '../base/byte-source.ts';
import { fail, ok, type Result } from '../base/errors.ts';
import { createGcTrigger } from '../base/gc-trigger.ts';

const POLL_MS = 20;
/** A pipe's writer must start within five seconds. */
const POLLS_MAX = 250;
const CHUNK_BYTES = 65_536;

const inputs = new Set<string>();

/** Records a file that this process reads, so that no output overwrites it. The functions below record their files themselves. */
export function noteInput(path: string): string {
  inputs.add(path);
  return path;
}

export const notedInputs = (): readonly string[] => [...inputs];

function readFailure(error: unknown, path: string): ReturnType<typeof fail> {
  const { code, message } = error as NodeJS.ErrnoException;
  const hint = code === 'EACCES' ? 'ask its owner for read permission' : 'paths are relative to the scenario file';
  const text = code === 'ENOENT' || code === 'ENOTDIR' ? `the file ${path} does not exist` : `${path} cannot be read: ${message}`;
  return fail({ code: 'QUILT_FILE', message: text, hint });
}

const tooLarge = (path: string, bytesMax: number, hint = 'split it'): ReturnType<typeof fail> =>
  fail({ code: 'QUILT_FILE_TOO_LARGE', message: `${path} is larger than ${Math.round(bytesMax / 1024 / 1024)} MiB`, hint });

/** Reads the file at `resolvedPath`. `path` is the user's spelling, for messages, and `hint` is shown if the file is too large. */
export const readWholeFile = (resolvedPath: string, path: string, bytesMax: number, hint?: string): Result<Uint8Array> =>
  withRegularFile(resolvedPath, path, { bytesMax, hint }, () => readFileSync(resolvedPath));

/** Like readWholeFile, but reads each range when it is needed. */
export const openFileRanges = (resolvedPath: string, path: string, bytesMax: number, hint?: string): Result<ByteSource> =>
  withRegularFile(resolvedPath, path, { bytesMax, hint }, (length) => {
    accessSync(resolvedPath, constants.R_OK);
    return { length, subarray: (from, end) => readRange(resolvedPath, from, Math.min(end, length)) };
  });

/** Ranges that were read earlier, and what was decoded from them, are soon garbage. */
const garbage = createGcTrigger('minor', 2 * 1024 * 1024);

function readRange(path: string, from: number, end: number): Uint8Array {
  garbage.addGarbage(end - from);
  const bytes = Buffer.alloc(Math.max(0, end - from));
  const file = openSync(path, 'r');
  try {
    let size = 0;
    for (let count = 1; count > 0 && size < bytes.length; size += count)
      count = readSync(file, bytes, size, bytes.length - size, from + size);
    return bytes.subarray(0, size);
  } finally {
    closeSync(file);
  }
}

function withRegularFile<T>(
  resolvedPath: string,
  path: string,
  { bytesMax, hint }: { readonly bytesMax: number; readonly hint: string | undefined },
  read: (sizeBytes: number) => T,
): Result<T> {
  try {
    const stats = statSync(resolvedPath);
    if (stats.isDirectory()) return fail({ code: 'QUILT_FILE', message: `${path} is a folder`, hint: 'specify a file in it' });
    if (!stats.isFile())
      return fail({ code: 'QUILT_FILE', message: `${path} is a pipe or a device, not a regular file`, hint: 'save it as a file' });
    noteInput(resolvedPath);
    return stats.size > bytesMax ? tooLarge(path, bytesMax, hint) : ok(read(stats.size));
  } catch (error) {
    return readFailure(error, path);
  }
}

/** Like readWholeFile, but also reads from a pipe or a terminal. */
export async function readFileOrPipe(path: string, bytesMax: number): Promise<Result<Uint8Array>> {
  let file: number;
  try {
    const stats = statSync(path);
    if (stats.isFile() || stats.isDirectory()) return readWholeFile(path, path, bytesMax);
    // Without O_NONBLOCK, opening a pipe would block until it has a writer.
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    return readFailure(error, path);
  }
  try {
    return await readToEnd(file, path, bytesMax);
  } catch (error) {
    return readFailure(error, path);
  } finally {
    closeSync(file);
  }
}

async function readToEnd(file: number, path: string, bytesMax: number): Promise<Result<Uint8Array>> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  let polls = 0;
  while (size <= bytesMax) {
    const chunk = new Uint8Array(CHUNK_BYTES);
    const count = tryRead(file, chunk);
    if (count === 0 && size > 0) return ok(Buffer.concat(chunks));
    if (count === null || count === 0) {
      if (size === 0 && ++polls > POLLS_MAX)
        return fail({ code: 'QUILT_FILE', message: `no input received from ${path}`, hint: 'it is a pipe or a terminal; specify a file' });
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      continue;
    }
    size += count;
    chunks.push(chunk.subarray(0, count));
  }
  return tooLarge(path, bytesMax);
}

/** Returns null if no data is available yet. */
function tryRead(file: number, chunk: Uint8Array): number | null {
  try {
    return readSync(file, chunk);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null;
    throw error;
  }
}
