// Fault `cpu-hog`: starts a process that keeps cores busy, either as a noisy neighbor or within the quota of a
// service's cgroup. It runs at normal priority, so the scheduler divides the cores between it and the service.

import { availableParallelism } from 'node:os';
import { z } from 'zod';
import { nameShape, shareShape } from '../plan/option-shapes.ts';
import { plural } from '../report/units.ts';
import { hogChanges } from '../scout/cgroups.ts';
import { withShortForm } from '../scout/network/options.ts';
import { lacksNothing } from '../scout/victims.ts';
import type { HostFault } from './fault.ts';

/** Size limit of Node's thread pool. */
const CORES_MAX = 1024;
const coresShape = z.union([z.int().min(1).max(CORES_MAX), z.literal('all')]);

const options = withShortForm(
  'cores',
  coresShape,
  z.strictObject({
    cores: coresShape.default('all'),
    load: shareShape.refine((share) => share >= 0.01, 'at least 1%').prefault('100%'),
    within: nameShape.optional(),
  }),
);

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'cpu-hog',
  actor: 'scout',
  summary: 'keeps cores busy, next to a service or within its cgroup',
  options,
  example: { cores: 1, load: '50%', within: 'mixer' },
  describe: ({ cores, load, within }) =>
    `${cores === 'all' ? 'all cores' : plural(cores, 'core')} ${Math.round(load * 100)}% busy${within === undefined ? '' : ` within ${within}`}`,
  reach: ({ within }) => ({ processes: within === undefined ? [] : [within] }),
  lacks: lacksNothing,
  changes: async ({ cores, load, within }, context) =>
    hogChanges({ cores: cores === 'all' ? availableParallelism() : cores, load }, within, context),
};
