// Fault `lose-coordinator`: the coordinator stops sending and receiving for a while, and then resumes like a machine
// that was suspended. The other voters elect a successor within a few seconds. The node applies this fault to itself.

import * as z from 'zod';
import type { SwarmFaultType } from '../fault.ts';

export const faultType: SwarmFaultType<true> = {
  type: 'lose-coordinator',
  actor: 'coordinator',
  summary: 'pauses the coordinator, so that the other nodes elect a successor',
  details: 'The election takes about 3 s. The fault requires two other voters and `onCoordinatorLoss: reelect`.',
  options: z.literal(true),
  example: true,
  hitUnit: 'nodes',
  describe: () => 'the coordinator is lost',
};
