// Fault `memory-leak`: starts a process that allocates memory at a constant rate and keeps it, either from the host or
// within the limit of a service's cgroup. When memory runs out, the kernel's OOM killer picks this process first, which
// ends the fault.

import * as z from 'zod';
import { durationSchema, sizeSchema } from '../../plan/option-schemas.ts';
import { formatBytes } from '../../stats/units.ts';
import type { HostFaultType } from '../fault.ts';
import { hogChanges } from '../scout/cgroups.ts';
import { hogWithinSchema } from '../scout/process-options.ts';
import { withShortForm } from '../short-form.ts';

const options = withShortForm(
  'size',
  z.string(),
  z.strictObject({
    size: sizeSchema.refine((bytes) => bytes >= 1e6, 'at least 1MB').describe('Memory that the helper process grows to and then keeps.'),
    over: durationSchema.optional().describe('Duration of the growth. The default is half of `for`.'),
    within: hogWithinSchema,
  }),
);

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'memory-leak',
  actor: 'scout',
  exhausts: 'memory',
  summary: 'consumes a growing amount of memory, next to a service or within its cgroup',
  details:
    'When memory runs out, the kernel kills the helper process first, which ends the fault. By default, systemd and ' +
    'Kubernetes then stop the whole service. The fault is healed once it is back, and the scout starts it if no supervisor does.',
  options,
  example: { size: '50MB', within: 'mixer' },
  hitUnit: 'bytes',
  describe: ({ size, within }) => `a memory leak of ${formatBytes(size)}${within === undefined ? '' : ` within ${within}`}`,
  scope: ({ within }) => ({ processes: within === undefined ? [] : [within] }),
  changes: async ({ size, over, within }, context) => hogChanges({ bytes: size, overMs: over ?? context.forMs / 2 }, within, context),
};
