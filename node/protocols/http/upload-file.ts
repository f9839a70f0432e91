// Compiles the path of a file that a request sends. A fixed file is read once for all endpoints. Files that data rows
// choose are read on first use, and kept within a budget.

import type { FileReader } from '../../base/file-reader.ts';
import { compileTemplate, escapeReferences, type Template } from '../../plan/template.ts';

export interface UploadFile {
  readonly path: Template;
  /** Returns the content for a rendered path. */
  readonly read: FileReader;
}

/** The chosen files that a group keeps in each worker. It exceeds the size of a bundle, so only those of --with can be read again. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

/** A file beyond the budget stays in memory only while requests send it, and those share one copy. */
function cachingReader(readFile: FileReader): FileReader {
  const files = new Map<string, Buffer | WeakRef<Buffer>>();
  let keptBytes = 0;
  return (path) => {
    const entry = files.get(path);
    const cached = entry instanceof WeakRef ? entry.deref() : entry;
    if (cached !== undefined) return cached;
    const bytes = readFile(path);
    const isKept = keptBytes + bytes.length <= KEPT_BYTES_MAX;
    if (isKept) keptBytes += bytes.length;
    files.set(path, isKept ? bytes : new WeakRef(bytes));
    return bytes;
  };
}

/** The requests of a group have the same reader, and therefore share their files. */
const cachingReaders = new WeakMap<FileReader, FileReader>();

export function compileUploadFile(file: string, readFile: FileReader): UploadFile {
  const path = compileTemplate(file);
  if (path.constant !== undefined) {
    const bytes = readFile(file);
    return { path: compileTemplate(escapeReferences(file)), read: () => bytes };
  }
  const read = cachingReaders.get(readFile) ?? cachingReader(readFile);
  cachingReaders.set(readFile, read);
  // The local values are left out, because they hold what the target has sent.
  return { path: { ...path, render: (values) => path.render(values) }, read };
}
