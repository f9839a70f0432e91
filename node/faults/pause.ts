// Fault `pause`: suspends a process while its connections stay open, as in a long garbage collection or a frozen
// virtual machine. A process that is already stopped is skipped, so that healing does not resume it.

import { z } from 'zod';
import { ok } from '../base/errors.ts';
import { nameShape } from '../plan/option-shapes.ts';
import { withShortForm } from '../scout/network/options.ts';
import { isStopped } from '../scout/processes.ts';
import { lacksNothing, refuse, victimOf } from '../scout/victims.ts';
import type { HostFault } from './fault.ts';

const options = withShortForm('process', z.string(), z.strictObject({ process: nameShape }));

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'pause',
  actor: 'scout',
  summary: 'pauses a process or unit',
  options,
  example: 'mixer',
  describe: ({ process }) => `${process} is paused`,
  reach: ({ process }) => ({ processes: [process] }),
  lacks: lacksNothing,
  async changes({ process }, context) {
    const victim = victimOf(process, context);
    if (!victim.ok) return victim;
    const awake = victim.value.all.filter((each) => !isStopped(each));
    if (awake.length === 0) return refuse(`${process} is already stopped`, 'wait until it resumes');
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
