// Fault `pause`: suspends a process while its connections stay open, as in a long garbage collection or a frozen
// virtual machine. A process that is already stopped is skipped, so that healing does not resume it.

import { z } from 'zod';
import { ok } from '../../base/errors.ts';
import { nameSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { faultRejection, noPrerequisites, targetProcessesOf } from '../scout/fault-targets.ts';
import { withShortForm } from '../scout/network/options.ts';
import { isProcessStopped } from '../scout/processes.ts';

const options = withShortForm('process', z.string(), z.strictObject({ process: nameSchema }));

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'pause',
  actor: 'scout',
  summary: 'pauses a process or unit',
  options,
  example: 'mixer',
  hitUnit: 'processes',
  describe: ({ process }) => `${process} is paused`,
  scope: ({ process }) => ({ processes: [process] }),
  missingPrerequisite: noPrerequisites,
  async changes({ process }, context) {
    const target = targetProcessesOf(process, context);
    if (!target.ok) return target;
    const running = target.value.all.filter((each) => !isProcessStopped(each));
    if (running.length === 0) return faultRejection(`${process} is already stopped`, 'wait until it resumes');
    return ok(
      running.map((targetProcess) => ({
        what: `${process} (process ${targetProcess.pid})`,
        on: targetProcess,
        holds: `process ${targetProcess.pid}`,
        make: [{ signal: 'SIGSTOP', to: [targetProcess] }],
        undo: [{ signal: 'SIGCONT', to: [targetProcess] }],
        isGone: { notStopped: targetProcess },
        hits: { processes: [targetProcess] },
        isRemoved: { resumed: targetProcess },
        // A process that is waiting for disk I/O stops only after the I/O completes.
        isAlwaysUndone: true,
      })),
    );
  },
};
