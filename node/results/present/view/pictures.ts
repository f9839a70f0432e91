// The table of what the decoded sample of received video showed, and of what could not be checked.

import { PICTURE_CONTENTS, type PictureContent, type UncheckedReason } from '../../../stats/metrics/picture-metrics.ts';
import { formatCount, plural } from '../../../stats/units.ts';
import type { GroupPictures } from '../../schemas/summary-types.ts';
import { buildTable, type TableCell, type TableSection } from './table.ts';

const UNCHECKED_TEXTS: Readonly<Record<UncheckedReason, string>> = {
  'no-ffmpeg': 'the node has no ffmpeg',
  'no-decoder': 'ffmpeg cannot decode the codec',
  'no-excerpt': 'too short, too lossy, or no keyframe',
};

const labelOf = (content: PictureContent): string => (content === 'gray' ? 'synthetic gray' : content);

function findingsCell(row: GroupPictures): TableCell {
  const found = PICTURE_CONTENTS.filter((content) => row[content] > 0).map((content) => `${formatCount(row[content])} ${labelOf(content)}`);
  const unchecked = row.unchecked.map(({ reason, streams }) => {
    const subject = row.excerpts === 0 ? '' : `${plural(streams, 'stream')} `;
    return `${subject}not checked (${UNCHECKED_TEXTS[reason]})`;
  });
  const isFaulty = row.black + row.undecodable > 0;
  const isDoubtful = row.moving + row.gray === 0;
  return {
    text: [...found, ...unchecked].join(', '),
    tone: isFaulty ? 'bad' : isDoubtful ? 'warn' : undefined,
    examples: isFaulty ? { kind: 'quality', group: row.group, media: 'video' } : undefined,
  };
}

export const pictureTable = (rows: readonly GroupPictures[] = []): TableSection => ({
  title: 'Pictures',
  note: 'in a sample of the received video',
  ...buildTable(rows, [
    { title: 'group', kind: 'text', tone: 'name', widthMax: 24, cell: ({ group }) => group },
    { title: 'two-second excerpts', kind: 'prose', isFlexible: true, cell: findingsCell },
  ]),
});
