// Fault `pause`: suspends a process while its connections stay open, as in a long garbage collection or a frozen
// virtual machine. A process that is already stopped is skipped, so that healing does not resume it. Healing also
// resumes a parent that has stopped itself along with its child, as runuser, su and sudo do.

import type { z } from 'zod';
import { ok } from '../../base/errors.ts';
import type { HostFaultType } from '../fault.ts';
import { containerChanges } from '../scout/containers/container-changes.ts';
import { targetProcessesOf } from '../scout/fault-targets.ts';
import { processOptions } from '../scout/process-options.ts';
import { faultRejection } from '../scout/process-selection.ts';
import { isProcessStopped } from '../scout/processes.ts';

const options = processOptions({});

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'pause',
  actor: 'scout',
  summary: 'pauses a process or unit',
  details:
    'The process gets SIGSTOP, and its connections remain open. Healing also resumes parents that ' +
    'suspended themselves with it, such as `sudo`, which usually needs a root scout.',
  options,
  example: 'mixer',
  hitUnit: 'processes',
  describe: ({ process }) => `${process} is paused`,
  scope: ({ process }) => ({ processes: [process] }),
  async changes({ process }, context) {
    const workloads = context.workloads?.get(process);
    if (workloads?.socket) return containerChanges(process, workloads.socket, workloads.all);
    const selected = targetProcessesOf(process, context);
    if (!selected.ok) return selected;
    const { what, target, all } = selected.value;
    const oldest = all.find((each) => !isProcessStopped(each));
    if (oldest === undefined) return faultRejection(`${process} is already stopped`, 'wait until it resumes');
    return ok([
      {
        what,
        holds: `process ${oldest.pid}`,
        make: [{ signal: 'SIGSTOP', target }],
        undo: [{ resume: 'signaled' }],
        isGone: { notStopped: 'signaled' },
        hits: { processes: 'signaled' },
        isRemoved: { resumed: 'signaled' },
        // A process that is waiting for disk I/O stops only after the I/O completes.
        isAlwaysUndone: true,
      },
    ]);
  },
};
