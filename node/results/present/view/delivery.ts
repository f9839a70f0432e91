// The table of the delivery account: for each group and stream, how much of what the endpoints expected was delivered.

import { formatCount, formatPercent } from '../../../stats/units.ts';
import { deliveredRatio, isStreamDegraded, isStreamLost, streamCount } from '../../judge/delivery.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import { buildTable, EMPTY_CELL, failureCountCell, type TableCell, type TableSection } from './table.ts';

/** The streams whose loss lowers a score. */
const SCORED_MEDIA = new Map(Object.entries({ 'audio-in': 'audio', 'video-in': 'video', pictures: 'video' }));

function deliveredCell(row: StreamDelivery): TableCell {
  const ratio = deliveredRatio(row);
  // A stream that never began may have no score.
  const media = ratio === 0 ? undefined : SCORED_MEDIA.get(row.stream);
  return {
    text: ratio === null ? EMPTY_CELL : formatPercent(ratio),
    tone: isStreamLost(row) ? 'bad' : isStreamDegraded(row) ? 'warn' : undefined,
    examples: ratio === 1 && !isStreamLost(row) ? undefined : { kind: media === undefined ? 'error' : 'quality', group: row.group, media },
  };
}

export const deliveryTable = (rows: readonly StreamDelivery[] = []): TableSection => ({
  title: 'Delivery',
  note: 'of the time in which each stream was expected',
  ...buildTable(rows, [
    { title: 'group', kind: 'text', isFlexible: true, tone: 'name', cell: ({ group }) => group },
    { title: 'stream', kind: 'text', cell: ({ stream }) => stream },
    { title: 'delivered', isBold: true, cell: deliveredCell },
    { title: 'streams', optional: 1, tone: 'dim', cell: (row) => formatCount(streamCount(row)) },
    { title: 'never usable', cell: ({ never, group }) => failureCountCell(never, { group }) },
    { title: 'stopped', cell: ({ stopped, group }) => failureCountCell(stopped, { group }) },
  ]),
});
