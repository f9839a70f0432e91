// Reads the examples that nodes have written to their folders.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { parseExamples, type StoredExamples } from '../../stats/examples/example-file.ts';
import { ExampleSet } from '../../stats/examples/example-set.ts';
import { RUN_FILES } from '../run-folder.ts';

function readFile(path: string): StoredExamples {
  const flaw = `${RUN_FILES.examples} is damaged or unreadable, so its examples are not shown`;
  return tryOr<StoredExamples>({ examples: [], flaw }, () => parseExamples(readFileSync(path, 'utf8')));
}

/** Merges the files. Never throws. */
export function readExampleFiles(paths: readonly string[]): StoredExamples {
  const files = paths.map(readFile);
  const { examples } = new ExampleSet(files.flatMap((file) => file.examples));
  return { examples, flaw: files.find(({ flaw }) => flaw !== null)?.flaw ?? null };
}

/** Returns the folder's final file, or else the one from during the run, or else none. */
export const exampleFilesIn = (folder: string): string[] =>
  [RUN_FILES.examples, RUN_FILES.localExamples]
    .map((name) => join(folder, name))
    .filter(existsSync)
    .slice(0, 1);
