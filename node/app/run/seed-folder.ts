// Decides what `seed` does with its data folder: create a swarm, or return to the run that the folder belongs to. A
// folder whose run has started never starts another, so a service manager that restarts `seed` cannot repeat the load.

import { existsSync, mkdtempSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { Manifest } from '../../core/messages.ts';
import { makeFolder } from '../../runtime/make-folder.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { tryInFolder } from '../compose/node-store.ts';
import { FolderTarget, hasLocalNode } from '../control/folder-target.ts';
import { hasOtherVoters, isAwaited, otherReleaseProblem, type RememberedSwarm, readRememberedSwarm } from '../control/member-file.ts';
import { readSwarmSummary, resultsFolderOf } from '../control/report-location.ts';
import { readJson } from '../report/run-metadata.ts';
import { hasProcess } from '../report/stored-run.ts';

const NEW_FOLDER_HINT = 'for a new run, give seed a new folder with --data';
const refuse = (message: string): Result<never> => fail({ code: 'QUILT_DATA_FOLDER', message, hint: NEW_FOLDER_HINT });

/** Whether the folder's seed ended before a run could start, and no other node can start it. */
function isUnused(folder: string, swarm: RememberedSwarm | null): boolean {
  if (!existsSync(join(folder, 'node.key')) || hasProcess(folder)) return false;
  if (swarm === null) return !existsSync(join(resultsFolderOf(folder), RUN_FILES.manifest));
  const hasEnded = swarm.list.phase === 'sealed' || !(hasOtherVoters(swarm) || isAwaited(swarm));
  return !swarm.list.hasRoster && hasEnded;
}

/** A key is never deleted. The node moves its store to the same place (node-store.ts). */
function moveKeysAside(folder: string): Result<null> {
  const problem = tryInFolder(folder, () => {
    makeFolder(join(folder, 'earlier'), 0o700);
    const target = mkdtempSync(join(folder, 'earlier', 'keys-'));
    for (const name of [RUN_FILES.operatorKey, RUN_FILES.ticket, RUN_FILES.members])
      if (existsSync(join(folder, name))) renameSync(join(folder, name), join(target, name));
  });
  return problem === null ? ok(null) : fail(problem);
}

async function findRunningSwarm(folder: string, remembered: RememberedSwarm): Promise<Result<RememberedSwarm>> {
  if (isAwaited(remembered)) return ok(remembered);
  const target = new FolderTarget(folder);
  const reached = await target.request({ ask: 'members' });
  await target.close();
  if (reached.ok) return ok(readRememberedSwarm(folder) ?? remembered);
  return fail(...reached.problems, { code: 'QUILT_DATA_FOLDER', message: 'the load is not started again', hint: NEW_FOLDER_HINT });
}

/** Resolves to the swarm to rejoin, or to null if the folder is free for a new one. `planHash` is undefined without a scenario. */
export async function inspectSeedFolder(folder: string, planHash: string | undefined): Promise<Result<RememberedSwarm | null>> {
  if (!existsSync(join(folder, RUN_FILES.operatorKey))) return ok(null);
  if (await hasLocalNode(folder)) return refuse(`the seed of ${folder} is already running`);
  const swarm = readRememberedSwarm(folder);
  if (isUnused(folder, swarm)) return moveKeysAside(folder);
  const resultsFolder = resultsFolderOf(folder);
  if (readSwarmSummary(folder) !== null)
    return refuse(`the run of ${folder} is over; for its report, run ${shellJoin('quilt-swarm', 'report', resultsFolder)}`);
  const otherRelease = otherReleaseProblem(folder);
  if (otherRelease !== null) return fail({ ...otherRelease, hint: `${otherRelease.hint}; ${NEW_FOLDER_HINT}` });
  // The folder of `run` or `launch` has no node of its own.
  if (swarm === null || resultsFolder === folder) return refuse(`${folder} already belongs to another swarm: it contains an operator key`);
  const manifest = readJson<Manifest>(join(resultsFolder, RUN_FILES.manifest));
  if (manifest !== null && manifest.planHash !== planHash)
    return refuse(
      `${folder} belongs to a run of ${manifest.scenarioName}, which only the same scenario, variables and load flags can rejoin`,
    );
  return findRunningSwarm(folder, swarm);
}
