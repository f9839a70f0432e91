// Tells whether a local instance is alive on a system without /proc, such as macOS. The shells of the instance inherit the
// reading end of a named pipe, and a pipe without a reader cannot be opened for writing (fifo(7)). Unlike a PID, the pipe is
// never taken over by an unrelated process.

import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import { join } from 'node:path';

const PIPE_FILE = 'alive';

/** Returns the descriptor that the instance must inherit. The caller closes its own copy. */
export function createLivenessPipe(folder: string): number {
  execFileSync('mkfifo', [join(folder, PIPE_FILE)]);
  return openSync(join(folder, PIPE_FILE), constants.O_RDONLY | constants.O_NONBLOCK);
}

export function isLivenessPipeHeld(folder: string): boolean {
  try {
    closeSync(openSync(join(folder, PIPE_FILE), constants.O_WRONLY | constants.O_NONBLOCK));
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENXIO' || code === 'ENOENT') return false;
    throw error;
  }
}
