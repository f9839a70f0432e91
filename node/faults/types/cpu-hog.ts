// Fault `cpu-hog`: starts a process that keeps cores busy, either as a noisy neighbor or within the quota of a
// service's cgroup. It runs at normal priority, so the scheduler divides the cores between it and the service.

import { availableParallelism } from 'node:os';
import * as z from 'zod';
import { percentageSchema } from '../../plan/option-schemas.ts';
import { plural } from '../../stats/units.ts';
import type { HostFaultType } from '../fault.ts';
import { hogChanges } from '../scout/cgroups.ts';
import { hogWithinSchema } from '../scout/process-options.ts';
import { withShortForm } from '../short-form.ts';

/** Size limit of Node's thread pool. */
const CORES_MAX = 1024;
const coresSchema = z.union([z.int().min(1).max(CORES_MAX), z.literal('all')]);

const options = withShortForm(
  'cores',
  coresSchema,
  z.strictObject({
    cores: coresSchema.default('all').describe('Number of cores to keep busy.'),
    load: percentageSchema
      .refine((ratio) => ratio >= 0.01, 'at least 1%')
      .prefault('100%')
      .describe('Utilization of each of these cores.'),
    within: hogWithinSchema,
  }),
);

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'cpu-hog',
  actor: 'scout',
  summary: 'keeps cores busy, next to a service or within its cgroup',
  options,
  example: { cores: 1, load: '50%', within: 'mixer' },
  hitUnit: 'cpu-ms',
  describe: ({ cores, load, within }) =>
    `${cores === 'all' ? 'all cores' : plural(cores, 'core')} ${Math.round(load * 100)}% busy${within === undefined ? '' : ` within ${within}`}`,
  scope: ({ within }) => ({ processes: within === undefined ? [] : [within] }),
  changes: async ({ cores, load, within }, context) =>
    hogChanges({ cores: cores === 'all' ? availableParallelism() : cores, load }, within, context),
};
