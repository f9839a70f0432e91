// Combines two launch journals: the user's, which is found from any folder, and the working folder's, which is the only
// one that release 0.1 wrote and which survives a container's home folder. A launch is written to both, and counts as
// recorded if either write succeeds.

import { join } from 'node:path';
import type { Problem } from '../node/base/errors.ts';
import { createLaunchJournal, type LaunchJournal, type LaunchRecord } from './launch-journal.ts';

/** Relative to a working folder. */
export const LAUNCHES_FOLDER = '.quilt/launches';

/** No folder accepted the launch record. Nothing may be launched, because `reap` could not find it. */
export class NotRecorded extends Error {
  readonly problem: Problem;
  constructor(problem: Problem) {
    super(problem.message);
    this.name = 'NotRecorded';
    this.problem = problem;
  }
}

export interface LaunchJournals extends LaunchJournal {
  readonly folders: readonly string[];
}

/** `warn` is called for a folder in which a record could not be written or deleted, unless all writes fail. */
export function combineJournals(folders: readonly string[], warn: (problem: Problem) => void): LaunchJournals {
  const journals = folders.map((folder) => ({ folder, ...createLaunchJournal(folder) }));
  const read = (): ReturnType<LaunchJournal['read']> => {
    const found = journals.map((journal) => journal.read());
    const byRun = new Map<string, LaunchRecord>();
    for (const { records } of found) for (const record of records) if (!byRun.has(record.runId)) byRun.set(record.runId, record);
    const records = [...byRun.values()].sort((one, other) => (one.runId < other.runId ? -1 : 1));
    return { records, problems: found.flatMap(({ problems }) => problems) };
  };
  return {
    folders,
    read,
    write(record) {
      const errors = journals.flatMap(({ folder, write }) => captureErrors(folder, () => write(record)));
      if (errors.length === journals.length) throw new NotRecorded(notRecordedProblem(errors));
      for (const { folder, error } of errors) warn(notWrittenProblem(folder, record.runId, error));
    },
    remove(runId) {
      // The run may have been launched from another folder, whose journal also has the record.
      const launchedIn = read().records.find((record) => record.runId === runId)?.launcher?.folder;
      const launcherFolders = launchedIn === undefined ? [] : [join(launchedIn, LAUNCHES_FOLDER)];
      for (const folder of new Set([...folders, ...launcherFolders]))
        for (const { error } of captureErrors(folder, () => createLaunchJournal(folder).remove(runId)))
          warn(notRemovedProblem(folder, runId, error));
    },
  };
}

function captureErrors(folder: string, work: () => void): { folder: string; error: Error }[] {
  try {
    work();
    return [];
  } catch (error) {
    return [{ folder, error: error as Error }];
  }
}

const notRecordedProblem = (errors: readonly { readonly folder: string; readonly error: Error }[]): Problem => ({
  code: 'QUILT_LAUNCH_RECORD',
  message: `nothing was launched, because the launch record could not be written to any folder: ${errors.map(({ error }) => error.message).join('; ')}`,
  hint: 'set XDG_STATE_HOME to a writable, persistent folder, so that quilt-swarm reap can find the launch',
});
const notWrittenProblem = (folder: string, runId: string, { message }: Error): Problem => ({
  code: 'QUILT_LAUNCH_RECORD',
  message: `the launch of run ${runId} is not recorded in ${folder}: ${message}`,
  hint: 'quilt-swarm reap can find it only from this folder',
});
const notRemovedProblem = (folder: string, runId: string, { message }: Error): Problem => ({
  code: 'QUILT_LAUNCH_RECORD',
  message: `run ${runId} has ended, but its record in ${folder} could not be removed: ${message}`,
});
