// Reads single key presses (raw mode) or the reply to a prompt from standard input. In raw mode, Ctrl-C arrives as a
// byte that the listener must handle. The terminal is also restored on process exit, so that a crash does not leave the
// shell in raw mode. Standard input never keeps the process alive.

import { createInterface } from 'node:readline/promises';

/** Prompts for one line. Returns null at end of input or without a terminal. */
export async function promptLine(question: string): Promise<string | null> {
  if (process.stdin.isTTY !== true || process.stderr.isTTY !== true) return null;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new Promise<null>((resolve) => terminal.once('close', () => resolve(null)));
  const answer = await Promise.race([terminal.question(question), closed]);
  terminal.close();
  return answer;
}

export const canReadKeys = (): boolean => process.stdin.isTTY === true;

/** Calls `onInput` with typed text. Returns a function that stops listening and restores the terminal. Does nothing without a terminal. */
export function listenToKeys(onInput: (text: string) => void): () => void {
  const { stdin } = process;
  if (!canReadKeys()) return () => {};
  const listener = (bytes: Buffer): void => onInput(bytes.toString('utf8'));
  let isStopped = false;
  const stop = (): void => {
    if (isStopped) return;
    isStopped = true;
    stdin.off('data', listener);
    stdin.setRawMode(false);
    stdin.pause();
    process.off('exit', stop);
  };
  // Reading and restoring a closed terminal fail with EIO.
  stdin.on('error', () => {});
  stdin.setRawMode(true);
  stdin.on('data', listener);
  stdin.unref();
  process.on('exit', stop);
  return stop;
}
