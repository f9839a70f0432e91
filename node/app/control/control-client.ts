// Finds and queries the node that a command addresses, by run folder, data folder or ticket, or by default the latest
// local run. A local node is queried over its socket. With a ticket, this process becomes a mesh client for the
// duration of the request.

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { looksLikeTicket } from '../../../bootstrap/ticket.ts';
import { makeIdentity } from '../../adapters/identity.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { type ControlRequest, type ControlResponse, sendControlRequest, socketPathOf } from '../../runtime/control.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { readTicketArgument } from './ticket-argument.ts';

export interface ControlTarget {
  /** Folder with the operator's key and the summary, or null for a ticket. */
  readonly folder: string | null;
  request(request: ControlRequest): Promise<Result<ControlResponse>>;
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

/** Returns the sockets of the nodes in this folder: its own, then the seed's, then the others'. */
function findSockets(folder: string): string[] {
  const nodesFolder = join(folder, RUN_FILES.nodes);
  const nodes = existsSync(nodesFolder) ? readdirSync(nodesFolder).sort((a, b) => Number(b === 'seed') - Number(a === 'seed')) : [];
  return [folder, ...nodes.map((node) => join(nodesFolder, node))].map(socketPathOf).filter((path) => existsSync(path));
}

const runOverProblem = (folder: string): Problem => ({
  code: 'QUILT_RUN_OVER',
  message: `no node of ${folder} is running`,
  hint: existsSync(join(folder, RUN_FILES.summary))
    ? `the run has ended: see ${join(folder, RUN_FILES.summaryText)}`
    : 'start one with quilt-swarm run or seed',
});

/** Returns a target for the nodes in a local folder. */
export function localTarget(folder: string): ControlTarget {
  return {
    folder,
    async request(request) {
      for (const path of findSockets(folder)) {
        const response = await sendControlRequest(path, request);
        if (response.ok) return response;
      }
      return fail(runOverProblem(folder));
    },
    close: async () => {},
  };
}

const noopHandlers = { gossip: () => {}, message: () => {}, peerUp: () => {}, peerDown: () => {} };

async function meshTarget(text: string): Promise<Result<ControlTarget>> {
  const ticket = readTicketArgument(text);
  if (!ticket.ok) return ticket;
  const { swarmId, swarmKey, seeds } = ticket.value;
  const request = () => Promise.reject(new Error('a client does not serve requests'));
  // Most commands that import this file never dial a swarm, and libp2p is slow to load.
  const { createMesh } = await import('../../adapters/mesh.ts');
  const mesh = await createMesh({
    privateKey: makeIdentity().seed,
    swarmKey,
    swarmId,
    listen: [],
    seeds,
    handlers: { ...noopHandlers, request },
  });
  if (!mesh.ok) return mesh;
  return ok({
    folder: null,
    async request(query) {
      const problems: Problem[] = [];
      for (const seed of seeds) {
        const peer = seed.slice(seed.lastIndexOf('/p2p/') + '/p2p/'.length);
        const dialed = await mesh.value.dial(peer, [seed]);
        const response = dialed.ok ? await mesh.value.request(peer, 'control', new TextEncoder().encode(JSON.stringify(query))) : dialed;
        if (response.ok) return ok(JSON.parse(new TextDecoder().decode(response.value)) as ControlResponse);
        problems.push(...response.problems);
      }
      return fail(...problems);
    },
    close: () => mesh.value.stop(),
  });
}

export async function findTarget(targetArgument: string | undefined): Promise<Result<ControlTarget>> {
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
  return ok(localTarget(folder));
}

/** Sends a request and returns the response's value or the problem. */
export async function queryNode<T>(target: ControlTarget, request: ControlRequest): Promise<Result<T>> {
  const response = await target.request(request);
  if (!response.ok) return response;
  if (!response.value.ok) return fail({ code: response.value.code as Problem['code'], message: response.value.message });
  return ok(response.value.value as T);
}
