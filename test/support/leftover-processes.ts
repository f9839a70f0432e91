// Finds the processes that a command left behind, by the TMPDIR that they inherited from it. It needs /proc.

import { readdirSync, readFileSync } from 'node:fs';

/** A lab namespace is destroyed with its last process, and every such process inherits the folder as TMPDIR. */
export function haveAllExited(folder: string): boolean {
  return readdirSync('/proc').every((pid) => {
    try {
      return !readFileSync(`/proc/${pid}/environ`, 'latin1').includes(`TMPDIR=${folder}`);
    } catch {
      return true;
    }
  });
}
