// The only module that writes to standard output and standard error. Results go to stdout, and errors, progress and
// hints to stderr, so that `quilt-swarm report --json | jq` sees only JSON. `err` and `print` sanitize their text
// because it may come from anywhere, whereas `out` writes machine-readable output unchanged.
//
// A broken pipe (`| head`) is not an error: further output is discarded and the command keeps its exit code. A pipe
// buffers only 64 kB, so callers must await `flushed` before exiting.

import { writeUnredacted } from '../base/programs/redacted-stream.ts';
import { sanitizeLine } from '../base/sanitize-text.ts';

function createSink(stream: NodeJS.WriteStream) {
  let isBroken = false;
  let hasErrorHandler = false;
  return {
    write(text: string): void {
      if (isBroken) return;
      if (!hasErrorHandler) {
        hasErrorHandler = true;
        stream.on('error', () => {
          isBroken = true;
        });
      }
      writeUnredacted(stream, text);
    },
    isBroken: () => isBroken,
    flushed: () =>
      new Promise<void>((resolve) => {
        if (isBroken || stream.writableLength === 0) return resolve();
        const end = (): void => {
          stream.off('error', end);
          resolve();
        };
        stream.on('error', end);
        stream.write('', end);
      }),
  };
}

const standardOutput = createSink(process.stdout);
const standardError = createSink(process.stderr);

/** Resolves once all output has left the process or the reader has closed the pipe. */
export async function whenFlushed(): Promise<void> {
  await Promise.all([standardOutput.flushed(), standardError.flushed()]);
}

/** Writes one line to stdout, unchanged. */
export function out(line = ''): void {
  standardOutput.write(`${line}\n`);
}

/** Writes lines to stdout and waits for a slow reader. Resolves to false once the reader has closed the pipe. */
export async function outAndWait(lines: readonly string[]): Promise<boolean> {
  if (lines.length > 0) out(lines.join('\n'));
  await standardOutput.flushed();
  return !standardOutput.isBroken();
}

/** Writes one line for human readers to stdout, with control characters replaced. */
export function print(line = ''): void {
  out(sanitizeLine(line));
}

/** Writes one error, progress or hint line to stderr, with control characters replaced. */
export function err(line = ''): void {
  standardError.write(`${sanitizeLine(line)}\n`);
}

/** Writes preformatted lines to stderr. They may contain colors and must already be sanitized. */
export function errLines(text: string): void {
  standardError.write(`${text}\n`);
}

/** Writes text unchanged and without a newline, for cursor movement and live lines. */
export function write(text: string): void {
  standardOutput.write(text);
}

/** Returns whether stdout is a terminal, which live output, color and key handling require. */
export function isTty(): boolean {
  return process.stdout.isTTY === true;
}

/** Returns the terminal width in characters, or 100 without a terminal, so that logs have a predictable layout. */
export function columns(): number {
  return process.stdout.columns || 100;
}

/** Returns the terminal height in lines, or 24 without a terminal. */
export function terminalRows(): number {
  return process.stdout.rows || 24;
}

/** Calls `callback` when the terminal is resized. Returns a function that unsubscribes. */
export function onResize(callback: () => void): () => void {
  process.stdout.on('resize', callback);
  return () => {
    process.stdout.off('resize', callback);
  };
}
