// Detects a script or plug-in that blocks the event loop, leaks memory or exits, and finds the line that it is running.
// A blocked thread cannot check itself, so a second thread interrupts it through the inspector, which opens no port.
// The thread starts only in a process that loads user code.

import { closeSync } from 'node:fs';
import { url as debuggerUrl } from 'node:inspector';
import { availableParallelism, totalmem } from 'node:os';
import { Worker } from 'node:worker_threads';
import { beforeUserCode, positionInStack, type SourcePosition } from '../../api/user-code.ts';
import { hasProcfs } from '../../base/programs/process-status.ts';

export interface CodeProblem {
  readonly kind: 'blocked' | 'memory' | 'exit';
  /** A sentence without the position. */
  readonly message: string;
  readonly position: SourcePosition | null;
}

export interface CodeWatchdogInit {
  readonly blockedMsMax: number;
  /** The value of QUILT_SCRIPT_MEMORY_MB. */
  readonly memoryMbText: string | undefined;
  /** Interrupts the user's code, so it must be synchronous. If it returns an exit code, the process exits at once. */
  readonly onProblem: (problem: CodeProblem) => number | undefined;
}

export const MEMORY_VARIABLE = 'QUILT_SCRIPT_MEMORY_MB';
/** The limit of a process that has no node to kill it. */
export const BLOCKED_MS_MAX = 10_000;
const BYTES_PER_MB = 1e6;
const CHECK_MS = 100;
/** Fewer than one in ten interrupts find a loop over promises inside the user's code. */
const INTERRUPTS_PER_CHECK = 4;
/** After this many interrupts outside the user's code, a block is reported without a position. */
const UNLOCATED_MAX = 120;
const INTERRUPT_KEY = 'quilt-swarm.watchdog';

/** A node starts one worker per core, and all of them may leak at the same rate. */
function defaultMemoryMb(): number {
  const machineMb = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY) / BYTES_PER_MB;
  return Math.round(Math.min(4000, Math.max(500, (0.7 * machineMb) / availableParallelism())));
}

/** It counts its own checks instead of reading a clock, so that a pause of the whole process is not a block. */
const THREAD_SOURCE = `
const { beats, checksMax, bytesMax } = require('node:worker_threads').workerData;
let session, lastBeat = 0, missed = 0;
function interrupt(kind) {
  if (session === undefined) (session = new (require('node:inspector').Session)()).connectToMainThread();
  session.post('Runtime.evaluate', { expression: "globalThis[Symbol.for('${INTERRUPT_KEY}')]('" + kind + "')" });
}
setInterval(() => {
  const beat = Atomics.load(beats, 0);
  missed = beat === lastBeat ? missed + 1 : 0;
  lastBeat = beat;
  if (bytesMax !== null && process.memoryUsage.rss() > bytesMax) interrupt('memory');
  else if (missed >= checksMax)
    for (let delayMs = 0; delayMs < ${CHECK_MS}; delayMs += ${CHECK_MS / INTERRUPTS_PER_CHECK}) setTimeout(interrupt, delayMs, 'blocked');
}, ${CHECK_MS});`;

function currentPosition(): SourcePosition | null {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 100;
  const { stack = '' } = new Error();
  Error.stackTraceLimit = limit;
  return positionInStack(stack);
}

export const problemText = ({ message, position }: CodeProblem): string =>
  position === null ? message : `${message}, at ${position.file}:${position.line}:${position.column}`;

function start({ blockedMsMax, memoryMbText, onProblem }: CodeWatchdogInit): void {
  const memoryMb = Number(memoryMbText) > 0 ? Number(memoryMbText) : defaultMemoryMb();
  const messages: Readonly<Record<CodeProblem['kind'], string>> = {
    blocked: 'the event loop was blocked, probably by an endless loop',
    memory: `memory grew by more than ${memoryMb} MB (${MEMORY_VARIABLE}), probably because of a leak`,
    exit: 'process.exit() was called',
  };
  let isExiting = false;
  let unlocated = 0;
  /** The last position that was found since the event loop last ran. */
  let position: SourcePosition | null = null;
  const report = (kind: CodeProblem['kind']): void => {
    position = currentPosition() ?? (kind === 'blocked' ? position : null);
    if (isExiting || (kind === 'exit' && position === null)) return;
    // A loop over promises spends most of its time outside the user's code, and a breakpoint is not a loop.
    unlocated = position === null ? unlocated + 1 : 0;
    if (kind === 'blocked' && (unlocated % UNLOCATED_MAX !== 0 || debuggerUrl() !== undefined)) return;
    const exitCode = onProblem({ kind, message: messages[kind], position });
    if (exitCode === undefined) return;
    isExiting = true;
    // Node would print that it is waiting for a debugger.
    closeSync(2);
    process.exit(exitCode);
  };
  Object.assign(globalThis, { [Symbol.for(INTERRUPT_KEY)]: report });
  process.on('exit', () => report('exit'));
  const beats = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => {
    Atomics.add(beats, 0, 1);
    position = null;
  }, CHECK_MS).unref();
  // On Linux, Node reads the size of the process from /proc.
  const bytesMax = process.platform === 'linux' && !hasProcfs() ? null : process.memoryUsage.rss() + memoryMb * BYTES_PER_MB;
  const workerData = { beats, checksMax: blockedMsMax / CHECK_MS, bytesMax };
  const thread = new Worker(THREAD_SOURCE, { eval: true, execArgv: [], workerData });
  // Without the thread, the node still kills a silent worker.
  thread.on('error', () => {}).unref();
}

/** Starts the watchdog when this process first loads user code. */
export const watchUserCode = (init: CodeWatchdogInit): void => beforeUserCode(() => start(init));
