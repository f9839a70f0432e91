// Harness for integration tests with real processes: the built program, the embedded target, `quilt-swarm` commands as
// a user runs them, and status requests over the nodes' control sockets. All started processes are killed on close.

import { type ChildProcess, spawn } from 'node:child_process';
import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { hasProcfs, isProcessAlive } from '../../../node/base/programs/process-status.ts';
import { processOf, readTextOrEmpty, trySignal } from '../../../node/faults/scout/processes.ts';
import { sendControlRequest, socketPathOf } from '../../../node/runtime/control.ts';
import type { StatusView } from '../../../node/runtime/control-handler.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { runInProcess } from '../run-command.ts';
import { builtProgram, linkProgram } from '../shared-build.ts';
import { until } from '../until.ts';

/** Timeout for operations that take seconds on an idle machine. */
export const SWARM_TIMEOUT_MS = 90_000;

export interface StartedCommand {
  readonly child: ChildProcess;
  readonly pid: number;
  out(): string;
  err(): string;
  readonly ended: Promise<number>;
}

export interface EndedCommand extends Pick<StartedCommand, 'out' | 'err'> {
  readonly code: number;
}

export interface SwarmHarness {
  readonly folder: string;
  /** Folder of the built program. It is shared between tests unless `hasOwnProgram` is set. */
  readonly dist: string;
  readonly target: Target;
  /** Additional environment variables for commands started afterward. */
  readonly environment: Record<string, string>;
  /** Starts a command in the harness folder. */
  start(...args: string[]): StartedCommand;
  /** Starts a command and waits for it to exit. */
  run(...args: string[]): Promise<StartedCommand & { readonly code: number }>;
  /** Like `run`, but without the cost of a process. See run-command.ts for the commands that this suits. */
  runInProcess(...args: string[]): Promise<EndedCommand>;
  /** Writes a scenario that ramps up for `rampS` and holds for `holdS`, and returns its path. */
  scenario(name: string, options: ScenarioOptions): string;
  /** Returns the newest run folder. */
  runFolder(): string;
  /**
   * Returns the status of the node with this data folder, or null if it does not respond. With `merged`, the node
   * returns the coordinator's view.
   */
  status(dataFolder: string, merged?: boolean): Promise<StatusView | null>;
  untilStatus(dataFolder: string, description: string, predicate: (status: StatusView) => boolean, merged?: boolean): Promise<StatusView>;
  pidOf(dataFolder: string): number;
  /** Returns the command lines of the processes that belong to this harness. */
  processes(): string[];
  /** Kills those processes, including any that they start meanwhile, and waits until none is left. */
  killAll(): Promise<void>;
  close(): Promise<void>;
}

export interface ScenarioOptions {
  readonly endpoints?: number;
  readonly rampS?: number;
  readonly holdS: number;
  /** A long run whose requests are not its subject costs less with a longer think time. */
  readonly thinkMs?: number;
  readonly threshold?: string;
  /** Target URL to use instead of the embedded target. */
  readonly url?: string;
}

export const seedFolder = (runFolder: string): string => join(runFolder, 'nodes', 'seed');
export const nodeFolder = (runFolder: string, index: number): string => join(runFolder, 'nodes', `node-${index}`);

function scenarioText(name: string, url: string, options: ScenarioOptions): string {
  const { endpoints = 12, rampS = 1, holdS, thinkMs = 200, threshold = 'rate<0.01' } = options;
  return `name: ${name}
targets:
  api: ${url}
groups:
  callers:
    type: http
    load:
      endpoints: ${endpoints}
      shape:
        - { ramp: 100%, over: ${rampS}s }
        - { hold: ${holdS}s }
    behavior:
      baseUrl: \${targets.api}
      think: ${thinkMs}ms
      requests:
        - { name: list, url: /api/meetings }
thresholds:
  http_req_failed: ${threshold}
shards:
  endpoints: 2
gracefulStop: 2s
deadline: ${holdS < 120 ? 2 : 5}m
`;
}

/** CI keeps only the first 600 characters of a failure's message. */
function summarizeStatus({ node: author, phase, sinceT0Ms, term, board, nodes }: StatusView): string {
  const boardFacts = [
    `from ${nodes.find(({ node }) => node === author)?.name ?? author}: ${phase}`,
    sinceT0Ms === null ? 'no T0' : `${sinceT0Ms} ms after T0`,
    `coordinator ${board.coordinator ?? 'unknown'} in term ${term}`,
    `${board.nodesLive}/${board.nodesExpected} nodes`,
    `${board.endpointsActive}/${board.endpointsPlanned} endpoints`,
  ];
  const nodeFacts = nodes.map(({ name, state, voter, shards, health }) => {
    const load = health === null ? '' : `, ${health.active} active, ${Math.round(health.behindMs / 1000)} s behind`;
    return `${name} ${state}${voter ? ' voter' : ''}, ${shards} shards${load}`;
  });
  return [boardFacts.join(', '), ...nodeFacts].join('; ');
}

