// A swarm of real processes on a simulated wide area network: the operator behind NAT, dedicated voters with public
// addresses, and load nodes behind NAT. It can inject faults and observe their effects from outside.

import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { makeIdentity, saveIdentity } from '../../../../node/adapters/identity.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import type { StatusView } from '../../../../node/runtime/control-handler.ts';
import { RUN_FILES } from '../../../../node/runtime/run-folder.ts';
import { type HarnessProcess, kill, type SwarmHarness, sleep, statusOf, ticketOf, until } from '../../../lab/swarm-harness.ts';
import type { OperatorInit } from './operator.ts';
import { openWan, publicAddressOf, type Wan } from './wan.ts';

export interface SwarmInit {
  readonly kit: SwarmHarness;
  /** A unique number, which names the folder and seeds the packet loss. */
  readonly number: number;
  readonly voters: number;
  readonly loadNodes: number;
  readonly policy: OperatorInit['policy'];
  /** Data folders that the load nodes start from. */
  readonly historyFolders?: readonly string[];
}

export interface Member {
  readonly host: number;
  readonly folder: string;
  readonly process: HarnessProcess;
}

const MESH_PORT = 4001;
const ENDPOINTS_PER_NODE = 4;
/** The benchmark ends each run itself, long before this. */
const HOLD_S = 900;
export const REQUEST_NAME = 'page';
const POLL_MS = 200;
const FORM_MS_MAX = 180_000;
const REPORT_FILES = [RUN_FILES.summary, RUN_FILES.facts, RUN_FILES.timeline, RUN_FILES.heat];
const OPERATOR_ENTRY = fileURLToPath(new URL('operator.ts', import.meta.url));

export const scenarioOf = (targetUrl: string, endpoints: number, holdS: number, requestName = REQUEST_NAME): string => `
name: wan-failover
targets: { api: '${targetUrl}' }
groups:
  users:
    type: http
    load: { endpoints: ${endpoints}, shape: [{ step: 100%, for: ${holdS}s }] }
    behavior: { baseUrl: '\${targets.api}', think: 500ms, requests: [{ name: ${requestName}, url: /page }] }
shards: { endpoints: 1 }
`;

export class WanSwarm {
  readonly wan: Wan;
  readonly #init: SwarmInit;
  readonly #folder: string;
  readonly #voterIds: string[] = [];
  /** The operator, then the voters, then the load nodes. */
  readonly members: Member[] = [];

  private constructor(init: SwarmInit, wan: Wan) {
    this.#init = init;
    this.wan = wan;
    this.#folder = join(init.kit.folder, `swarm-${init.number}`);
  }

