// Describes how a child process ended, for messages.

import type { ChildProcess } from 'node:child_process';

/** Returns a text such as `exit code 104` or `signal SIGKILL`. */
export const exitStatusText = (code: number | null, signal: NodeJS.Signals | null): string =>
  signal === null ? `exit code ${code}` : `signal ${signal}`;

/** Resolves to the exit status, or to the reason why the process could not start. */
export const exitOf = (child: ChildProcess): Promise<string> =>
  new Promise((resolve) => {
    child.on('error', (error) => resolve(error.message));
    child.on('exit', (code, signal) => resolve(exitStatusText(code, signal)));
  });
