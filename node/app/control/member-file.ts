// Remembers a swarm's members in the operator's folder, so that commands can reach the swarm without its seed. The seed
// keeps the file current while it runs, and so does every command that reaches another member.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeTicket, founderOf, type Ticket } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { fields, numberShape, oneOf } from '../../base/binary/shape-check.ts';
import type { Problem, Result } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';
import { timingFor } from '../../core/config.ts';
import { isMemberList, type MemberList } from '../../runtime/members/member-directory.ts';
import type { NodeProcess } from '../../runtime/node-contract.ts';
import { RUN_FILES, replaceFile } from '../../runtime/run-folder.ts';
import { systemClock } from '../system-clock.ts';

interface MemberFile {
  readonly membersVersion: 1;
  readonly seenWallMs: number;
  readonly list: MemberList;
}

export interface RememberedSwarm extends Omit<MemberFile, 'membersVersion'> {
  readonly ticket: Ticket;
}

const isMemberFile = fields<MemberFile>({ membersVersion: oneOf(1), seenWallMs: numberShape, list: isMemberList });

/** Before the load, the list changes quickly, and a seed that is killed in the first second must know the voters. */
const POLL_MS = { starting: 100, running: 500 } as const;
/** An unchanged list is written this often, which tells a restarted seed how long it was away. */
export const REWRITE_MS = 5000;

/** The expiry of a ticket limits joining, and must not lock the operator out of a run that lasts longer. */
const IGNORE_EXPIRY_WALL_MS = 0;

const readTicket = (folder: string): Result<Ticket> | null =>
  orNull(() => decodeTicket(readFileSync(join(folder, RUN_FILES.ticket), 'utf8'), IGNORE_EXPIRY_WALL_MS));

/** Returns null if the folder has no valid member list. */
export function readMemberFile(folder: string): MemberFile | null {
  const file: unknown = orNull(() => JSON.parse(readFileSync(join(folder, RUN_FILES.members), 'utf8')));
  return isMemberFile(file) ? (file as MemberFile) : null;
}

/** Returns null if the folder has no valid ticket and member list. */
export function readRememberedSwarm(folder: string): RememberedSwarm | null {
  const [ticket, file] = [readTicket(folder), readMemberFile(folder)];
  return ticket?.ok && file !== null ? { ticket: ticket.value, seenWallMs: file.seenWallMs, list: file.list } : null;
}

/** Returns a problem if another release started the folder's swarm, which this program can then neither reach nor command. */
export function otherReleaseProblem(folder: string): Problem | null {
  const ticket = readTicket(folder);
  if (ticket?.ok !== false || ticket.problems[0]?.code !== 'QUILT_TICKET_VERSION') return null;
  return {
    code: 'QUILT_TICKET_VERSION',
    message: `the swarm of ${folder} was started by another release of quilt-swarm`,
    hint: 'if its nodes are still running, use that release to watch, stop or rejoin it',
  };
}

export function writeMembers(folder: string, list: MemberList): void {
  const file: MemberFile = { membersVersion: 1, seenWallMs: wallNowMs(), list };
  try {
    replaceFile(join(folder, RUN_FILES.members), `${JSON.stringify(file, null, 2)}\n`, 0o600);
  } catch {
    // A full or read-only disk must not keep the operator from stopping the load. The previous list remains.
  }
}

/** Stores the list of another member, which may lack report locations that the folder already knows. */
export function updateMembers(folder: string, list: MemberList): void {
  const known = new Map(readRememberedSwarm(folder)?.list.members.map(({ node, report }) => [node, report]));
  const members = list.members.map((member) => ({ ...member, report: member.report ?? known.get(member.node) ?? null }));
  writeMembers(folder, { ...list, members });
}

/** Keeps the file current. Resolves once the node has exited and its last list is written. */
export async function recordMembers(folder: string, node: Pick<NodeProcess, 'control' | 'exited'>): Promise<void> {
  let written = { text: '', atMs: 0 };
  let cancelTimer = (): void => {};
  let hasExited = false;
  const record = async (): Promise<void> => {
    const response = await node.control({ ask: 'members' });
    if (!response.ok) return;
    const list = response.value as MemberList;
    const text = JSON.stringify(list);
    if (text !== written.text || systemClock.nowMs() >= written.atMs + REWRITE_MS) {
      writeMembers(folder, list);
      written = { text, atMs: systemClock.nowMs() };
    }
    const isStarting = list.phase === 'forming' || list.phase === 'claiming';
    if (!hasExited) cancelTimer = systemClock.after(isStarting ? POLL_MS.starting : POLL_MS.running, () => void record());
  };
  await Promise.all([record(), node.exited]);
  hasExited = true;
  cancelTimer();
  await record();
}

export const hasOtherVoters = ({ list, ticket }: RememberedSwarm): boolean =>
  list.members.some(({ node, isVoter }) => isVoter && node !== founderOf(ticket));

/** Whether the seed was killed as the only voter, so recently that its nodes still dial it. It may be unable to dial them. */
export function isAwaited(swarm: RememberedSwarm): boolean {
  const { list, ticket, seenWallMs } = swarm;
  const patienceMs = list.phase === 'forming' ? ticket.joinWithinMs : timingFor(ticket).graceMs;
  const wasKilled = list.hasCoordinator && list.phase !== 'sealed';
  return wasKilled && !hasOtherVoters(swarm) && wallNowMs() < seenWallMs + REWRITE_MS + patienceMs;
}
