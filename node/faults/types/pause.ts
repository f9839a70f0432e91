// Fault `pause`: suspends a process while its connections stay open, as in a long garbage collection or a frozen
// virtual machine. A process that is already stopped is skipped, so that healing does not resume it.

import { z } from 'zod';
import { ok } from '../../base/errors.ts';
import { nameSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { faultRejection, noPrerequisites, targetProcessesOf } from '../scout/fault-targets.ts';
import { withShortForm } from '../scout/network/options.ts';
import { isStopped } from '../scout/processes.ts';

const options = withShortForm('process', z.string(), z.strictObject({ process: nameSchema }));

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'pause',
  actor: 'scout',
  summary: 'pauses a process or unit',
  options,
  example: 'mixer',
  describe: ({ process }) => `${process} is paused`,
  scope: ({ process }) => ({ processes: [process] }),
  missingPrerequisite: noPrerequisites,
  async changes({ process }, context) {
    const victim = targetProcessesOf(process, context);
    if (!victim.ok) return victim;
    const awake = victim.value.all.filter((each) => !isStopped(each));
    if (awake.length === 0) return faultRejection(`${process} is already stopped`, 'wait until it resumes');
    return ok(
      awake.map((on) => ({
        what: `${process} (process ${on.pid})`,
        on,
        holds: `process ${on.pid}`,
        make: [{ signal: 'SIGSTOP', to: [on] }],
        undo: [{ signal: 'SIGCONT', to: [on] }],
        isGone: { notStopped: on },
        // A process that is waiting for disk I/O stops only after the I/O completes.
        isAlwaysUndone: true,
      })),
    );
  },
};
