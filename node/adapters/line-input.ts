// Reads lines from the terminal while the program does other work. The terminal stays in canonical mode, so Ctrl-C
// remains a signal (unlike in keyboard.ts). Reading is paused while the process is in the background, because the OS
// would stop it with SIGTTIN. Standard input never keeps the process alive.

import { statFieldsOf } from '../base/programs/process-status.ts';

const POLL_MS = 1000;

/** Compares the process group with the terminal's foreground process group (see proc(5)). Without /proc, it assumes the foreground. */
function isForeground(): boolean {
  const [, , group, , , foregroundGroup] = statFieldsOf('self');
  return group === foregroundGroup;
}

/** Calls `onLine` for each line and returns a function that stops listening. Does nothing without a terminal. */
export function listenToLines(onLine: () => void): () => void {
  const { stdin } = process;
  if (stdin.isTTY !== true) return () => {};
  const listener = (): void => onLine();
  // A stopped process receives SIGCONT when it resumes, in the background or foreground. A running process is moved to
  // the foreground without any signal, so the state is also polled.
  const syncReading = (): void => void (isForeground() ? stdin.resume() : stdin.pause());
  stdin.on('data', listener);
  stdin.on('error', () => {});
  process.on('SIGCONT', syncReading);
  const pollTimer = setInterval(syncReading, POLL_MS);
  pollTimer.unref();
  syncReading();
  stdin.unref();
  return () => {
    stdin.off('data', listener);
    process.off('SIGCONT', syncReading);
    clearInterval(pollTimer);
    stdin.pause();
  };
}