  /** Runs `work` with a swarm that has not started yet, and removes its processes, namespaces and files afterward. */
  static async with<T>(init: SwarmInit, work: (swarm: WanSwarm) => Promise<T>): Promise<T> {
    const behindNat = [true, ...Array<boolean>(init.voters).fill(false), ...Array<boolean>(init.loadNodes).fill(true)];
    const swarm = new WanSwarm(init, await openWan(behindNat, init.number));
    try {
      return await work(swarm);
    } finally {
      for (const { process } of swarm.members) if (process.isRunning()) kill(process.pid);
      await Promise.all(swarm.members.map(({ process }) => process.ended));
      swarm.wan.close();
      rmSync(swarm.#folder, { recursive: true, force: true, maxRetries: 5 });
    }
  }

  get operator(): Member {
    return this.members[0]!;
  }

  get voters(): Member[] {
    return this.members.slice(1, 1 + this.#init.voters);
  }

  get loadNodes(): Member[] {
    return this.members.slice(1 + this.#init.voters);
  }

  /** Resolves when every load node has sent a request. */
  async start(holdS = HOLD_S): Promise<void> {
    const { voters, loadNodes, policy, historyFolders = [] } = this.#init;
    mkdirSync(this.#folder);
    const scenarioPath = join(this.#folder, 'scenario.yaml');
    writeFileSync(scenarioPath, scenarioOf(this.wan.targetUrl, ENDPOINTS_PER_NODE * loadNodes, holdS));
    const listenOf = (host: number): string => `/ip4/${publicAddressOf(host)}/tcp/${MESH_PORT}`;
    for (let host = 1; host <= voters; host++) {
      const identity = makeIdentity();
      saveIdentity(join(this.#folderOf(host), 'node.key'), identity);
      this.#voterIds.push(identity.nodeId);
    }
    const committee = this.#voterIds.map((id, index) => `${listenOf(index + 1)}/p2p/${id}`);
    const operator: OperatorInit = { folder: this.#folderOf(0), scenarioPath, committee, loadNodes, policy };
    mkdirSync(operator.folder);
    const ticket = await ticketOf(this.#spawn([JSON.stringify(operator)], { entry: OPERATOR_ENTRY }));
    const joinWith = (...args: string[]): HarnessProcess =>
      this.#spawn(['join', '--data', this.#folderOf(this.members.length), ...args], { ticket });
    for (let host = 1; host <= voters; host++) joinWith('--as-seed', '--listen', listenOf(host));
    for (let index = 0; index < loadNodes; index++) {
      const history = historyFolders[index];
      if (history !== undefined) cpSync(history, this.#folderOf(this.members.length), { recursive: true });
      joinWith('--behind-nat', '--workers', '1', '--cores', '1');
    }
    const isLoaded = async (): Promise<true | null> =>
      Object.keys((await this.wan.send({ type: 'state' })).clients).length >= loadNodes || null;
    await this.until('every load node sends requests', isLoaded, FORM_MS_MAX, this.members);
  }

  /** Throws on timeout, or when one of `needed` has exited. */
  until<T>(description: string, poll: () => Promise<T | null> | T | null, limitMs: number, needed: readonly Member[] = []): Promise<T> {
    const processes = needed.map(({ process }) => process);
    return until(description, poll, processes, limitMs, POLL_MS);
  }

  /** Waits until all of `among` agree on the coordinator, and returns it. */
  coordinator(among: readonly Member[], limitMs: number): Promise<Member> {
    const poll = async (): Promise<Member | null> => {
      const views = await Promise.all(among.map(({ folder }) => statusOf(folder)));
      const agrees = (view: StatusView | null): boolean =>
        view?.phase === 'running' && view.silentMs === undefined && view.term === views[0]?.term;
      const index = this.#voterIds.indexOf(views[0]?.coordinator ?? '');
      return views.every(agrees) && index >= 0 ? (this.members[index + 1] ?? null) : null;
    };
    return this.until('the nodes agree on a coordinator of the running load', poll, limitMs, among);
  }

  async pause({ process }: Member, ms: number): Promise<void> {
    kill(process.pid, 'SIGSTOP');
    await sleep(ms);
    kill(process.pid, 'SIGCONT');
  }

  async disconnect({ host }: Member, ms: number): Promise<void> {
    await this.wan.send({ type: 'link', host, isUp: false });
    await sleep(ms);
    await this.wan.send({ type: 'link', host, isUp: true });
  }

  /** Takes the link down first, because a machine that vanishes resets no connections. */
  async destroy({ host, process }: Member): Promise<void> {
    await this.wan.send({ type: 'link', host, isUp: false });
    kill(process.pid);
  }

  /**
   * Returns the longest time that the target received no request from some load node. With `isOver`, the time since the
   * last request is ignored.
   */
  async loadGapMs(isOver = false): Promise<number> {
    const clients = Object.values((await this.wan.send({ type: 'state' })).clients);
    return Math.max(...clients.map(({ lastMs, gapMsMax }) => Math.max(gapMsMax, isOver ? 0 : monotonicNowMs() - lastMs)));
  }

  /** Returns the operator's summary once all files of the report exist. */
  report(): Summary | null {
    const pathOf = (name: string): string => join(this.operator.folder, 'report', name);
    if (!REPORT_FILES.map(pathOf).every(existsSync)) return null;
    return JSON.parse(readFileSync(pathOf(RUN_FILES.summary), 'utf8')) as Summary;
  }

  /** Returns the end of every node's log, to explain a failure. */
  logs(): string {
    const linesOf = ({ folder, host }: Member): string[] => {
      const path = join(folder, 'node.log');
      const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(-16, -1) : [];
      return lines.map((line) => JSON.parse(line) as { time: string; msg: string }).map(({ time, msg }) => `${time} host ${host}: ${msg}`);
    };
    return [...this.members.flatMap(linesOf).sort(), `the operator printed: ${this.operator.process.text().slice(-1500)}`].join('\n');
  }

  #folderOf(host: number): string {
    return join(this.#folder, String(host));
  }

  #spawn(args: readonly string[], init: { readonly entry?: string; readonly ticket?: string }): HarnessProcess {
    const host = this.members.length;
    const process = this.#init.kit.start(args, { ...init, inside: this.wan.hosts[host]!.inside });
    this.members.push({ host, folder: this.#folderOf(host), process });
    return process;
  }
}
