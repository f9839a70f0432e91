// Finds and queries the node that a command addresses, by run folder, data folder or ticket, or by default the latest
// local run. A local node is queried over its socket. Otherwise this process becomes a mesh client, and reaches any
// member that the ticket or the folder names.

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { looksLikeTicket, type Ticket } from '../../../bootstrap/ticket.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ControlRequest, ControlResponse } from '../../runtime/control.ts';
import { FolderTarget, type FolderTargetOptions, requestLocally } from './folder-target.ts';
import { operatorFolderOf } from './report-location.ts';
import { attemptLines, openSwarmClient } from './swarm-client.ts';
import { readTicketArgument } from './ticket-argument.ts';

export interface ControlTarget {
  /** Folder with the operator's key and the summary, or null for a ticket. */
  readonly folder: string | null;
  request(request: ControlRequest): Promise<Result<ControlResponse>>;
  /** The ticket that was given in place of a folder. */
  readonly ticket?: Ticket;
  /** Names the node that responds, with its addresses. */
  describe?(): string | null;
  close(): Promise<void>;
}

export const RUNS_FOLDER = 'runs';

/** Returns the latest run below `runs`: by the `latest` link, or else by name, which begins with the time. */
export function latestRun(): string | null {
  const latest = join(RUNS_FOLDER, 'latest');
  if (existsSync(latest)) return latest;
  if (!existsSync(RUNS_FOLDER)) return null;
  const names = readdirSync(RUNS_FOLDER).filter((name) => statSync(join(RUNS_FOLDER, name), { throwIfNoEntry: false })?.isDirectory());
  const last = names.sort().at(-1);
  return last === undefined ? null : join(RUNS_FOLDER, last);
}

/** Returns a target for only the nodes in a local folder. */
export const localTarget = (folder: string): ControlTarget => ({
  folder,
  request: (request) => requestLocally(folder, request),
  close: async () => {},
});

const TICKET_UNREACHABLE: Problem = {
  code: 'QUILT_NODE_AWAY',
  message: 'no member that the ticket names responds',
  hint: "if the run continues, use the seed's folder, or get a current ticket with quilt-swarm status FOLDER --ticket",
};

async function meshTarget(text: string): Promise<Result<ControlTarget>> {
  const ticket = readTicketArgument(text);
  if (!ticket.ok) return ticket;
  const client = await openSwarmClient(ticket.value);
  if (!client.ok) return client;
  return ok({
    folder: null,
    ticket: ticket.value,
    async request(request) {
      const response = await client.value.request(request);
      return response.ok ? response : fail({ ...TICKET_UNREACHABLE, details: attemptLines(response.problems) });
    },
    describe: () => client.value.describe(),
    close: () => client.value.close(),
  });
}

export async function findTarget(targetArgument: string | undefined, options?: FolderTargetOptions): Promise<Result<ControlTarget>> {
  if (targetArgument !== undefined && !existsSync(targetArgument) && (targetArgument.startsWith('@') || looksLikeTicket(targetArgument)))
    return meshTarget(targetArgument);
  const folder = targetArgument ?? latestRun();
  if (folder === null) {
    return fail({ code: 'QUILT_NO_RUN', message: `there is no run in ${RUNS_FOLDER}/ here`, hint: 'specify a run folder or a ticket' });
  }
  if (!existsSync(folder))
    return fail({
      code: 'QUILT_NO_RUN',
      message: `the run folder ${folder} does not exist`,
      hint: 'specify a run folder or a complete ticket',
    });
  return ok(new FolderTarget(operatorFolderOf(folder), options));
}

/** Finds the target, and closes it after `use`. */
export async function withTarget<T>(
  targetArgument: string | undefined,
  use: (target: ControlTarget) => Promise<Result<T>>,
): Promise<Result<T>> {
  const target = await findTarget(targetArgument);
  return target.ok ? use(target.value).finally(() => target.value.close()) : target;
}

/** Sends a request and returns the response's value or the problem. */
export async function queryNode<T>(target: ControlTarget, request: ControlRequest): Promise<Result<T>> {
  const response = await target.request(request);
  if (!response.ok) return response;
  if (!response.value.ok) return fail({ code: response.value.code as Problem['code'], message: response.value.message });
  return ok(response.value.value as T);
}
