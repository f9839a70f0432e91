// Fault `lose-node`: a load node exits without notice, with its workers and their endpoints, as if its machine had
// died. The scenario's `onNodeLoss` determines what happens next. The node applies this fault to itself.

import * as z from 'zod';
import type { SwarmFaultType } from '../fault.ts';

export const faultType: SwarmFaultType<true> = {
  type: 'lose-node',
  actor: 'node',
  summary: 'terminates a load node and its endpoints without notice',
  details:
    '`where` and `pick` select the node, and voters are chosen last. `onNodeLoss` determines what ' +
    'happens next. A node refuses the fault if the voters would lose their majority.',
  options: z.literal(true),
  example: true,
  hitUnit: 'nodes',
  describe: () => 'a load node is lost',
  isInstantaneous: () => true,
};
