// A load node ends without a word, with its workers and their endpoints, as when its machine dies. What follows is the
// scenario's `onNodeLoss`. The node does it itself: node/runtime/swarm-hands.ts.

import { z } from 'zod';
import type { SwarmFault } from './fault.ts';

export const faultType: SwarmFault<true> = {
  type: 'lose-node',
  actor: 'node',
  summary: 'a load node ends without a word, and its callers with it',
  options: z.literal(true),
  example: true,
  describe: () => 'a load node is lost',
  isMoment: () => true,
};
