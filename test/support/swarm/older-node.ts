// Finds the system's Node.js if it is too old to run the program, as is typical when quilt-swarm is installed on Debian
// or a CI image.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { isBare, machineFolders } from '../program-gate.ts';

export function findOlderNode(): string | undefined {
  for (const folder of isBare ? [] : machineFolders()) {
    const path = join(folder, 'node');
    const result = spawnSync(path, ['--version'], { encoding: 'utf8', timeout: 5000 });
    const major = Number(/^v(\d+)/.exec(result.stdout ?? '')?.[1]);
    if (major >= 18 && major < 26) return path;
  }
  return undefined;
}
