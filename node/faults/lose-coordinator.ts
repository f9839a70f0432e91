// The coordinator neither hears nor says anything for a while, and comes back as a machine that slept. The others elect a
// successor after a few seconds. The node does it itself: node/runtime/swarm-hands.ts.

import { z } from 'zod';
import type { SwarmFault } from './fault.ts';

export const faultType: SwarmFault<true> = {
  type: 'lose-coordinator',
  actor: 'coordinator',
  summary: 'the coordinator stands still, and the others elect a successor',
  options: z.literal(true),
  example: true,
  describe: () => 'the coordinator is lost',
};
