// Reads the input of `new --from`: a file with the CSV files next to it, or standard input. Recordings are large, so
// the size limit is based on JavaScript's string limit instead of the scenario limit.

import { readdirSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { err } from '../../adapters/terminal.ts';
import { readFileOrPipe, readWholeFile } from '../../adapters/whole-file.ts';
import { decodeTextOrXml } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { ImportSource } from '../../scenario/import/importer.ts';

export const STANDARD_INPUT = '-';

const SOURCE_BYTES_MAX = 256 * 1024 * 1024;
/** Limits for CSV files next to the source. Their beginning shows whether they belong to it. */
const TABLES_MAX = 50;
const TABLE_BYTES_MAX = 16 * 1024 * 1024;
const TABLE_PREVIEW_BYTES = 2000;

const PASTE_HINT = 'to paste a curl command: quilt-swarm new --from -';
const HINTS: Readonly<Record<string, string>> = { QUILT_FILE_TOO_LARGE: 'make a shorter recording, or save it without response bodies' };

/** `file` is the path of the scenario to be written. */
export async function readImportSource(from: string, file: string): Promise<Result<ImportSource>> {
  const bytes = from === STANDARD_INPUT ? await readStandardInput() : await readFileOrPipe(from, SOURCE_BYTES_MAX);
  if (!bytes.ok) return fail(...bytes.problems.map((problem) => ({ ...problem, hint: HINTS[problem.code] ?? PASTE_HINT })));
  const decoded = decodeTextOrXml(bytes.value, from);
  if (!decoded.ok) return decoded;
  const text = decoded.value;
  if (from === STANDARD_INPUT) return ok({ name: 'standard input', text });
  const nameOf = (path: string): string => relative(dirname(file), path).split(sep).join('/');
  return ok({ name: nameOf(from), text, beside: readCsvFiles(dirname(from), nameOf) });
}

async function readStandardInput(): Promise<Result<Uint8Array>> {
  if (process.stdin.isTTY) err('paste it here, then press Ctrl-D on an empty line (Windows: Ctrl-Z and Enter)');
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > SOURCE_BYTES_MAX)
      return fail({ code: 'QUILT_FILE_TOO_LARGE', message: 'standard input is larger than 256 MiB', hint: 'make a shorter recording' });
  }
  return ok(Buffer.concat(chunks));
}

/** Returns the CSV files in this folder, which may belong to the source. */
export function readCsvFiles(folder: string, nameOf: (path: string) => string): ImportSource['beside'] {
  const names = readdirSync(folder).filter((name) => /\.csv$/i.test(name));
  return names.slice(0, TABLES_MAX).flatMap((name) => {
    const path = join(folder, name);
    const bytes = readWholeFile(path, path, TABLE_BYTES_MAX);
    return bytes.ok ? [{ name: nameOf(path), text: new TextDecoder().decode(bytes.value.subarray(0, TABLE_PREVIEW_BYTES)) }] : [];
  });
}
