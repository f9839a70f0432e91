// Fault `crash-loop`: kills a service repeatedly. Each crash is a separate journal entry that finds the processes at
// that moment, and ends with the service running again.

import * as z from 'zod';
import { formatDuration } from '../../base/duration.ts';
import { durationSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { restartChanges } from '../scout/fault-targets.ts';
import { processNameSchema } from '../scout/process-options.ts';
import { withShortForm } from '../short-form.ts';

/** Time needed to start the service, verify that it runs, and journal the next crash. */
const UP_MS_MIN = 1000;

const options = withShortForm(
  'process',
  z.string(),
  z
    .strictObject({
      process: processNameSchema,
      every: durationSchema.prefault('10s').describe('Interval between two kills.'),
      down: durationSchema.prefault('1s').describe('Time from each kill to the next start.'),
    })
    .refine(({ every, down }) => every >= down + UP_MS_MIN, { path: ['every'], error: 'must be at least 1s longer than down' }),
);

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'crash-loop',
  actor: 'scout',
  summary: 'repeatedly kills and restarts a process or unit',
  details: 'The process is started as for `restart`, and is running when the fault ends.',
  options,
  example: { process: 'mixer', every: '2s' },
  hitUnit: 'processes',
  describe: ({ process, every }) => `${process} crashes every ${formatDuration(every)}`,
  scope: ({ process }) => ({ processes: [process] }),
  dutyCycle: ({ every, down }) => ({ onMs: down, offMs: every - down }),
  startsProcesses: true,
  changes: ({ process }, context) => restartChanges(process, 'SIGKILL', context),
};
