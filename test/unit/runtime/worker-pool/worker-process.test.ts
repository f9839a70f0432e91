// Tests the startup of worker processes: the choice of a usable `setpriv`, and the output of a worker that exits
// immediately.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { probeSetpriv } from '../../../../node/base/programs/setpriv.ts';
import { createWorkerSpawner, startIdleWorker } from '../../../../node/runtime/worker-pool/worker-process.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-worker-startup-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function writeFile(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o755 });
  return join(folder, name);
}

describe('the setpriv probe', () => {
  const busybox = writeFile('busybox', `#!/bin/sh\necho "setpriv: unrecognized option '$1'" >&2; exit 1\n`);
  const utilLinux = writeFile('util-linux', '#!/bin/sh\n[ "$1" = --pdeathsig ] && shift 2 && exec "$@"\n');

  it('rejects a setpriv that is missing or lacks --pdeathsig', () => {
    expect(probeSetpriv([join(folder, 'missing'), busybox])).toBeNull();
  });

  it('finds a usable setpriv behind an unusable one', () => {
    expect(probeSetpriv([busybox, utilLinux])).toBe(utilLinux);
  });
});

describe('a worker that was started before its log existed', () => {
  it.each([
    ['is adopted with its output', false, 'early'],
    ['is replaced if it has exited', true, 'replacement'],
  ])('%s', async (_title, hasExited, output) => {
    const printing = (text: string) => ({
      scriptPath: writeFile(`${text}.mjs`, `console.error('${text}');`),
      runtimePath: process.execPath,
    });
    const idleWorker = startIdleWorker(printing('early'));
    if (hasExited) await idleWorker.exited;
    const spawnWorker = createWorkerSpawner({ ...printing('replacement'), logPath: writeFile('idle.log', '') }, idleWorker);
    const exit = await new Promise((resolve) => spawnWorker(0, { message: () => {}, exit: (...args) => resolve(args) }));
    expect(exit).toEqual(['exit code 0', output]);
  });
});

describe('a worker that exits at startup', () => {
  it('is reported with its own output, without control codes, stack frames or repeated lines', async () => {
    const spawnWorker = createWorkerSpawner({
      scriptPath: writeFile(
        'worker.mjs',
        String.raw`console.error('\x1b[31mno addon\x07\n\nno addon\n    at main (x.js:1:1)\nline 2'); process.exit(3);`,
      ),
      logPath: writeFile('workers.log', 'output of an earlier worker\n'),
      runtimePath: process.execPath,
    });
    const exit = await new Promise((resolve) => spawnWorker(0, { message: () => {}, exit: (...args) => resolve(args) }));
    expect(exit).toEqual(['exit code 3', 'no addon | line 2']);
  });
});
