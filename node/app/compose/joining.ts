// Shared by `join` and `scout`: reads the ticket, checks that this program matches the swarm's, and prints progress
// while the node connects to its seeds and when it leaves.

import { founderOf, type Ticket } from '../../../bootstrap/ticket.ts';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { environmentVariable, unsetVariable } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import { describeExit, fail, type Problem, type Result } from '../../base/errors.ts';
import type { NodeExit } from '../../runtime/node-contract.ts';
import { createRuntimeClock } from '../../runtime/runtime-clock.ts';
import { readTicketArgument } from '../control/ticket-argument.ts';
import { programVersion, SOURCES_SUFFIX } from '../program-version.ts';
import type { ComposedNode, ComposeInit } from './compose-node.ts';

/** Returns the node settings that a ticket determines. */
export function settingsOf(
  ticket: Ticket,
): Pick<
  ComposeInit,
  'swarm' | 'expectNodes' | 'witnesses' | 'isLedBySeed' | 'minNodes' | 'coordinatorTimeoutMs' | 'founder' | 'seeds' | 'formMsMax'
> {
  const { swarmId, swarmKey, operatorKey, expectNodes, witnesses, isLedBySeed, minNodes, coordinatorTimeoutMs, joinWithinMs, seeds } =
    ticket;
  const size = { expectNodes, witnesses, isLedBySeed, minNodes, coordinatorTimeoutMs };
  return { swarm: { swarmId, swarmKey, operatorKey }, ...size, founder: founderOf(ticket), seeds, formMsMax: joinWithinMs };
}

export function readTicket(argument: string | undefined, commandName: 'join' | 'scout'): Result<Ticket> {
  const given = argument ?? environmentVariable('QUILT_TICKET');
  // Keep the swarm key from workers and from the programs that a scenario starts.
  unsetVariable('QUILT_TICKET');
  if (given === undefined) {
    const hint = `use quilt-swarm ${commandName} TICKET or ${commandName} @FILE, or set QUILT_TICKET`;
    return fail({ code: 'QUILT_TICKET_MISSING', message: 'a ticket is required', hint });
  }
  const ticket = readTicketArgument(given);
  const other = ticket.ok ? checkProgramVersion(ticket.value.program) : null;
  return other === null ? ticket : fail(other);
}

/** Each node computes the plan independently, so all must run the same program. A run from the sources only gets a warning. */
function checkProgramVersion(wanted: string): Problem | null {
  const own = programVersion();
  if (own === wanted) return null;
  const message = `this program is ${own}, but the swarm runs ${wanted}`;
  if (own.endsWith(SOURCES_SUFFIX) || wanted.endsWith(SOURCES_SUFFIX)) {
    err(`${message}: they must be built from the same sources`);
    return null;
  }
  return {
    code: 'QUILT_PROGRAM_OTHER',
    message,
    hint: "all nodes of a run must have the same build: use the seed's (quilt-swarm bundle packs it)",
  };
}

const WATCH_MS = 500;

/**
 * Reports when the swarm is reached, and until then the reason why not. Otherwise a wrong key or a dead seed would look
 * like a slow start.
 */
export function watchJoining({ seedState }: ComposedNode, swarmId: string): { reportLeft(left: NodeExit): void } {
  const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
  let lastMessage = '';
  let isJoined = false;
  let cancel = (): void => {};
  const poll = (): void => {
    const { connected, problem } = seedState();
    isJoined ||= connected;
    if (isJoined) return err(`connected to swarm ${swarmId}`);
    if (problem !== null && problem.message !== lastMessage) err(`not connected yet: ${problem.message}  (${problem.hint ?? 'retrying'})`);
    lastMessage = problem?.message ?? lastMessage;
    cancel = clock.after(WATCH_MS, poll);
  };
  poll();
  return {
    reportLeft({ exit, message }) {
      cancel();
      const problem = isJoined ? null : seedState().problem;
      err(
        `left the swarm: ${problem === null ? message : `no seed of the swarm was ever reached: ${problem.message}`} (${describeExit(exit)})`,
      );
    },
  };
}
