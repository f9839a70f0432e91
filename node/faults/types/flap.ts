// Fault `flap`: an intermittent partition that starts in the down state. The interface itself stays up, because taking
// it down would remove its routes and break the scout's connection to the swarm.

import * as z from 'zod';
import { formatDuration } from '../../base/duration.ts';
import { durationSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { dropOnPath, missingDropPrerequisite } from '../scout/network/drops.ts';
import { directionSchema, peersSchema, trafficFilterFields, trafficScopeOf, trafficText } from '../scout/network/options.ts';

/** Each phase writes to disk and starts programs, so shorter phases could not be timed accurately. */
const PHASE_MS_MIN = 500;
const phaseSchema = durationSchema.refine((ms) => ms >= PHASE_MS_MIN, `at least ${PHASE_MS_MIN}ms; use loss for shorter gaps`);

const options = z
  .strictObject({
    down: phaseSchema.describe('Duration of each partition.'),
    up: phaseSchema.describe('Time between two partitions.'),
    from: peersSchema.optional(),
    direction: directionSchema,
    ...trafficFilterFields,
  })
  .transform(({ from, ...rest }) => ({ peers: from, ...rest }));

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'flap',
  actor: 'scout',
  summary: 'an intermittent network partition',
  options,
  example: { down: '2s', up: '3s' },
  hitUnit: 'packets',
  describe: (flap) => `alternately ${formatDuration(flap.down)} down and ${formatDuration(flap.up)} up, ${trafficText(flap)}`,
  scope: trafficScopeOf,
  missingPrerequisite: (host) => missingDropPrerequisite(host),
  dutyCycle: ({ down, up }) => ({ onMs: down, offMs: up }),
  changes: dropOnPath,
};
