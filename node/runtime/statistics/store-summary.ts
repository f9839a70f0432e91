// Writes a run's summary to its folder. If any file of the folder could not be written, the run has failed for that
// reason, and the summary says so and lists only the files that exist.

import { rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { withStorageFailure } from '../../results/judge/verdict.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { RUN_FILES, type RunFolder } from '../run-folder.ts';

function hasContent(folder: string, path: string): boolean {
  const stats = statSync(path === folder ? folder : resolve(folder, path), { throwIfNoEntry: false });
  return stats !== undefined && (stats.isDirectory() || stats.size > 0);
}

/** Returns the summary that counts. Call it again if a later write fails. */
export function storeSummary(
  runFolder: RunFolder,
  summary: Summary,
  render: (summary: Summary) => string,
): { summary: Summary; text: string } {
  if (runFolder.failure() === null) {
    const text = render(summary);
    runFolder.writeSummary(summary, text);
    if (runFolder.failure() === null) return { summary, text };
  }
  // A summary with the former verdict must not remain.
  for (const name of [RUN_FILES.summary, RUN_FILES.summaryText]) rmSync(join(runFolder.path, name), { force: true });
  const verdict = withStorageFailure(summary.verdict, runFolder.failure()!);
  const files = summary.files.filter(({ path }) => path === RUN_FILES.summary || hasContent(runFolder.path, path));
  runFolder.writeSummary({ ...summary, verdict, files }, render({ ...summary, verdict, files }));
  const written = { ...summary, verdict, files: files.filter(({ path }) => hasContent(runFolder.path, path)) };
  return { summary: written, text: render(written) };
}
