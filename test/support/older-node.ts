// The machine's own Node, when it is one that cannot run the program itself: what somebody has who installs quilt-swarm
// on a Debian or a CI image of today.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { isBare, machineFolders } from './program-gate.ts';

export function olderNode(): string | undefined {
  for (const folder of isBare ? [] : machineFolders()) {
    const path = join(folder, 'node');
    const answer = spawnSync(path, ['--version'], { encoding: 'utf8', timeout: 5000 });
    const major = Number(/^v(\d+)/.exec(answer.stdout ?? '')?.[1]);
    if (major >= 18 && major < 24) return path;
  }
  return undefined;
}
