// The rows in which a load node reports the usage of its whole machine, including other programs. They are sent among a
// window's series but are not metrics: the aggregate and the outputs skip them, and only results/measure/sources/nodes.ts reads them.
// They have no tags and only integer values, because every window of every node carries them.

import type { Series } from './stats-types.ts';

const PREFIX = 'machine:';

export const MACHINE_ROW = {
  /** Rates, relative to the ticks of all cores or to the installed MiB. */
  busy: `${PREFIX}busy`,
  steal: `${PREFIX}steal`,
  memory: `${PREFIX}memory`,
  /** Counters of bytes and of packets. */
  in: `${PREFIX}in`,
  out: `${PREFIX}out`,
  drops: `${PREFIX}drops`,
} as const;

export const isMachineRow = ({ metric }: Series): boolean => metric.startsWith(PREFIX);
