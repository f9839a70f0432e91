// Verifies that process faults hit what they should, and that undoing them does no further harm. The cases run in
// test/support/faults/process-sandbox.ts, in a PID namespace of their own.

import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import type { ProcessSandboxResult } from '../../support/faults/process-sandbox.ts';
import { needsCapability } from '../../support/prerequisites.ts';

const UNSHARE_FLAGS = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
const SANDBOX_SCRIPT = fileURLToPath(new URL('../../support/faults/process-sandbox.ts', import.meta.url));
const CAPABILITY_CHECK = 'echo 9 > /proc/sys/kernel/ns_last_pid && runuser -u root true';
const probe = (): string =>
  spawnSync('unshare', [...UNSHARE_FLAGS, 'sh', '-c', CAPABILITY_CHECK]).status === 0 ? '' : 'PID namespaces cannot be created here';
const need = needsCapability(probe, 'unshare');
const HEALED = { is: 'healed' };

describe.skipIf(need.isMissing)(need.title('a process fault'), () => {
  let results: ProcessSandboxResult;
  beforeAll(async () => {
    results = JSON.parse((await promisify(execFile)('unshare', [...UNSHARE_FLAGS, process.execPath, SANDBOX_SCRIPT])).stdout);
  }, 120_000);

  it('lets a shutdown finish although the fault is over, and starts the service once however often it is undone', () => {
    expect(results.slowShutdown).toEqual({ outcomes: [HEALED, HEALED], isSaved: true, starts: 1 });
  });

  it('lets a shutdown finish when it is healed from the journal of an earlier release', () => {
    expect(results.releasedJournal).toEqual({ outcome: HEALED, isSaved: true, starts: 1 });
  });

  it('reports the SIGKILL that ends a shutdown after stopTimeout', () => {
    const killed = expect.stringMatching(/^store, process \d+.* did not shut down in time after SIGTERM and got SIGKILL$/);
    expect(results.endlessShutdown).toEqual({ outcome: { ...HEALED, killed }, running: 1 });
  });

  it('is stuck if the restarted service exits a moment later, also when a supervisor keeps replacing it', () => {
    const stuck = { is: 'stuck', why: expect.stringContaining('it exited within 3 s of its start'), commands: [expect.any(String)] };
    expect(results.lateExit).toEqual([HEALED, stuck]);
    expect(results.lateExitWithSupervisor).toEqual([HEALED, stuck]);
  });

  it('is refused if its start program does not exist', () => {
    expect(results.misspelledStart).toContain('program /srv/stoer was not found: use its absolute path in processes.store.start');
  });

  it('names a start command that hangs', () => {
    expect(results.hungStart).toMatchObject({
      is: 'stuck',
      why: expect.stringMatching(/start command \(sleep, process \d+\) has not finished/),
    });
  });

  it('starts the service after a reboot, unless the host has done so', () => {
    const running = { outcome: HEALED, running: 1 };
    expect(results.reboot).toEqual({ startedAtBoot: running, notStartedAtBoot: running, starts: 1 });
  });

  it('needs all instances after a reboot', () => {
    expect(results.rebootOfTwo).toMatchObject({ outcome: { is: 'stuck', why: expect.stringContaining('only 1 of its 2 instances') } });
  });

  it("fills the host's disk from a container, and refuses a link that leads back into the container", () => {
    expect(results.hostRoot).toEqual({
      absoluteLink: expect.stringContaining('without symbolic links'),
      relativeLink: {
        during: { node: ['quilt_1.fill'], pod: [] },
        commands: ['rm /proc/1/root/srv/node/data/quilt_1.fill'],
        outcome: HEALED,
        after: { node: [], pod: [] },
      },
    });
  });

  it('limits the descriptors of a process that was started after the fault was prepared', () => {
    expect(results.lateDescriptors).toEqual({ during: [true, true], outcome: HEALED, after: [false, false] });
  });

  it('leaves the start to a supervisor that is about to do it', () => {
    expect(results.waitingSupervisor).toEqual({ outcome: HEALED, isRestartedBySupervisor: true });
  });

  it('has one healer at a time although the journal is read-only', () => {
    expect(results.readOnlyJournal).toEqual([true, false, true]);
  });

  it('does not resume a parent that another fault has paused', () => {
    expect(results.pausedParent).toEqual({
      afterChild: { outcome: HEALED, stopped: [true, false] },
      afterParent: { outcome: HEALED, stopped: false },
    });
  });

  it('sends no signal that it cannot record, and says that the journal is full', () => {
    expect(results.fullJournalDisk).toEqual({ refusal: expect.stringMatching(/the journal .* is full/), isStopped: false });
  });

  it('sends SIGQUIT and leaves the service down', () => {
    expect(results.quit).toEqual({ outcome: HEALED, isSaved: true });
  });

  it('hits a worker that was started after the fault was prepared', () => {
    expect(results.newWorkers).toEqual({ outcome: HEALED, old: [false, false], starts: 1 });
  });

  it('does not take an orphan for the restarted service', () => {
    expect(results.orphan).toEqual({ outcome: { ...HEALED, killed: expect.stringContaining('SIGKILL') }, starts: 1, running: 1 });
  });

  it('refuses two instances with one start command, and is stuck if fewer come back than were declared', () => {
    const refusal = expect.stringMatching(/^(?!doubt).*store matches 2 unrelated process trees .* narrow processes\.store/);
    const doubt = expect.stringMatching(/^doubt: on this machine, store matches 2/);
    const why = expect.stringContaining('only 1 of its 2 instances came back');
    expect(results.twoInstances).toEqual({
      refusal,
      plans: [[refusal], [], [], [doubt], [doubt]],
      lateRefusal: refusal,
      untouched: 2,
      outcome: { is: 'stuck', why, commands: [expect.stringContaining('setsid -f /srv/store')] },
    });
  });

  it('resumes a parent that stopped along with its child', () => {
    expect(results.stoppedParent).toEqual({ outcome: HEALED, stopped: [false, false] });
  });

  it("refuses a container's PID file unless comm confirms it, and spares the host's process with that number", () => {
    expect(results.containerPidFile).toEqual({
      isSameNumber: true,
      refusal: expect.stringMatching(/another PID namespace.*sleep, process.*store, process.*comm:/),
      stale: expect.stringContaining('store is not running'),
      isSpared: true,
    });
  });

  it('refuses a PID file that was written long after the process with that number started', () => {
    expect(results.latePidFile).toEqual({ isRefusedWhenFresh: false, isRefusedWhenLate: true });
  });

  it('is not called healed from another PID namespace', () => {
    expect(results.otherPidNamespace).toMatchObject({ outcome: { is: 'stuck', why: expect.stringContaining('another PID namespace') } });
  });
});
