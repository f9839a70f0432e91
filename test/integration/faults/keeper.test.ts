// Verifies that a fault is healed, and only once, when the processes that should heal it are killed. The faults are
// commands on files in the test's own folder.

import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import { healHost, openHostFaultExecutor } from '../../../node/app/faults/host-faults.ts';
import { FaultJournal } from '../../../node/faults/scout/journal.ts';
import { startKeeper } from '../../../node/faults/scout/keeper.ts';
import { ancestryOf, findByFaultTag, isProcessRunning, readTextOrEmpty, trySignal } from '../../../node/faults/scout/processes.ts';
import { faultOf, inject, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { linux } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const moduleOf = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href);
const SCOUT_SCRIPT = `import { openHostFaultExecutor } from ${moduleOf('../../../node/app/faults/host-faults.ts')};
import { faultOf, inject } from ${moduleOf('../../support/faults/fault-harness.ts')};
inject(openHostFaultExecutor(JSON.parse(process.argv[1]), process.argv[2]), faultOf('command', 'gated'));`;

describe.skipIf(linux.isMissing)(linux.title('healing without the watchdog'), () => {
  let folder: string;
  let journal: FaultJournal;
  const pathOf = (name: string): string => join(folder, name);
  const linesOf = (name: string): number => readTextOrEmpty(pathOf(name)).split('\n').length - 1;
  const sh = (script: string): string[] => ['sh', '-c', `cd "$0"; ${script}`, folder];
  const killWatchdog = () => trySignal(journal.records().find(({ kind }) => kind === 'fault')!.owner!, 'SIGKILL');
  /** The undo lasts until the file `gate` exists. */
  const scoutFile = () => {
    const undo = sh('echo "$NOTE" >> undos; while [ -e broken -a ! -e gate ]; do sleep 0.02; done; rm broken');
    const gated = { run: sh('touch broken'), undo, healed: sh('echo >> checks; test ! -e broken') };
    return scoutFileOf({ allow: { faults: ['command'], commands: { gated } } });
  };

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quilt-keeper-'));
    journal = new FaultJournal(pathOf('journal'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it("is done by a keeper outside the scout's tree, in the scout's environment, and leaves nothing behind", async () => {
    const NOTE = `it's "$HOME" \\ ${folder}`;
    const args = ['--input-type=module', '--eval', SCOUT_SCRIPT, JSON.stringify(scoutFile()), journal.folder];
    const scout = spawn(process.execPath, args, { env: { ...process.env, NOTE }, stdio: 'inherit', detached: true });
    onTestFinished(() => void scout.kill('SIGKILL'));
    writeFileSync(pathOf('gate'), '');
    await until('the fault is applied', () => existsSync(pathOf('broken')), 60_000);
    // Under systemd, this finds the systemd-run that waits for the keeper.
    const keepers = findByFaultTag('keeper').filter(({ pid }) => readTextOrEmpty(`/proc/${pid}/environ`).includes(folder));
    expect(keepers).toHaveLength(1);
    expect(ancestryOf(keepers[0]!.pid)).not.toContain(scout.pid);
    expect(readTextOrEmpty(`/proc/${keepers[0]!.pid}/cmdline`)).not.toMatch(/quilt-swarm|node/);
    scout.kill('SIGSTOP');
    killWatchdog();
    process.kill(-scout.pid!, 'SIGKILL');
    await until('the keeper has healed the fault', () => !keepers.some(isProcessRunning) && journal.records().length === 0, 60_000);
    expect([existsSync(pathOf('broken')), readTextOrEmpty(pathOf('undos')), readdirSync(journal.folder)]).toEqual([false, `${NOTE}\n`, []]);
  });

  it('is not done by a keeper that was dismissed', async () => {
    writeFileSync(pathOf('healer.mjs'), `import { writeFileSync } from 'node:fs'; writeFileSync(process.argv[4] + '/healed', '');`);
    const keeper = await startKeeper('quilt_1', folder, { ...localHostRuntime(), watchdogPath: pathOf('healer.mjs') });
    await keeper!.dismiss();
    expect(readdirSync(folder)).toEqual(['healer.mjs']);
  });

  it('waits for the undo that a killed watchdog has started, however many healers there are', async () => {
    const executor = openHostFaultExecutor(scoutFile(), journal.folder);
    onTestFinished(() => executor.close());
    const { last } = inject(executor, faultOf('command', 'gated', 1));
    await until('the undo has started', () => linesOf('undos') === 1, 60_000);
    const checks = linesOf('checks');
    killWatchdog();
    const operator = healHost(journal.folder);
    await until('a healer has checked twice', () => linesOf('checks') >= checks + 2);
    writeFileSync(pathOf('gate'), '');
    expect([await last, await operator]).toMatchObject([{ is: 'healed' }, { value: [{ outcome: { is: 'healed' } }] }]);
    expect(linesOf('undos')).toBe(1);
  });
});
