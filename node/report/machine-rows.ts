// What a load node tells of its whole machine, other programs included. These rows travel among a window's series and
// are no metrics: the aggregate and outputs pass them over, and only metrics/nodes.ts reads them. They have no tags and
// only whole numbers, since every window of every node carries them.

import type { Series } from './stats-types.ts';

const PREFIX = 'machine:';

export const MACHINE_ROW = {
  /** Rates: of the ticks of all cores, and of the MiB installed. */
  busy: `${PREFIX}busy`,
  steal: `${PREFIX}steal`,
  memory: `${PREFIX}memory`,
  /** Counters: bytes, and packets. */
  in: `${PREFIX}in`,
  out: `${PREFIX}out`,
  drops: `${PREFIX}drops`,
} as const;

export const isMachineRow = ({ metric }: Series): boolean => metric.startsWith(PREFIX);
