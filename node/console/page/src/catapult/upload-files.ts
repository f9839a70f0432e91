// Reads dropped or selected files and uploads them to the console one by one. Data tables go first, because a scenario
// may refer to them. This is the only file that uses FileReader.

import { FILE_BYTES_MAX } from '../../../limits.ts';
import type { AddedFilesView, FileRequest } from '../../../protocol.ts';
import { ApiError, api } from '../state/api.ts';

const FILES_MAX = 20;
const TABLE_EXTENSION = /\.(csv|tsv|xlsx)$/i;

export interface ImportResult {
  /** The original file name. */
  readonly name: string;
  readonly added: AddedFilesView | null;
  readonly error: unknown;
}

function base64Of(file: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^[^,]*,/, ''));
    reader.onerror = () => reject(new ApiError(0, 'this file cannot be read', 'it may be a folder, or it was deleted'));
    reader.readAsDataURL(file);
  });
}

/** `fields.name` is omitted for pasted text. */
export async function importFile(file: Blob, fields: Omit<FileRequest, 'base64'>): Promise<AddedFilesView> {
  const sizeLimit = `${FILE_BYTES_MAX / 1024 ** 2} MB`;
  if (file.size > FILE_BYTES_MAX)
    throw new ApiError(0, `this file is larger than ${sizeLimit}`, 'record a shorter visit, or omit the response bodies');
  if (file.size === 0) throw new ApiError(0, 'this file is empty', '');
  return api.importFile({ base64: await base64Of(file), ...fields });
}

export async function importFiles(files: readonly File[]): Promise<readonly ImportResult[]> {
  const results: ImportResult[] = [];
  const tablesFirst = [...files].sort((left, right) => Number(TABLE_EXTENSION.test(right.name)) - Number(TABLE_EXTENSION.test(left.name)));
  for (const file of tablesFirst.slice(0, FILES_MAX))
    results.push(
      await importFile(file, { name: file.name }).then(
        (added) => ({ name: file.name, added, error: null }),
        (error: unknown) => ({ name: file.name, added: null, error }),
      ),
    );
  const left = tablesFirst.length - FILES_MAX;
  if (left > 0)
    results.push({
      name: `${left} more`,
      added: null,
      error: new ApiError(0, `at most ${FILES_MAX} files can be added at once`, 'drop the remaining files again'),
    });
  return results;
}
