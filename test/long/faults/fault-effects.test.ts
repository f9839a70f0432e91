// Tests the effects of faults in a dedicated cgroup that is named like a systemd unit. A script mocks systemctl.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { openHostFaultExecutor } from '../../../node/app/faults/host-faults.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import type { FaultExecutor } from '../../../node/faults/scheduler/fault-executor.ts';
import { isWritable } from '../../../node/faults/scout/cgroups.ts';
import { findProcesses, openDescriptorsOf, readTextOrEmpty, softFileLimitOf, trySignal } from '../../../node/faults/scout/processes.ts';
import { cpuSecondsOf } from '../../../tools/bench-helpers.ts';
import { faultOf, inject, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { needFor } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const unit = `quilt-test-${process.pid}.service`;
const isUnified = existsSync('/sys/fs/cgroup/cgroup.controllers');
const [cpu = '', memory = ''] = ['cpu', 'memory'].map((controller) => join('/sys/fs/cgroup', isUnified ? '' : controller, unit));
const need = needFor(isWritable(join(memory, '../cgroup.procs')) ? '' : 'cgroups cannot be created here');

/** If the file prlimit.PID exists, that process exits just before its limit is set. */
const RACING_PRLIMIT = `#!/bin/sh
pid=\${1#--pid=}
if [ -e "$0.$pid" ]; then kill $pid; while [ -e /proc/$pid ]; do sleep 0.02; done; fi
exec ${findExecutable('prlimit')} "$@"`;

describe.skipIf(need.isMissing)(need.title('in a unit'), () => {
  let folder: string;
  let shell: ChildProcessWithoutNullStreams;
  let executor: FaultExecutor;
  const members = (): number[] => readTextOrEmpty(join(cpu, 'cgroup.procs')).split('\n').filter(Boolean).map(Number);

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'quilt-effects-'));
    shell = spawn('sh');
    for (const cgroup of new Set([cpu, memory])) {
      mkdirSync(cgroup);
      writeFileSync(join(cgroup, 'cgroup.procs'), String(shell.pid));
    }
    writeFileSync(join(memory, isUnified ? 'memory.max' : 'memory.limit_in_bytes'), '40000000');
    const swap = join(memory, isUnified ? 'memory.swap.max' : 'memory.swappiness');
    if (existsSync(swap)) writeFileSync(swap, '0');
    writeFileSync(join(folder, 'systemctl'), '#!/bin/sh\necho $2 >> "$0.log"', { mode: 0o755 });
    writeFileSync(join(folder, 'prlimit'), RACING_PRLIMIT, { mode: 0o755 });
    vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
    executor = openHostFaultExecutor(scoutFileOf({ processes: { mixer: { unit } }, allow: { faults: 'all', processes: 'all' } }), folder);
  });
  afterAll(async () => {
    await executor.close();
    for (const each of findProcesses({ unit })) trySignal(each, 'SIGKILL');
    await until('it is empty', () => members().length === 0);
    for (const cgroup of new Set([cpu, memory])) rmdirSync(cgroup);
    rmSync(folder, { recursive: true });
    vi.unstubAllEnvs();
  });

  it('a CPU hog uses CPU time', async () => {
    const injection = inject(executor, faultOf('cpu-hog', { cores: 2, within: 'mixer' }));
    await injection.first;
    const hog = members().find((pid) => pid !== shell.pid)!;
    const before = cpuSecondsOf(hog);
    await until('it has used CPU time', () => cpuSecondsOf(hog) > before + 0.3);
    await injection.heal();
    expect(members()).toEqual([shell.pid]);
  });

  it('a leak beyond the limit is killed, and the service is not', async () => {
    const { last } = inject(executor, faultOf('memory-leak', { size: '80MB', over: '300ms', within: 'mixer' }));
    expect(await last).toEqual({
      is: 'healed',
      why: expect.stringContaining('the OOM killer'),
      hits: { unit: 'bytes', count: expect.toSatisfy((bytes) => bytes > 1e6), process: 'mixer' },
    });
    expect(members()).toEqual([shell.pid]);
  });

  it('workers may exit while the descriptor limit is lowered and restored', async () => {
    const [early, late] = [spawn('sleep', ['200']).pid!, spawn('sleep', ['200']).pid!];
    for (const pid of [early, late]) writeFileSync(join(cpu, 'cgroup.procs'), String(pid));
    const before = softFileLimitOf(shell.pid!);
    writeFileSync(join(folder, `prlimit.${early}`), '');
    const injection = inject(executor, faultOf('descriptors', 'mixer'));
    expect(await injection.first).toMatchObject({ is: 'applied' });
    expect([early, late].map(openDescriptorsOf)).toEqual([[], expect.arrayContaining([0, 1, 2])]);
    writeFileSync(join(folder, `prlimit.${late}`), '');
    expect(await injection.heal()).toMatchObject({ is: 'healed', hits: { count: 2 } });
    expect(members().map(softFileLimitOf)).toEqual([before]);
  });

  it('a child that inherited the descriptor limit is healed too', async () => {
    const before = softFileLimitOf(shell.pid!);
    const injection = inject(executor, faultOf('descriptors', { process: 'mixer', leave: 2 }));
    await injection.first;
    shell.stdin.write('sleep 200\n');
    await until('it has a child', () => members().length === 2);
    expect(members().map(softFileLimitOf)).toEqual([5, 5]);
    await injection.heal();
    expect(members().map(softFileLimitOf)).toEqual([before, before]);
  });

  it('a restart goes through systemctl', async () => {
    writeFileSync(join(folder, 'systemctl.log'), '');
    expect(await inject(executor, faultOf('restart', 'mixer', 10)).last).toEqual({
      is: 'healed',
      hits: { unit: 'processes', count: 2, process: 'mixer' },
    });
    expect(readTextOrEmpty(join(folder, 'systemctl.log'))).toBe(
      `is-active\nshow\nstop\nshow\nreset-failed\nstart\n${'is-active\n'.repeat(4)}`,
    );
  });
});
