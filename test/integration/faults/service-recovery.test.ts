// Tests what follows the undo of a fault on a cgroup. Files mock the cgroup, and a script mocks systemctl.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import type { HostChange } from '../../../node/faults/fault.ts';
import { FaultJournal } from '../../../node/faults/scout/journal.ts';
import { findProcesses, processOf, readTextOrEmpty, trySignal } from '../../../node/faults/scout/processes.ts';
import { confirmAll } from '../../../node/faults/scout/undo.ts';
import { Watchdog, type WatchdogMessage } from '../../../node/faults/scout/watchdog.ts';
import { throttleChanges } from '../../../node/faults/types/slow-disk.ts';
import { LONG_MS } from '../../support/faults/fault-harness.ts';
import { linux } from '../../support/prerequisites.ts';

const SYSTEMCTL = `#!/bin/sh
cd "\${0%/*}"
case $2 in
  is-active) cat state ;;
  start) test -e broken && exit 1; sleep 200 >&- 2>&- & echo $! > pid; echo active > state ;;
esac`;

describe.skipIf(linux.isMissing)(linux.title('after a fault on a cgroup'), () => {
  const EXITED = { pid: process.pid, startTicks: '1' };
  let folder: string;
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text, { mode: 0o700 });
  const finder = () => ({ unit: 'web.service', pidFile: join(folder, 'pid') });
  const service = () => ({ name: 'web', definition: finder(), containerIds: undefined, spared: [] });

  /** Polling takes no time in this runtime. */
  function runtimeOf() {
    const real = localHostRuntime();
    let skippedMs = 0;
    const nowMs = (): number => real.clock.nowMs() + skippedMs;
    const until = async (atMs: number, signal?: AbortSignal): Promise<void> => {
      if (signal === undefined) skippedMs += Math.max(0, atMs - nowMs());
      else await real.clock.until(atMs, signal);
    };
    return { ...real, clock: { ...real.clock, nowMs, until }, environment: { PATH: `${folder}:${real.environment.PATH}` } };
  }

  async function slowDisk(more: Partial<HostChange>, meanwhile: (watchdog: Watchdog) => void): Promise<WatchdogMessage | undefined> {
    const change = throttleChanges({ version: 2, path: '/web', folder }, '8:0', 1000)[0]!;
    const changes = [{ ...change, ...more, service: service(), undo: [...change.undo, ...(more.undo ?? [])] }];
    const runtime = runtimeOf();
    const deadlineMs = runtime.clock.nowMs() + LONG_MS;
    let last: WatchdogMessage | undefined;
    const send = (message: WatchdogMessage): void => {
      last = message;
      if (message.is === 'idle') watchdog.handleCommand({ turn: { changes, atMs: 0, forMs: LONG_MS, isLast: true } });
      if (message.is === 'made') meanwhile(watchdog);
    };
    const watchdog = new Watchdog({ tag: 'quilt_1', deadlineMs, journal: new FaultJournal(folder), runtime, send });
    watchdog.handleCommand({ leaseUntilMs: deadlineMs });
    await watchdog.run();
    return last;
  }

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quilt-recovery-'));
    const files = { systemctl: SYSTEMCTL, state: 'failed', 'io.max': '', 'io.stat': '', 'io.pressure': 'some avg10=0.00 total=7' };
    for (const [name, text] of Object.entries(files)) write(name, text);
  });
  afterEach(() => {
    for (const each of findProcesses(finder())) trySignal(each, 'SIGKILL');
    rmSync(folder, { recursive: true });
  });

  it.each([
    ['that was stalled until the undo is a hit', 14_700_000, '8:0', 2000],
    ['that began after the undo is no hit', 7, '8:0', 0],
    ['to another disk is no hit', 14_700_000, '8:16', 0],
  ])('a write %s', async (_, stalledUs, disk, count) => {
    const undo = [{ write: join(folder, 'io.stat'), text: `${disk} rbytes=0 wbytes=2000` }];
    const last = await slowDisk({ undo }, (watchdog) => {
      write('io.pressure', `some avg10=0.00 total=${stalledUs}`);
      watchdog.end(null);
    });
    expect(last).toMatchObject({ ending: { is: 'healed' }, hits: { count } });
  });

  it.each([
    ['has restarted', 'active', true, 'ended early, because the service stopped', {}],
    ['is shutting down', 'deactivating', false, 'ended early, because the service stopped', {}],
    ['still runs', 'active', false, 'something else undid', { isRemoved: true }],
  ])('the loss of the limit of a service that %s is explained', async (_, state, hasExited, why, removal) => {
    write('state', state);
    const last = await slowDisk({ cgroupOwner: hasExited ? EXITED : processOf(process.pid) }, () => write('io.max', ''));
    expect(last).toMatchObject({ ending: { is: 'healed', why: expect.stringContaining(why) } });
    expect(last).toHaveProperty('hits', { count: 0, ...removal });
  });

  const confirmLeak = (oomKills: number) =>
    confirmAll(
      { is: 'healed' },
      [{ what: '', make: [], undo: [], isGone: null, service: service(), cgroupOwner: EXITED, oomKills }],
      runtimeOf(),
    );

  it('a unit that ran out of memory is started, and the fault is stuck until that works', async () => {
    write('broken', '');
    expect(await confirmLeak(-1)).toMatchObject({ is: 'stuck', commands: ['systemctl start web.service'] });
    rmSync(join(folder, 'broken'));
    expect(await confirmLeak(-1)).toEqual({ is: 'healed', why: 'web ran out of memory and stopped, and the scout had to start it' });
    expect(await confirmLeak(-1)).toEqual({ is: 'healed', why: 'web ran out of memory and stopped, and it was restarted' });
  });

  it('a service that ended without an OOM kill is left alone', async () => {
    expect([await confirmLeak(Number.MAX_SAFE_INTEGER), readTextOrEmpty(join(folder, 'state'))]).toEqual([{ is: 'healed' }, 'failed']);
  });
});
