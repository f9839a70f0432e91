// Tells an operator where the report of the whole run is: in the operator's folder, or else on the voters' machines and
// in their artifact store.

import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { founderOf } from '../../../bootstrap/ticket.ts';
import { loadIdentity } from '../../adapters/identity.ts';
import { orNull } from '../../base/results.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { NodeId } from '../../core/messages.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import type { MemberList } from '../../runtime/members/member-directory.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { otherReleaseProblem, type RememberedSwarm, readMemberFile, readRememberedSwarm } from './member-file.ts';
import { describeContact } from './swarm-client.ts';

const REPORT_FOLDER = 'report';

/** A run folder holds its results itself, whereas a data folder has a subfolder for them. */
export function resultsFolderOf(folder: string): string {
  const subfolder = join(folder, REPORT_FOLDER);
  return !existsSync(join(folder, RUN_FILES.windows)) && existsSync(join(subfolder, RUN_FILES.windows)) ? subfolder : folder;
}

/** The reverse of `resultsFolderOf`. */
export const operatorFolderOf = (folder: string): string =>
  basename(folder) === REPORT_FOLDER && existsSync(join(dirname(folder), RUN_FILES.members)) ? dirname(folder) : folder;

/** Returns the folder's summary if a coordinator wrote it. */
export function readSwarmSummary(folder: string): Summary | null {
  return orNull(() => {
    const summary = JSON.parse(readFileSync(join(resultsFolderOf(folder), RUN_FILES.summary), 'utf8')) as Summary;
    return summary.run.madeAloneBy === undefined ? summary : null;
  });
}

/** Returns the folder's swarm if it can outlive its seed and its report is not in the folder. */
export function readDetachedSwarm(folder: string): RememberedSwarm | null {
  const swarm = readRememberedSwarm(folder);
  return swarm === null || swarm.ticket.isLedBySeed === true || readSwarmSummary(folder) !== null ? null : swarm;
}

export interface DetachedRun {
  readonly list: MemberList;
  /** The node whose folder this is. */
  readonly founder: NodeId;
}

/** Like `readDetachedSwarm`, but also for a folder whose ticket has another version, because its report must still be found. */
export function readDetachedRun(folder: string): DetachedRun | null {
  const swarm = readDetachedSwarm(folder);
  if (swarm !== null) return { list: swarm.list, founder: founderOf(swarm.ticket) };
  if (otherReleaseProblem(folder) === null || readSwarmSummary(folder) !== null) return null;
  const file = readMemberFile(folder);
  const seed = [folder, join(folder, RUN_FILES.nodes, 'seed')].map((data) => loadIdentity(join(data, 'node.key'))).find((key) => key.ok);
  return file === null || seed === undefined ? null : { list: file.list, founder: seed.value.nodeId };
}

/** Returns no lines if the report is in the folder, or if no other node writes one. */
export function reportLocationLines(folder: string): string[] {
  const run = readDetachedRun(folder);
  if (run === null || run.list.phase === 'forming') return [];
  const { runId, members } = run.list;
  const voters = members.filter(({ node, isVoter }) => isVoter && node !== run.founder);
  if (voters.length === 0) return [];
  const folders = voters.map((voter) => {
    const path = voter.report === null ? `${REPORT_FOLDER}/ in its data folder` : `${voter.report.host}:${voter.report.folder}`;
    return `${path}  (${describeContact(voter)})`;
  });
  const stores = new Set(voters.flatMap(({ report }) => report?.artifacts ?? []));
  const commands = [...stores].map((store) => `${shellJoin('quilt-swarm', 'report', `${store}#${runId}`)}  (their artifact store)`);
  return [
    sanitizeLine(`each of these voters that stays to the end of run ${runId} keeps its full report:`),
    ...[...folders, ...commands].map((line) => `  ${sanitizeLine(line)}`),
  ];
}
