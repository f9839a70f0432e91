// Keeps the verdict of a command in the artifact store. The nodes have uploaded their files and exited by the time that the
// command decides (command-result.ts), so the command uploads its summary itself, next to the run's artifact manifest.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { withTempFolder } from '../../results/storage/artifacts/files.ts';
import type { ArtifactStore } from '../../results/storage/artifacts/store.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { type ArtifactFlags, openConfiguredStore } from '../options/artifact-store.ts';
import { storedResultOr } from './stored-result.ts';

/** A store that does not respond delays the summary by this time. */
const UPLOAD_MS_MAX = 15_000;

const keyOf = ({ run }: Summary): string => `${run.runId}/${RUN_FILES.summary}`;

/** Does nothing if the flags name no store. Never throws. */
export async function uploadSummary(flags: ArtifactFlags, summary: Summary): Promise<Result<unknown>> {
  const opened = await openConfiguredStore(flags);
  if (!opened.ok || opened.value === undefined) return opened;
  const { store } = opened.value;
  try {
    return await withTempFolder((folder) => {
      const path = join(folder, RUN_FILES.summary);
      writeFileSync(path, JSON.stringify(summary), { mode: 0o600 });
      return store.putFile(keyOf(summary), path, { signal: AbortSignal.timeout(UPLOAD_MS_MAX) });
    });
  } catch (error) {
    return fail({ code: 'QUILT_STORE_LOCAL_FILE', message: (error as Error).message });
  } finally {
    store.close();
  }
}

/** Returns `summary` with the verdict that its command uploaded, if there is one. */
export const withUploadedVerdict = (summary: Summary, store: ArtifactStore, signal: AbortSignal): Promise<Result<Summary>> =>
  withTempFolder(async (folder) => {
    const download = await store.getFile(keyOf(summary), join(folder, RUN_FILES.summary), signal);
    if (download.ok) return ok(storedResultOr(summary, folder));
    return download.problems[0]?.cause === 'not-found' ? ok(summary) : download;
  });
