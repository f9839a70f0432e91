// partition: nothing passes between this host and some peers, or nothing in one direction. From all, it is a host or its
// switch gone, as the others see it. Connections are not reset: each side finds out by its own time-outs.

import { z } from 'zod';
import { dropOnPath, lacksForDrops } from '../scout/network/drops.ts';
import { directionShape, narrowingKeys, peersShape, reachOf, trafficText, withShortForm } from '../scout/network/options.ts';
import type { HostFault } from './fault.ts';

const options = withShortForm(
  'from',
  z.union([z.string(), z.array(z.unknown())]),
  z.strictObject({ from: peersShape, direction: directionShape, ...narrowingKeys }),
).transform(({ from, ...rest }) => ({ peers: from, ...rest }));

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'partition',
  actor: 'scout',
  summary: 'cuts a host off from addresses, names or labels, also one way',
  options,
  example: { from: '192.0.2.0/24' },
  describe: (traffic) => `nothing passes ${trafficText(traffic)}`,
  reach: reachOf,
  lacks: (host) => lacksForDrops(host),
  changes: dropOnPath,
};
