// Fault `blip`: partitions two zones or regions from each other. At the same swarm time, every scout on either side
// blocks traffic to the nodes of the other side. If both sides are the same, the hosts within that zone are partitioned
// from each other.

import * as z from 'zod';
import { hasLabels, type Labels } from '../../plan/fault-types.ts';
import type { HostFaultType } from '../fault.ts';
import { dropOnPath, missingDropPrerequisite } from '../scout/network/drops.ts';
import { labelsSchema, peerLabelsText, serviceText, trafficFilterFields, trafficScopeOf, withinText } from '../scout/network/options.ts';

const sideSchema = z
  .union([z.union([z.string().min(1), z.number()]).transform((zone): Labels => ({ zone: String(zone) })), labelsSchema])
  .meta({ description: 'A value of the zone label, or labels such as { region: eu }.' });

const options = z.strictObject({
  between: z
    .tuple([sideSchema, sideSchema])
    .describe(
      'The two sides, each a value of the label `zone` or labels such as `{ region: eu }`. ' +
        'With `[a, a]`, the hosts of one zone are isolated from each other.',
    ),
  ...trafficFilterFields,
});

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'blip',
  actor: 'scout',
  summary: 'partitions two zones or regions from each other',
  details: 'Every scout in either zone simultaneously blocks the nodes of the other zone.',
  options,
  example: { between: ['a', 'b'] },
  hitUnit: 'packets',
  describe(blip) {
    const [one, other] = blip.between.map(peerLabelsText);
    const service = serviceText(blip);
    return `all traffic is dropped ${one === other ? `within ${one}` : `between ${one} and ${other}`}${service && ` (${service})`}${withinText(blip)}`;
  },
  scope: (blip) => trafficScopeOf({ ...blip, peers: blip.between }),
  where: ({ between }) => between,
  missingPrerequisite: (host) => missingDropPrerequisite(host),
  changes({ between: [one, other], ...traffic }, context) {
    if (!hasLabels(context.labels, one)) return dropOnPath({ ...traffic, peers: [one] }, context);
    return dropOnPath({ ...traffic, peers: hasLabels(context.labels, other) ? [one, other] : [other] }, context);
  },
};
