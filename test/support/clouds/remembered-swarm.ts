// Writes the files with which the run folder of a launch remembers its running swarm.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeMembers } from '../../../node/app/control/member-file.ts';
import { makeSwarm, makeTicket, type TicketInit } from '../../../node/app/control/operator.ts';
import type { MemberList } from '../../../node/runtime/members/member-directory.ts';
import { RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { unwrap } from '../unwrap.ts';

/** The voters have no addresses. */
export function rememberSwarm(runFolder: string, voters: readonly string[], ticket: Pick<TicketInit, 'seeds' | 'isLedBySeed'>) {
  const swarm = makeSwarm();
  const text = unwrap(
    makeTicket(swarm, { ...ticket, expectNodes: 1, witnesses: 1, joinWithinMs: 60_000, validMs: 60_000, program: 'test' }),
  );
  writeFileSync(join(runFolder, RUN_FILES.ticket), text);
  const members = voters.map((node) => ({ node, name: node, addresses: [], isVoter: true, report: null }));
  const list: MemberList = { runId: 'r1', phase: 'running', hasRoster: true, hasCoordinator: true, members };
  writeMembers(runFolder, list);
  return { swarm, list };
}
