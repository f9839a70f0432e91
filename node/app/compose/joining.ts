// Shared by `join` and `scout`: reads the ticket, checks that this program matches the swarm's, and prints progress
// while the node connects to its seeds and when it leaves.

import { founderOf, type Ticket } from '../../../bootstrap/ticket.ts';
import { environmentVariable, unsetVariable } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import { describeExit, fail, type Problem, type Result } from '../../base/errors.ts';
import type { NodeExit, NodeProcess } from '../../runtime/node-contract.ts';
import { readTicketArgument } from '../control/ticket-argument.ts';
import { programVersion, SOURCES_SUFFIX } from '../program-version.ts';
import { systemClock } from '../system-clock.ts';
import type { ComposedNode, ComposeInit, SwarmSize } from './compose-node.ts';

/** Returns the node settings that a ticket determines. */
export function settingsOf(ticket: Ticket): SwarmSize & Pick<ComposeInit, 'swarm' | 'founder' | 'seeds' | 'formMsMax'> {
  const { swarmId, swarmKey, operatorKey, expectNodes, witnesses, isLedBySeed, minNodes, coordinatorTimeoutMs, joinWithinMs, seeds } =
    ticket;
  const size = { expectNodes, witnesses, isLedBySeed, minNodes, coordinatorTimeoutMs };
  return { swarm: { swarmId, swarmKey, operatorKey }, ...size, founder: founderOf(ticket), seeds, formMsMax: joinWithinMs };
}

export function readTicket(argument: string | undefined, commandName: 'join' | 'scout'): Result<Ticket> {
  const ticketText = argument ?? environmentVariable('QUILT_TICKET');
  // Keep the swarm key from workers and from the programs that a scenario starts.
  unsetVariable('QUILT_TICKET');
  if (ticketText === undefined) {
    const hint = `use quilt-swarm ${commandName} TICKET or ${commandName} @FILE, or set QUILT_TICKET`;
    return fail({ code: 'QUILT_TICKET_MISSING', message: 'a ticket is required', hint });
  }
  const ticket = readTicketArgument(ticketText);
  const versionProblem = ticket.ok ? checkProgramVersion(ticket.value.program) : null;
  return versionProblem === null ? ticket : fail(versionProblem);
}

/** Each node computes the plan independently, so all must run the same program. A run from the sources only gets a warning. */
export function checkProgramVersion(swarmVersion: string): Problem | null {
  const localVersion = programVersion();
  if (localVersion === swarmVersion) return null;
  const message = `this program is ${localVersion}, but the swarm runs ${swarmVersion}`;
  if (localVersion.endsWith(SOURCES_SUFFIX) || swarmVersion.endsWith(SOURCES_SUFFIX)) {
    err(`${message}: they must be built from the same sources`);
    return null;
  }
  return {
    code: 'QUILT_PROGRAM_OTHER',
    message,
    hint: "all nodes of a run must have the same build: use the seed's (quilt-swarm bundle packs it)",
  };
}

const POLL_MS = 500;

/**
 * Reports when the swarm is reached, and until then the reason why not. Otherwise a wrong key or a dead seed would look
 * like a slow start.
 */
export function watchJoining({ seedState }: ComposedNode, swarmId: string): { reportExit(nodeExit: NodeExit): void } {
  let lastMessage = '';
  let isJoined = false;
  let cancel = (): void => {};
  const poll = (): void => {
    const { connected, problem } = seedState();
    isJoined ||= connected;
    if (isJoined) return err(`connected to swarm ${swarmId}`);
    if (problem !== null && problem.message !== lastMessage) err(`not connected yet: ${problem.message}  (${problem.hint ?? 'retrying'})`);
    lastMessage = problem?.message ?? lastMessage;
    cancel = systemClock.after(POLL_MS, poll);
  };
  poll();
  return {
    reportExit({ exit, message }) {
      cancel();
      const problem = isJoined ? null : seedState().problem;
      err(
        `left the swarm: ${problem === null ? message : `no seed of the swarm was ever reached: ${problem.message}`} (${describeExit(exit)})`,
      );
    },
  };
}

/** A node stays up for longer than this after its run has ended. */
const TROUBLES_POLL_MS = 250;

/** Prints the node's own troubles, each once, until it exits. */
export function printTroubles(node: Pick<NodeProcess, 'troubles' | 'exited'>): void {
  const printed = new Set<string>();
  let cancel = (): void => {};
  const poll = (): void => {
    for (const message of node.troubles()) {
      if (!printed.has(message)) err(`warning: this node ${message}`);
      printed.add(message);
    }
    cancel = systemClock.after(TROUBLES_POLL_MS, poll);
  };
  poll();
  void node.exited.then(() => cancel());
}

/** Resolves to the first line of standard input, or to undefined if the input ends first. The input is left open and paused. */
function firstInputLine(): Promise<string | undefined> {
  const { stdin } = process;
  return new Promise((resolve) => {
    let text = '';
    const finish = (line?: string): void => {
      stdin.off('data', onData).off('end', finish).off('error', onError).pause();
      resolve(line);
    };
    const onError = (): void => finish();
    const onData = (chunk: Buffer): void => {
      text += chunk.toString();
      if (text.includes('\n')) finish(text.slice(0, text.indexOf('\n')));
    };
    stdin.on('data', onData).on('end', finish).on('error', onError);
  });
}

/**
 * Returns the ticket argument of `join` or `scout`. `run` starts its nodes before it has a ticket, and then writes it to
 * their standard input, where other users cannot see it. With `--with-parent` and no other ticket, this waits for that line.
 */
export const ticketArgument = async (argument: string | undefined, withParent: boolean): Promise<string | undefined> =>
  argument === undefined && withParent && environmentVariable('QUILT_TICKET') === undefined ? firstInputLine() : argument;
