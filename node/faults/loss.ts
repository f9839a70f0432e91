// Fault `loss`: drops a fraction of a host's packets in the selected directions. The kernel picks the packets at
// random, so the run's seed does not reproduce the selection.

import { z } from 'zod';
import { shareShape } from '../plan/option-shapes.ts';
import { dropOnPath, lacksForDrops } from '../scout/network/drops.ts';
import { amountShape, directionShape, narrowingKeys, peersShape, reachOf, trafficText, withShortForm } from '../scout/network/options.ts';
import type { HostFault } from './fault.ts';

const options = withShortForm(
  'share',
  amountShape,
  z.strictObject({
    share: shareShape.refine((share) => share >= 1e-5, 'at least 0.001%'),
    peers: peersShape.optional(),
    direction: directionShape,
    ...narrowingKeys,
  }),
);

export const faultType: HostFault<z.output<typeof options>> = {
  type: 'loss',
  actor: 'scout',
  summary: "drops a fraction of a host's packets",
  options,
  example: '10%',
  describe: (loss) => `${Number((loss.share * 100).toFixed(4))}% loss ${trafficText(loss)}`,
  reach: reachOf,
  lacks: (host, { share }) => lacksForDrops(host, share),
  changes: (loss, context) => dropOnPath(loss, context, loss.share),
};