/** Environment variable set for every started process, so that it can be found regardless of its name. */
export const HARNESS_VARIABLE = 'QUILT_TEST_KIT';

/** Without /proc, only the nodes can be found, by their PID files. */
function nodesBelow(folder: string): string[] {
  const nodes = globSync('**/pid', { cwd: folder }).map((path) => ({ path, pid: Number(readTextOrEmpty(join(folder, path))) }));
  return nodes.filter(({ pid }) => isProcessAlive(pid)).map(({ pid, path }) => `${pid} ${dirname(path)}`);
}

/** Returns the processes started by the harness with this folder, or with the folder in their command line. */
function processesWith(harnessFolder: string): string[] {
  if (!hasProcfs()) return nodesBelow(harnessFolder);
  const found: string[] = [];
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name) || Number(name) === process.pid) continue;
    try {
      const commandLine = readFileSync(join('/proc', name, 'cmdline'), 'utf8')
        .replaceAll('\0', ' ')
        .trim();
      const isOurs =
        commandLine.includes(harnessFolder) ||
        readFileSync(join('/proc', name, 'environ'), 'utf8').includes(`${HARNESS_VARIABLE}=${harnessFolder}\0`);
      if (isOurs && commandLine !== '') found.push(`${name} ${commandLine}`);
    } catch {
      // The process has exited.
    }
  }
  return found;
}

/** Returns how many processes were found. Any of them may exit by itself before it gets the signal. */
function killProcessesWith(harnessFolder: string): number {
  const lines = processesWith(harnessFolder);
  for (const line of lines) trySignal(processOf(Number(line.split(' ')[0])), 'SIGKILL');
  return lines.length;
}

/** With `hasOwnProgram`, the harness uses a copy of the program that the test may modify. */
export async function createSwarmHarness({ hasOwnProgram = false } = {}): Promise<SwarmHarness> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-kit-'));
  const bundle = hasOwnProgram ? join(folder, 'dist', 'quilt-swarm.mjs') : await builtProgram();
  const dist = dirname(bundle);
  if (hasOwnProgram) await linkProgram(dist, { hasPage: true });
  const target = await startTarget({});
  const children: ChildProcess[] = [];
  const harness: SwarmHarness = {
    folder,
    dist,
    target,
    environment: { [HARNESS_VARIABLE]: folder },
    start(...args) {
      const env = { ...process.env, ...harness.environment };
      const child = spawn(process.execPath, [bundle, ...args], { cwd: folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
      children.push(child);
      const text = { out: '', err: '' };
      child.stdout.on('data', (chunk) => (text.out += chunk));
      child.stderr.on('data', (chunk) => (text.err += chunk));
      const ended = new Promise<number>((resolve) => child.once('close', (code, signal) => resolve(signal === null ? (code ?? -1) : -1)));
      return { child, pid: child.pid ?? -1, out: () => text.out, err: () => text.err, ended };
    },
    async run(...args) {
      const command = harness.start(...args);
      return { ...command, code: await command.ended };
    },
    async runInProcess(...args) {
      const { status, stdout, stderr } = await runInProcess(args, { cwd: folder, env: harness.environment });
      return { code: status, out: () => stdout, err: () => stderr };
    },
    scenario(name, options) {
      const path = join(folder, `${name}.yaml`);
      writeFileSync(path, scenarioText(name, options.url ?? target.url, options));
      return path;
    },
    runFolder() {
      const names = readdirSync(join(folder, 'runs')).filter((name) => name !== 'latest' && name !== '.gitignore');
      return join(folder, 'runs', names.sort().at(-1) ?? '');
    },
    async status(dataFolder, merged = false) {
      const response = await sendControlRequest(socketPathOf(dataFolder), { ask: 'status', direct: !merged });
      return response.ok && response.value.ok ? (response.value.value as StatusView) : null;
    },
    async untilStatus(dataFolder, description, predicate, merged) {
      let last: StatusView | null = null;
      await until(
        description,
        async () => {
          last = await harness.status(dataFolder, merged);
          return last !== null && predicate(last);
        },
        SWARM_TIMEOUT_MS,
      ).catch((error) => {
        throw new Error(`${error.message}; the last status was ${last === null ? 'missing' : summarizeStatus(last)}`);
      });
      return last as unknown as StatusView;
    },
    pidOf: (dataFolder) => Number(readFileSync(join(dataFolder, 'pid'), 'utf8')),
    processes: () => processesWith(folder),
    killAll: () => until('all processes have exited', () => killProcessesWith(folder) === 0),
    async close() {
      for (const child of children) child.kill('SIGKILL');
      await target.stop();
      killProcessesWith(folder);
      rmSync(folder, { recursive: true, force: true });
    },
  };
  return harness;
}
