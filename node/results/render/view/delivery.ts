// The table of the delivery account: for each group and stream, how much of what the endpoints expected was delivered.

import { formatCount, formatPercent } from '../../../stats/units.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import { deliveredRatio, isStreamDegraded, isStreamLost, streamCount } from '../../verdict/delivery.ts';
import { buildTable, EMPTY_CELL, type TableCell, type TableSection } from './table.ts';

function deliveredCell(row: StreamDelivery): TableCell {
  const ratio = deliveredRatio(row);
  return {
    text: ratio === null ? EMPTY_CELL : formatPercent(ratio),
    tone: isStreamLost(row) ? 'bad' : isStreamDegraded(row) ? 'warn' : undefined,
    examples: { kind: 'quality', group: row.group, media: row.stream },
  };
}

const lossCell = (count: number): TableCell => ({ text: formatCount(count), tone: count > 0 ? 'bad' : 'dim' });

export const deliveryTable = (rows: readonly StreamDelivery[] = []): TableSection => ({
  title: 'Delivery',
  note: 'of the time in which each stream was expected',
  ...buildTable(rows, [
    { title: 'group', kind: 'text', isFlexible: true, tone: 'name', cell: ({ group }) => group },
    { title: 'stream', kind: 'text', cell: ({ stream }) => stream },
    { title: 'delivered', isBold: true, cell: deliveredCell },
    { title: 'streams', optional: 1, tone: 'dim', cell: (row) => formatCount(streamCount(row)) },
    { title: 'never usable', cell: ({ never }) => lossCell(never) },
    { title: 'stopped', cell: ({ stopped }) => lossCell(stopped) },
  ]),
});
