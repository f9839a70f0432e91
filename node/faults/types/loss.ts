// Fault `loss`: drops a fraction of a host's packets in the selected directions. The kernel picks the packets at
// random, so the run's seed does not reproduce the selection.

import * as z from 'zod';
import { percentageSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { dropOnPath, missingDropPrerequisite } from '../scout/network/drops.ts';
import { directionSchema, peersSchema, trafficFilterFields, trafficScopeOf, trafficText } from '../scout/network/options.ts';
import { amountSchema, withShortForm } from '../short-form.ts';

const options = withShortForm(
  'percentage',
  amountSchema,
  z.strictObject({
    percentage: percentageSchema
      .refine((percentage) => percentage >= 1e-5, 'at least 0.001%')
      .describe('Percentage of the packets to drop in each direction.'),
    peers: peersSchema.optional(),
    direction: directionSchema,
    ...trafficFilterFields,
  }),
);

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'loss',
  actor: 'scout',
  summary: "drops a fraction of a host's packets",
  details: 'TCP is notified at once of a local outgoing drop. To test how it handles real loss, use `direction: in` on the receiving host.',
  options,
  example: '10%',
  hitUnit: 'packets',
  describe: (loss) => `${Number((loss.percentage * 100).toFixed(4))}% loss ${trafficText(loss)}`,
  scope: trafficScopeOf,
  missingPrerequisite: (host, { percentage }) => missingDropPrerequisite(host, percentage),
  changes: (loss, context) => dropOnPath(loss, context, loss.percentage),
};
