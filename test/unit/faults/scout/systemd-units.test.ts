// Tests which systemd units and processes a fault may stop, and when a unit counts as recovered.

import { spawn } from 'node:child_process';
import { lchownSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import type { HostProbe } from '../../../../node/faults/fault.ts';
import { findProcesses, isInUnit } from '../../../../node/faults/scout/processes.ts';
import { unitStopBlocker } from '../../../../node/faults/scout/systemd-units.ts';
import { undoAll } from '../../../../node/faults/scout/undo.ts';
import { linux, needsAll, needsRoot } from '../../../support/prerequisites.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-units-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  ['RequiredBy=idle.service app.service', 'SIGTERM', 'would stop app.service'],
  ['RequiredBy=idle.service', 'SIGTERM', null],
  ['RequiredBy=app.service', 'SIGKILL', null],
  ['BoundBy=app.service', 'SIGKILL', 'would stop app.service'],
  ['Transient=yes', 'SIGKILL', 'transient'],
  ['CanStart=no', 'SIGTERM', 'refuse to start'],
] as const)('a unit with %s, by %s: %s', async (out, signal, expectedReason) => {
  const host: HostProbe = { query: async ({ run }) => ({ code: run.includes('idle.service') ? 3 : 0, out, err: '' }) };
  expect(await unitStopBlocker('db.service', signal, host)).toEqual(expectedReason && expect.stringContaining(expectedReason));
});

it.each([
  ['/system.slice/db.service/worker', '/init.scope', true],
  ['/box/system.slice/db.service', '/box/init.scope', true],
  ['/machine.slice/box.scope/system.slice/db.service', '/init.scope', false],
  ['/user.slice/user@1000.service/app.slice/db.service', '/init.scope', false],
])('%s is a unit of the systemd in %s: %s', (path, initCgroup, expected) => {
  expect(isInUnit(`0::${path}\n`, 'db.service', `0::${initCgroup}\n`)).toBe(expected);
});

it('a unit that recovers only briefly is reported as stuck', async () => {
  const noFile = join(folder, 'failed');
  let nowMs = 0;
  const until = async (atMs: number): Promise<void> => {
    nowMs = atMs;
    writeFileSync(noFile, '');
  };
  const runtime = { clock: { nowMs: () => nowMs, at: () => () => {}, until }, environment: {}, watchdogPath: '' };
  expect((await undoAll([{ what: 'db', make: [], undo: [], isGone: { noFile }, lookAgainMs: 500 }], runtime)).is).toBe('stuck');
});

const root = needsAll(linux, needsRoot());
it.skipIf(root.isMissing)(root.title("a user's symlink to root's pid file matches no process"), () => {
  const child = spawn('sleep', ['60']);
  onTestFinished(() => void child.kill());
  const pidFile = join(folder, 'link.pid');
  writeFileSync(join(folder, 'root.pid'), String(child.pid));
  symlinkSync('root.pid', pidFile);
  expect(findProcesses({ pidFile })).toHaveLength(1);
  lchownSync(pidFile, 1000, 1000);
  expect(findProcesses({ pidFile })).toEqual([]);
});
