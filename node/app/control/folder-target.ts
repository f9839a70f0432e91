// Reaches the swarm of a folder: over the socket of a local node, or else through the members that the folder remembers.

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { err } from '../../adapters/terminal.ts';
import { fail, type Problem, type Result } from '../../base/errors.ts';
import { type ControlRequest, type ControlResponse, sendControlRequest, socketPathOf } from '../../runtime/control.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { systemClock } from '../system-clock.ts';
import { hedge } from './hedge.ts';
import { isAwaited, otherReleaseProblem, type RememberedSwarm, updateMembers } from './member-file.ts';
import { readDetachedSwarm, reportLocationLines, resultsFolderOf } from './report-location.ts';
import { attemptLines, type ClientRoute, openSwarmClient, type SwarmClient } from './swarm-client.ts';

export interface FolderTargetOptions {
  /** Copies the report into the folder when the run ends without its seed. */
  readonly followsReport?: boolean;
  readonly route?: ClientRoute;
}

/** Returns the sockets of the nodes in this folder: its own, then the seed's, then the others'. */
function findSockets(folder: string): string[] {
  const nodesFolder = join(folder, RUN_FILES.nodes);
  const nodes = existsSync(nodesFolder) ? readdirSync(nodesFolder).sort((a, b) => Number(b === 'seed') - Number(a === 'seed')) : [];
  return [folder, ...nodes.map((node) => join(nodesFolder, node))].map(socketPathOf).filter((path) => existsSync(path));
}

function runOverProblem(folder: string): Problem {
  const summaryPath = join(resultsFolderOf(folder), RUN_FILES.summaryText);
  const hint = existsSync(summaryPath) ? `the run has ended: see ${summaryPath}` : 'start one with quilt-swarm run or seed';
  return { code: 'QUILT_RUN_OVER', message: `no node of ${folder} is running`, hint };
}

/** The voters of another release may still be running, although no node of the folder is. */
function outOfReachProblems(folder: string): Problem[] {
  const [otherRelease, details] = [otherReleaseProblem(folder), reportLocationLines(folder)];
  return otherRelease === null || details.length === 0 ? [] : [{ ...otherRelease, details }];
}

export async function requestLocally(folder: string, request: ControlRequest): Promise<Result<ControlResponse>> {
  for (const path of findSockets(folder)) {
    const response = await sendControlRequest(path, request);
    if (response.ok) return response;
  }
  return fail(runOverProblem(folder));
}

export const hasLocalNode = async (folder: string): Promise<boolean> => (await requestLocally(folder, { ask: 'location' })).ok;

/** Failures which prove that the member's process has ended. Silence proves nothing. */
const ENDED_CODES: ReadonlySet<string> = new Set(['QUILT_DIAL_REFUSED', 'QUILT_DIAL_WRONG_PEER']);

function unreachableProblem(folder: string, swarm: RememberedSwarm, attempts: readonly Problem[]): Problem {
  const { list } = swarm;
  const isSeedFolder = resultsFolderOf(folder) !== folder;
  if (isSeedFolder && list.phase === 'forming' && isAwaited(swarm)) {
    const message = `the seed of ${folder} stopped before the load started`;
    return { code: 'QUILT_RUN_OVER', message, hint: 'repeat its seed command to resume the swarm', details: attemptLines(attempts) };
  }
  const isOver = list.phase === 'sealed' || attempts.every(({ code }) => ENDED_CODES.has(code));
  const message = isOver
    ? `the run of ${folder} is over: none of its known members is running`
    : `no member of the swarm of ${folder} responds: its run is over, or this machine cannot reach it`;
  return { code: 'QUILT_RUN_OVER', message, details: [...attemptLines(attempts), ...reportLocationLines(folder)] };
}

export class FolderTarget {
  readonly folder: string;
  readonly #options: FolderTargetOptions;
  #opening: Promise<Result<SwarmClient>> | null = null;
  #client: SwarmClient | null = null;
  #following: Promise<void> | null = null;

  constructor(folder: string, options: FolderTargetOptions = {}) {
    this.folder = folder;
    this.#options = options;
  }

  async request(request: ControlRequest): Promise<Result<ControlResponse>> {
    // A local node of another release would report the signature of a command as wrong.
    const otherRelease = request.ask === 'order' ? otherReleaseProblem(this.folder) : null;
    if (otherRelease !== null) return fail(otherRelease);
    return hedge(systemClock, requestLocally(this.folder, request), () => this.#requestRemotely(request));
  }

  describe(): string {
    return this.#client?.describe() ?? `the node in ${this.folder}`;
  }

  /** Resolves when the report has been copied, or cannot be. Following begins with the first request that reaches a remote member. */
  async followed(): Promise<void> {
    await this.#following;
  }

  /** Begins to follow the report. Returns false if that is needless, because a node in the folder receives it. */
  async startFollowing(): Promise<boolean> {
    const [client, swarm] = [this.#client, readDetachedSwarm(this.folder)];
    if (client === null || swarm === null || (await hasLocalNode(this.folder))) return false;
    this.#following ??= this.#follow(client, swarm);
    return true;
  }

  async close(): Promise<void> {
    const client = await this.#opening;
    [this.#opening, this.#client] = [null, null];
    if (client?.ok) await client.value.close();
  }

  async #requestRemotely(request: ControlRequest): Promise<Result<ControlResponse>> {
    const { folder } = this;
    const swarm = readDetachedSwarm(folder);
    if (swarm === null) return fail(runOverProblem(folder), ...outOfReachProblems(folder));
    this.#opening ??= openSwarmClient(swarm.ticket, swarm.list.members, (list) => updateMembers(folder, list), this.#options.route);
    const client = await this.#opening;
    if (!client.ok) return client;
    this.#client = client.value;
    const response = await client.value.request(request);
    if (!response.ok) return fail(unreachableProblem(folder, swarm, response.problems));
    if (this.#options.followsReport === true) this.#following ??= this.#follow(client.value, swarm);
    return response;
  }

  async #follow(client: SwarmClient, { list: { runId } }: RememberedSwarm): Promise<void> {
    // Imported here, because `stop` must start quickly.
    const { followReport } = await import('./follow-report.ts');
    const isCancelled = async (): Promise<boolean> => this.#client !== client || hasLocalNode(this.folder);
    try {
      const summary = await followReport({ client, runId, resultsFolder: resultsFolderOf(this.folder), isCancelled });
      // The voters exit as soon as their follower disconnects.
      if (summary !== null) await this.close();
      this.#following = null;
    } catch (error) {
      err(`the report could not be stored in ${this.folder}: ${(error as Error).message}`);
    }
  }
}

/** Waits for the report of a run that has outlived its seed and stores it in the folder, or else says where that report is. */
export async function collectReport(folder: string): Promise<void> {
  for (const { message, details = [] } of outOfReachProblems(folder)) for (const line of [message, ...details]) err(line);
  if (readDetachedSwarm(folder) === null || (await hasLocalNode(folder))) return;
  const target = new FolderTarget(folder, { followsReport: true });
  const reached = await target.request({ ask: 'members' });
  if (reached.ok) err(`the run continues without its seed: waiting for its report from ${target.describe()}; Ctrl-C leaves it running`);
  await target.followed();
  await target.close();
  const lines = reached.ok ? reportLocationLines(folder) : reached.problems.flatMap(({ message, details = [] }) => [message, ...details]);
  for (const line of lines) err(line);
}
