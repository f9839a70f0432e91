// Manages one process of an external program and enforces the line protocol. A program that violates the protocol is
// killed immediately with all its child processes, because its later output could not be trusted. Spawning, logging and
// killing are delegated to the shared process runner.

import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Clock } from '../../base/clock.ts';
import { type ProgramEnd, startProgram as startProcess } from '../../base/programs/program.ts';
import type { Redactor } from '../../base/redactor.ts';
import type { Trace } from '../../base/trace/trace.ts';
import { createLineSplitter } from './line-splitter.ts';
import type { ExecOptions } from './options.ts';
import { type FromProgram, parseProgramLine, type ToProgram } from './protocol.ts';

export interface ExecProcess {
  readonly send: (message: ToProgram) => void;
  /** Kills the whole process group. */
  readonly kill: () => void;
  /** Sends `exit`, closes stdin, and kills the process if it is still running after a short delay. */
  readonly shutDown: () => void;
  /** Kills the process for a protocol violation. `onEnd` is called only once. */
  readonly failProtocol: (cause: string, example: string) => void;
  readonly exited: Promise<void>;
  readonly isShuttingDown: () => boolean;
  readonly lastOutputMs: () => number;
}

export interface ExecProcessInit {
  readonly options: ExecOptions;
  readonly clock: Clock;
  readonly scenarioFolder: string;
  readonly trace?: Trace | undefined;
  /** File that receives the program's stderr. */
  readonly logPath: string;
  readonly redactor?: Redactor | undefined;
  readonly onMessage: (message: FromProgram) => void;
  /** Called once: with the cause of a protocol violation, crash or failed start, or with null if the process exited after shutDown. */
  readonly onEnd: (cause: string | null, example: string) => void;
}

/** Time allowed for exiting after `exit` was sent and stdin was closed. */
const SHUTDOWN_MS = 1_000;

export function startExecProcess(init: ExecProcessInit): ExecProcess {
  const { command, environment, logBytesMax, lineBytesMax } = init.options;
  const { stdin, stdout, stderr, kill, ended } = startProcess({
    command,
    environment,
    folder: init.scenarioFolder,
    logPath: init.logPath,
    logBytesMax,
    redactor: init.redactor,
  });
  const { trace } = init;
  if (trace !== undefined) {
    createInterface({ input: stderr }).on('line', (body) =>
      trace({ kind: 'message', protocol: 'exec', direction: 'received', summary: 'stderr', body }),
    );
  }
  let lastOutputMs = init.clock.nowMs();
  let isEnded = false;
  let isShuttingDown = false;

  const end = (cause: string | null, example: string): void => {
    if (isEnded) return;
    isEnded = true;
    if (cause !== null) kill();
    init.onEnd(cause, example);
  };
  const failProtocol = (cause: string, example: string): void => end(cause, example);
  const onLine = createLineHandler(init, failProtocol, () => {
    lastOutputMs = init.clock.nowMs();
    return !isEnded;
  });
  const splitter = createLineSplitter(lineBytesMax, onLine, () =>
    failProtocol('simulator-garbage', `a line longer than ${lineBytesMax} bytes`),
  );
  stdout.on('data', (chunk: Buffer) => splitter.push(chunk));
  const exited = ended.then(({ isStarted, description }: ProgramEnd) => {
    if (!isStarted) end('simulator-not-started', description);
    else if (isShuttingDown) end(null, description);
    else end('simulator-crashed', `the program exited unexpectedly: ${description}`);
  });
  return {
    send(message) {
      if (isEnded || !stdin.writable) return;
      const line = JSON.stringify(message);
      trace?.({ kind: 'message', protocol: 'exec', direction: 'sent', summary: 'stdin', body: line });
      stdin.write(`${line}\n`);
    },
    kill,
    shutDown() {
      if (isShuttingDown) return;
      isShuttingDown = true;
      this.send({ type: 'exit' });
      stdin.end();
      const timer = setTimeout(kill, SHUTDOWN_MS);
      exited.then(() => clearTimeout(timer));
    },
    failProtocol,
    exited,
    isShuttingDown: () => isShuttingDown,
    lastOutputMs: () => lastOutputMs,
  };
}

/**
 * Returns a handler that checks the rate and syntax of lines. `onActivity` records that the program is alive, and
 * returns whether its output is still accepted.
 */
function createLineHandler(
  { options, clock, onMessage, trace }: ExecProcessInit,
  failProtocol: ExecProcess['failProtocol'],
  onActivity: () => boolean,
): (line: string) => void {
  let windowStartMs = clock.nowMs();
  let lineCount = 0;
  return (line) => {
    if (!onActivity() || line === '') return;
    const nowMs = clock.nowMs();
    if (nowMs - windowStartMs >= 1000) {
      windowStartMs = nowMs;
      lineCount = 0;
    }
    lineCount++;
    if (lineCount > options.linesPerSecondMax)
      return failProtocol('simulator-flood', `more than ${options.linesPerSecondMax} lines in one second`);
    trace?.({ kind: 'message', protocol: 'exec', direction: 'received', summary: 'stdout', body: line });
    const message = parseProgramLine(line);
    if (typeof message === 'string') failProtocol('simulator-garbage', message);
    else onMessage(message);
  };
}

export const execLogPath = (workFolder: string, group: string, number: number): string => join(workFolder, `exec-${group}-${number}.log`);
