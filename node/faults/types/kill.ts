// Fault `kill`: crashes a process. Nothing is undone, because the test is whether the system recovers automatically.
// Use `restart` if the scout should start the service again. The processes of a container are signaled directly, because
// a kill through the runtime would suspend its restart policy.

import * as z from 'zod';
import { ok } from '../../base/errors.ts';
import type { HostFaultType } from '../fault.ts';
import { targetProcessesOf } from '../scout/fault-targets.ts';
import { processOptions } from '../scout/process-options.ts';
import { faultRejection } from '../scout/process-selection.ts';
import { isShieldedFrom } from '../scout/processes.ts';

const options = processOptions({
  signal: z
    .enum(['KILL', 'TERM', 'INT', 'QUIT', 'ABRT', 'SEGV'])
    .default('KILL')
    .describe('The signal, which is sent once and never followed by SIGKILL.'),
});

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'kill',
  actor: 'scout',
  summary: 'kills a process or unit, and leaves recovery to its supervisor',
  details:
    'The scout does not restart the process, so without a supervisor it stays dead after the ' +
    'run. To have it started again, use `restart` with `signal: KILL`.',
  options,
  example: 'mixer',
  hitUnit: 'processes',
  describe: ({ process, signal }) => `${process} ${signal === 'KILL' ? 'is killed' : `gets SIG${signal}`}`,
  isInstantaneous: () => true,
  scope: ({ process }) => ({ processes: [process] }),
  async changes({ process, signal }, context) {
    const selected = targetProcessesOf(process, context);
    if (!selected.ok) return selected;
    const { what, target, all } = selected.value;
    if (context.workloads?.has(process) && all.every((each) => isShieldedFrom(`SIG${signal}`, each)))
      return faultRejection(
        `${what} would ignore SIG${signal}, because the main process of a container gets only the signals that it handles`,
        'use KILL, or run the container with --init',
      );
    return ok([
      {
        what,
        make: [{ signal: `SIG${signal}`, target }],
        kills: process,
        undo: [],
        isGone: null,
        hits: { processes: 'signaled' },
        holds: `the process ${process}`,
      },
    ]);
  },
};
