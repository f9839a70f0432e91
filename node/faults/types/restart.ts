// Fault `restart`: stops a service for the duration of the fault and then starts it again, with its command from
// `scout.yaml` or through systemd. If a supervisor restarts it earlier, the fault is shorter and the service is not
// started twice. A shutdown is never cut short because the fault ends early.

import * as z from 'zod';
import type { HostFaultType } from '../fault.ts';
import { restartChanges } from '../scout/fault-targets.ts';
import { processOptions } from '../scout/process-options.ts';

const options = processOptions({
  signal: z
    .enum(['TERM', 'INT', 'KILL'])
    .default('TERM')
    .describe('The signal that stops the process. A systemd unit is stopped with its own `KillSignal`, so INT is refused for it.'),
});

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'restart',
  actor: 'scout',
  summary: 'stops a process or unit, and starts it again afterwards',
  details:
    'A process that is not a unit or container needs `start` in scout.yaml. A shutdown is never cut short, so the fault ' +
    'can last longer than `for`. The service must then stay up for 3 s, and the fault is stuck if it exits twice. A unit ' +
    'is refused if systemd would stop another with it, or could not start it again.',
  options,
  example: 'mixer',
  hitUnit: 'processes',
  describe: ({ process, signal }) => `${process} is ${signal === 'KILL' ? 'killed' : 'shut down'} and restarted`,
  scope: ({ process }) => ({ processes: [process] }),
  startsProcesses: true,
  changes: ({ process, signal }, context) => restartChanges(process, `SIG${signal}`, context),
};
