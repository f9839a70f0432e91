// Runs a command of the CLI in the test's own process, which saves the cost of starting the program. It suits commands that
// start no swarm. Calls must not overlap, because they borrow the working directory and the streams of the process.

import type { EventEmitter } from 'node:events';
import { commandTable, runCommandModule } from '../../node/cli/command-table.ts';

export interface CommandResult {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface CommandOptions {
  readonly cwd: string;
  /** These variables are added to the environment. */
  readonly env?: Readonly<Record<string, string>>;
}

function captureWrites(stream: NodeJS.WriteStream) {
  const { write } = stream;
  const chunks: Buffer[] = [];
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    chunks.push(Buffer.from(chunk));
    const callback = rest.at(-1);
    if (typeof callback === 'function') process.nextTick(callback);
    return true;
  };
  return { text: () => Buffer.concat(chunks).toString(), restore: () => Object.assign(stream, { write }) };
}

const PROCESS_EVENTS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'uncaughtException', 'unhandledRejection'];

/** Returns a function that removes later listeners. Those of `run --once` would keep a signal from ending the test. */
function checkpointListeners(): () => void {
  const emitter: EventEmitter = process;
  const before = new Set(PROCESS_EVENTS.flatMap((event) => emitter.listeners(event)));
  return () => {
    for (const event of PROCESS_EVENTS)
      for (const listener of emitter.listeners(event)) if (!before.has(listener)) emitter.off(event, listener as () => void);
  };
}

/** Runs `quilt-swarm NAME ARGS...`, and then restores the working directory, the exit code and the environment. */
export async function runInProcess([name = '', ...args]: readonly string[], { cwd, env }: CommandOptions): Promise<CommandResult> {
  const command = await (name === 'completion' ? import('../../node/cli/commands/completion.ts') : commandTable[name]?.load());
  if (command === undefined) throw new Error(`the command ${name} does not exist`);
  const before = { cwd: process.cwd(), exitCode: process.exitCode, env: { ...process.env } };
  const restoreListeners = checkpointListeners();
  const stdout = captureWrites(process.stdout);
  const stderr = captureWrites(process.stderr);
  try {
    process.chdir(cwd);
    process.exitCode = undefined;
    Object.assign(process.env, env);
    const status = await runCommandModule(command, args);
    return { status, stdout: stdout.text(), stderr: stderr.text() };
  } finally {
    restoreListeners();
    stdout.restore();
    stderr.restore();
    process.chdir(before.cwd);
    process.exitCode = before.exitCode;
    for (const variable of Object.keys(process.env)) if (!(variable in before.env)) delete process.env[variable];
    Object.assign(process.env, before.env);
  }
}
