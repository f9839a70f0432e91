// A run as people name it to the verbs that analyse: a run folder, an artifact store that holds one run, or STORE#RUN.
// Either way it is made again from its windows.

import type { Result } from '../../base/errors.ts';
import type { ArtifactFlags } from './artifact-store.ts';
import type { FoldOptions } from './fold-run.ts';
import { type RebuiltReport, rebuildReport } from './rebuild-report.ts';
import { isStoreAddress, reportFromStore } from './stored-report.ts';

export interface OpenFlags extends Pick<ArtifactFlags, 'artifactsEndpoint' | 'artifactsRegion'> {
  /** Which run of a store; then a # is part of the address. */
  readonly of?: string;
}

export function openRun(where: string, flags: OpenFlags, options: FoldOptions = {}): Promise<Result<RebuiltReport>> {
  if (!isStoreAddress(where)) return rebuildReport(where, options);
  const named = flags.of === undefined ? /^(.+)#([^#/]+)$/.exec(where) : null;
  return reportFromStore({ ...flags, artifacts: named?.[1] ?? where, artifactsEvery: 0 }, named?.[2] ?? flags.of, options);
}
