// What the verbs share that come to a swarm with a ticket, `join` and `scout`: where the ticket is taken from, whether
// this program may follow it, and what a person reads while the node looks for its seeds and when it has left.

import { founderOf, type Ticket } from '../../../bootstrap/ticket.ts';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { environmentVariable, forgetVariable } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import { exitWords, fail, type Problem, type Result } from '../../base/errors.ts';
import type { NodeExit } from '../../runtime/node-contract.ts';
import { createRuntimeClock } from '../../runtime/runtime-clock.ts';
import type { ComposedNode, ComposeInit } from './compose-node.ts';
import { programVersion, SOURCES } from './program-version.ts';
import { ticketIn } from './ticket-in.ts';

/** What a ticket decides of every node that follows it. */
export function settingsOf(
  ticket: Ticket,
): Pick<
  ComposeInit,
  'swarm' | 'expectNodes' | 'witnesses' | 'isLedBySeed' | 'minNodes' | 'coordinatorTimeoutMs' | 'founder' | 'seeds' | 'formMsMax'
> {
  const { swarmId, swarmKey, operatorKey, expectNodes, witnesses, isLedBySeed, minNodes, coordinatorTimeoutMs, joinWithinMs, seeds } =
    ticket;
  const extent = { expectNodes, witnesses, isLedBySeed, minNodes, coordinatorTimeoutMs };
  return { swarm: { swarmId, swarmKey, operatorKey }, ...extent, founder: founderOf(ticket), seeds, formMsMax: joinWithinMs };
}

export function readTicket(argument: string | undefined, verb: 'join' | 'scout'): Result<Ticket> {
  const given = argument ?? environmentVariable('QUILT_TICKET');
  // Workers, and the programs that they start for a scenario, have no business with the swarm's key.
  forgetVariable('QUILT_TICKET');
  if (given === undefined) {
    const hint = `quilt-swarm ${verb} TICKET, or ${verb} @FILE, or QUILT_TICKET in the environment`;
    return fail({ code: 'QUILT_TICKET_MISSING', message: 'which swarm? A ticket is needed', hint });
  }
  const ticket = ticketIn(given);
  const other = ticket.ok ? otherProgram(ticket.value.program) : null;
  return other === null ? ticket : fail(other);
}

/**
 * Nodes of a run compute the same plan each by itself, so they must be the same program. Who runs sources is told, and
 * trusted.
 */
function otherProgram(wanted: string): Problem | null {
  const own = programVersion();
  if (own === wanted) return null;
  const message = `this program is ${own}, and the swarm runs ${wanted}`;
  if (own.endsWith(SOURCES) || wanted.endsWith(SOURCES)) {
    err(`${message}: they must be of the same sources`);
    return null;
  }
  return {
    code: 'QUILT_PROGRAM_OTHER',
    message,
    hint: 'nodes of a run must be the same build: take the one that the seed runs (quilt-swarm bundle packs it)',
  };
}

const WATCH_MS = 500;

/**
 * Says when the swarm is reached, and until then why it is not: a wrong key or a dead seed looks like patience
 * otherwise.
 */
export function watchJoining({ seedState }: ComposedNode, swarmId: string): { sayLeft(left: NodeExit): void } {
  const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
  let said = '';
  let isJoined = false;
  let cancel = (): void => {};
  const look = (): void => {
    const { connected, problem } = seedState();
    isJoined ||= connected;
    if (isJoined) return err(`connected to swarm ${swarmId}`);
    if (problem !== null && problem.message !== said)
      err(`not connected yet: ${problem.message}  (${problem.hint ?? 'it is tried again'})`);
    said = problem?.message ?? said;
    cancel = clock.after(WATCH_MS, look);
  };
  look();
  return {
    sayLeft({ exit, message }) {
      cancel();
      const problem = isJoined ? null : seedState().problem;
      err(`left: ${problem === null ? message : `no seed of the swarm was ever reached: ${problem.message}`} (${exitWords(exit)})`);
    },
  };
}
