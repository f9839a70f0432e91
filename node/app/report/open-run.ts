// Opens a run for the analysis commands, from a run folder, an artifact store with one run, or STORE#RUN. In every case
// its windows are read, and a result that it stored stands.

import type { Result } from '../../base/errors.ts';
import type { ArtifactFlags } from '../options/artifact-store.ts';
import type { AggregateRunOptions } from './aggregate-run.ts';
import { type RebuiltReport, rebuildReport } from './rebuild-report.ts';
import { isStoreAddress, reportFromStore } from './stored-report.ts';

export interface OpenFlags extends Pick<ArtifactFlags, 'artifactsEndpoint' | 'artifactsRegion'> {
  /** Selects the run in a store. A # is then treated as part of the address. */
  readonly run?: string;
}

/** Splits STORE#RUN into the flags that open the store, and the run ID. */
export function storeSelection(location: string, flags: OpenFlags): [ArtifactFlags, string | undefined] {
  const match = flags.run === undefined ? /^(.+)#([^#/]+)$/.exec(location) : null;
  return [{ ...flags, artifacts: match?.[1] ?? location, artifactsEvery: 0 }, match?.[2] ?? flags.run];
}

export const openRun = (location: string, flags: OpenFlags, options: AggregateRunOptions = {}): Promise<Result<RebuiltReport>> =>
  isStoreAddress(location) ? reportFromStore(...storeSelection(location, flags), options) : rebuildReport(location, options);
