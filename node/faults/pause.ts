// pause: a process stands still and keeps its connections, as in a long garbage collection or on a frozen virtual machine.
// One that somebody else has stopped is left out, so that healing does not wake it.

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
  summary: 'a process or unit stands still',
  options,
  example: 'mixer',
  describe: ({ process }) => `${process} stands still`,
  reach: ({ process }) => ({ processes: [process] }),
  lacks: lacksNothing,
  async changes({ process }, context) {
    const victim = victimOf(process, context);
    if (!victim.ok) return victim;
    const awake = victim.value.all.filter((each) => !isStopped(each));
    if (awake.length === 0) return refuse(`${process} is stopped already`, 'wait until it goes on');
    return ok(
      awake.map((on) => ({
        what: `${process} (process ${on.pid})`,
        on,
        holds: `process ${on.pid}`,
        make: [{ signal: 'SIGSTOP', to: [on] }],
        undo: [{ signal: 'SIGCONT', to: [on] }],
        isGone: { notStopped: on },
        // A process that waits for a disk stops only afterwards.
        isAlwaysUndone: true,
      })),
    );
  },
};
