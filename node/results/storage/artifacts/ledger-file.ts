// The append-only ledger file. It is read once when opened, and each appended line is synced before the caller
// continues. A segment is recorded before it is uploaded and marked as confirmed before it is deleted, so an
// unconfirmed segment survives a crash at any point. The record format is defined in ledger.ts.

import { mkdir, open, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { limitConcurrency } from '../../../base/concurrency-limit.ts';
import { formatLedgerLine, type LedgerLine, readLedger } from './ledger.ts';

export type LedgerFile = Awaited<ReturnType<typeof openLedger>>;

/** Throws file system errors. */
export async function openLedger(path: string) {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw error;
  });
  const file = await open(path, 'a', 0o600);
  // Terminate a truncated last line so that it does not corrupt the next record.
  if (text !== '' && !text.endsWith('\n')) await file.appendFile('\n');
  const inOrder = limitConcurrency(1);
  const write = async (line: LedgerLine): Promise<void> => {
    await file.appendFile(formatLedgerLine(line));
    await file.datasync();
  };
  return {
    /** Contents of the ledger when the file was opened. */
    previousLedger: readLedger(text),
    append: (line: LedgerLine) => inOrder(() => write(line)),
    close: () => inOrder(() => file.close()),
  };
}
