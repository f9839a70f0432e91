// Supervises one external program: starts it without a shell, limits its log, and ensures that it and its descendants
// terminate. The program runs in a dedicated process group, which is killed when the program ends, when this process
// exits, and (where setpriv is available) by a guardian shell when this process is killed. The endpoint types interpret
// its pipes and exit codes.

import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { tryOr } from '../errors.ts';
import type { Redactor } from '../redactor.ts';
import { isSecretName, looseName } from '../secrets.ts';
import { exitStatusText } from './exit-status.ts';
import { processGroupsOf } from './process-status.ts';
import { openRedactedLog } from './redacted-log.ts';
import { findSetpriv } from './setpriv.ts';

export interface ProgramInit {
  /** Program and arguments. A relative program path is resolved against `folder`. */
  readonly command: readonly string[];
  /** Variables added to the inherited environment. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Matches the names of the variables that the program inherits. By default, it inherits all. */
  readonly inherited?: RegExp;
  /** Working directory. */
  readonly folder: string;
  /** File for the program's stderr, created on the first output. */
  readonly logPath: string;
  readonly logBytesMax: number;
  /** Redacts the log. */
  readonly redactor?: Redactor | undefined;
  /** Also kills descendants that start their own process group, as `timeout` does. It costs a scan of all processes. */
  readonly killsSession?: boolean;
}

/** `code` is null if the program was killed by a signal or never ran. A guardian reports a signal as 128 plus its number. */
export interface ProgramEnd {
  readonly isStarted: boolean;
  readonly code: number | null;
  /** For display: 'exit code 3', 'signal SIGKILL', or the reason why it did not start. */
  readonly description: string;
}

export interface Program {
  readonly stdin: Writable;
  /** Must be read or resumed, or the program blocks when the pipe is full. */
  readonly stdout: Readable;
  /** Already being copied to the log. */
  readonly stderr: Readable;
  /** Kills the whole process group. */
  readonly kill: () => void;
  /** Resolves once the program has ended and its output has been read. Never rejects. */
  readonly ended: Promise<ProgramEnd>;
}

/**
 * A parent-death signal reaches only one process, so it goes to a shell that just waits and then kills the whole group.
 * The shell passes its stdin explicitly, because a background command would otherwise get none.
 */
const guardianScript = (onDeath: string): string => `trap '${onDeath}' TERM; exec 3<&0 </dev/null; "$@" <&3 3<&- & exec 3<&-; wait $!`;
const KILL_GROUP = 'kill -9 0';
/** After the name in /proc/PID/stat, the third and fourth fields are the process group and the session. */
const KILL_SESSION =
  'for file in /proc/[0-9]*/stat; do read -r stat <$file && set -- ${stat##*) } && [ "$4" = $$ ] && [ "$3" != $$ ] && kill -9 -$3; ' +
  `done 2>/dev/null; ${KILL_GROUP}`;

type Child = ChildProcessByStdio<Writable, Readable, Readable>;

/** Process groups to kill when this process exits for any reason. */
const runningChildren = new Map<Child, ProgramInit>();

function killRunningChildren(): void {
  for (const [child, init] of runningChildren) killDescendants(child, init);
}

/**
 * These variables would change how the guardian is found and loaded, so `env` sets them after it. All others stay off the
 * command line, which every user of the machine can read.
 */
const isLoaderVariable = ([name]: readonly [string, string]): boolean => /^(PATH$|(DY)?LD_)/.test(name);

/** Returns the command, prefixed to set the parent-death signal and the loader's variables. */
function argvOf({ command, environment = {}, killsSession }: ProgramInit): string[] {
  const assignments = Object.entries(environment)
    .filter(isLoaderVariable)
    .map(([name, value]) => `${name}=${value}`);
  const setpriv = findSetpriv();
  const guardian = guardianScript(killsSession ? KILL_SESSION : KILL_GROUP);
  return [
    ...(setpriv === null ? [] : [setpriv, '--pdeathsig', 'TERM', '/bin/sh', '-c', guardian, 'guardian']),
    ...(assignments.length > 0 ? ['/usr/bin/env', ...assignments] : []),
    ...command,
  ];
}

/**
 * Returns the names of the environment variables that hold the value of a variable with `secret: true`. Programs may rely on
 * all others. USER stays, even if it equals a password.
 */
export function variablesHolding({ marked }: { readonly marked: Readonly<Record<string, string>> }): string[] {
  const holds = (name: string, [variable, value]: [string, string]): boolean =>
    value !== '' && process.env[name] === value && (isSecretName(name) || looseName(variable) === looseName(name));
  return Object.keys(process.env).filter((name) => Object.entries(marked).some((entry) => holds(name, entry)));
}

/** Removes those variables from this process, so that a program gets a marked secret only if the scenario gives it one. */
export function withholdFromPrograms(secrets: Parameters<typeof variablesHolding>[0]): void {
  for (const name of variablesHolding(secrets)) delete process.env[name];
}

export const inheritedVariables = (names = /./): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => names.test(name)));

export function startProgram(init: ProgramInit): Program {
  const [file = '', ...args] = argvOf(init);
  const added = Object.entries(init.environment ?? {}).filter((variable) => !isLoaderVariable(variable));
  const env = { ...inheritedVariables(init.inherited), ...Object.fromEntries(added) };
  const child: Child = spawn(file, args, { cwd: init.folder, env, stdio: ['pipe', 'pipe', 'pipe'], detached: true });
  if (!process.listeners('exit').includes(killRunningChildren)) process.on('exit', killRunningChildren);
  runningChildren.set(child, init);
  captureStderr(child, init);
  // Ignore write errors. `ended` reports that the program is gone.
  child.stdin.on('error', () => {});
  const ended = new Promise<ProgramEnd>((resolve) => {
    const end = (isStarted: boolean, code: number | null, description: string): void => {
      runningChildren.delete(child);
      resolve({ isStarted, code, description });
    };
    child.once('error', (error) => {
      if (child.pid === undefined) end(false, null, error.message);
    });
    // Leftover descendants would keep its output pipes open.
    child.once('exit', () => killDescendants(child, init));
    // Use 'close' instead of 'exit', so that its last output is read first.
    child.once('close', (code, signal) => end(true, code, exitStatusText(code, signal)));
  });
  return { stdin: child.stdin, stdout: child.stdout, stderr: child.stderr, kill: () => killGroup(child.pid), ended };
}

function killDescendants({ pid }: Child, { killsSession }: ProgramInit): void {
  killGroup(pid);
  if (killsSession && pid !== undefined) processGroupsOf(pid).forEach(killGroup);
}

function killGroup(groupId: number | undefined): void {
  // The group may have exited already.
  if (groupId !== undefined) tryOr(false, () => process.kill(-groupId, 'SIGKILL'));
}

function captureStderr(child: Child, { logPath, logBytesMax, redactor }: ProgramInit): void {
  const decoder = new StringDecoder();
  const log = openRedactedLog(logPath, logBytesMax, redactor);
  child.stderr.on('data', (chunk: Buffer) => log.write(decoder.write(chunk))).once('close', log.close);
}
