// The public module `quilt-swarm`: runs a scenario from a program (docs/write/plugins.md). It starts the command as a child
// process.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { childEnvironment, SCENARIO_VARIABLE_PREFIX } from '../adapters/environment.ts';
import { tryOr } from '../base/errors.ts';
import { HANGUP_VARIABLE } from '../base/programs/hangup.ts';
import type { Summary } from '../results/schemas/summary-types.ts';

export type { Summary };

export interface RunOptions {
  /** The number of local nodes, as with `--nodes`. */
  readonly nodes?: number;
  /** The scenario's variables, as with `-e`. The values do not appear in the process list. */
  readonly variables?: Readonly<Record<string, string | number | boolean>>;
  /** Further arguments of `quilt-swarm run`. */
  readonly args?: readonly string[];
  /** The folder that paths are relative to, and in which `runs/` is created. */
  readonly cwd?: string;
  /** Stops the run as Ctrl-C does. The result still has its summary. */
  readonly signal?: AbortSignal;
}

export interface RunResult {
  /** The exit code of the command, which is 0 if the run passed. */
  readonly exitCode: number;
  /** Null if the run did not start, for example because the scenario is invalid. */
  readonly summary: Summary | null;
  /** The command's progress messages and errors. */
  readonly stderr: string;
}

/** The relative path is the same from node/library and from dist/library. */
const COMMAND_PATH = fileURLToPath(new URL('../../node/quilt-swarm.mjs', import.meta.url));

function summaryIn(stdout: string): Summary | null {
  const json = tryOr(null, () => JSON.parse(stdout));
  return json?.summaryVersion === undefined ? null : json;
}

/** Runs a scenario file or a URL. A failed run is a result; the promise rejects only if the command cannot start or is killed. */
export async function run(scenario: string, options: RunOptions = {}): Promise<RunResult> {
  const { nodes, variables = {}, args = [], cwd, signal } = options;
  signal?.throwIfAborted();
  const values = Object.entries(variables).map(([name, value]) => ({
    name,
    key: `${SCENARIO_VARIABLE_PREFIX}${name}`,
    value: String(value),
  }));
  const flags = [
    ...(nodes === undefined ? [] : ['--nodes', String(nodes)]),
    // Naming each variable makes a misspelled one an error. An empty environment variable would count as unset.
    ...values.flatMap(({ name, key, value }) => ['-e', value === '' ? `${name}=` : key]),
    ...args,
  ];
  const child = spawn(process.execPath, [COMMAND_PATH, 'run', scenario, '--json', ...flags], {
    cwd,
    // A hangup ends the calling program, and the load must not outlive it.
    env: childEnvironment({ ...Object.fromEntries(values.map(({ key, value }) => [key, value])), [HANGUP_VARIABLE]: 'stop' }),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const stop = (): boolean => child.kill('SIGTERM');
  signal?.addEventListener('abort', stop);
  try {
    const [stdout, stderr, [exitCode, killedBy]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
    if (exitCode !== null) return { exitCode, summary: summaryIn(stdout), stderr };
    // The command was stopped before it could handle the signal.
    signal?.throwIfAborted();
    throw new Error(`quilt-swarm was killed by ${killedBy}: ${stderr}`);
  } finally {
    signal?.removeEventListener('abort', stop);
  }
}
