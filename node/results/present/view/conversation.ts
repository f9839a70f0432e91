// The tables of verified meetings: what each group heard and saw, and who was missing, foreign or late.

import { MEETING_CAUSES, type MeetingCause } from '../../../stats/metrics/meeting-metrics.ts';
import { VIDEO_CAUSES, type VideoCause } from '../../../stats/metrics/meeting-video-metrics.ts';
import { formatCount, formatDecibels, formatMs, formatPercent } from '../../../stats/units.ts';
import { diagnoseError } from '../../explain/errors/diagnosis.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { buildTable, EMPTY_CELL, type TableCell, type TableSection } from './table.ts';

type Row<Field extends string> = { readonly group: string } & { readonly [Key in Field]?: number | null | undefined };

/** A value is marked only if its group reported one of the causes, because single marks can be missed or late. */
const measuredCells =
  (errors: Summary['errors']) =>
  <Field extends string>(field: Field, format: (value: number) => string, ...causes: (MeetingCause | VideoCause)[]) =>
  (row: Row<NoInfer<Field>>): TableCell => {
    const value = row[field];
    const cause = causes.find((each) => errors.causes.some((error) => error.cause === each && error.group === row.group));
    const text = typeof value === 'number' ? format(value) : EMPTY_CELL;
    return cause === undefined ? { text } : { text, tone: 'bad', examples: { kind: 'error', cause, group: row.group } };
  };

const verifiedCell = (verified: number, calls: number): TableCell => ({
  text: `${formatCount(verified)} of ${formatCount(calls)}`,
  tone: verified === 0 ? 'warn' : 'dim',
});

export function conversationTable({ conversation, errors }: Pick<Summary, 'conversation' | 'errors'>): TableSection {
  const measured = measuredCells(errors);
  const uncertaintyMs = conversation?.clockUncertaintyMs;
  return {
    title: 'Conversation',
    note: `by listener; delay is from mouth to ear${uncertaintyMs ? `, clock uncertainty ${formatMs(uncertaintyMs)}` : ''}`,
    ...buildTable(conversation?.groups ?? [], [
      { title: 'group', kind: 'text', isFlexible: true, tone: 'name', cell: ({ group }) => group },
      { title: 'verified calls', short: 'verified', cell: ({ verified, listeners }) => verifiedCell(verified, listeners) },
      {
        title: 'speakers heard',
        short: 'heard',
        isBold: true,
        cell: measured('heardRatio', formatPercent, 'audio-silent', 'meeting-unheard', 'speaker-missing', 'meeting-split'),
      },
      { title: 'crosstalk', cell: measured('crosstalk', formatCount, 'crosstalk') },
      { title: 'echo', optional: 1, cell: measured('echo', formatCount, 'own-echo') },
      { title: 'delay p50', optional: 4, cell: measured('delayMsP50', formatMs) },
      { title: 'delay p95', cell: measured('delayMsP95', formatMs, 'audio-late') },
      { title: 'dropouts', optional: 2, cell: measured('dropoutRatio', formatPercent, 'audio-choppy') },
      { title: 'level p5', optional: 5, cell: measured('levelP5', formatDecibels, 'audio-quiet', 'audio-clipped') },
      { title: 'noise p95', optional: 6, cell: measured('noiseP95', formatDecibels, 'audio-noisy') },
      { title: 'time to hear p95', short: 'to hear p95', optional: 3, cell: measured('timeToHearMsP95', formatMs) },
    ]),
  };
}

export function conversationVideoTable({ conversation, errors }: Pick<Summary, 'conversation' | 'errors'>): TableSection {
  const measured = measuredCells(errors);
  const rows = conversation?.video ?? [];
  const lacksView = rows.some(({ verified, seenRatio }) => verified > 0 && seenRatio === null);
  return {
    title: 'Conversation video',
    note: `by viewer${lacksView ? '; set meetings.verify.video to find missing members' : ''}`,
    ...buildTable(rows, [
      { title: 'group', kind: 'text', isFlexible: true, tone: 'name', cell: ({ group }) => group },
      { title: 'verified calls', short: 'verified', cell: ({ verified, viewers }) => verifiedCell(verified, viewers) },
      {
        title: 'members seen',
        short: 'seen',
        isBold: true,
        cell: measured('seenRatio', formatPercent, 'participant-missing', 'participant-frozen', 'speaker-unseen'),
      },
      { title: 'foreign', cell: measured('foreign', formatCount, 'video-foreign') },
      { title: 'delay p50', optional: 2, cell: measured('delayMsP50', formatMs) },
      { title: 'delay p95', cell: measured('delayMsP95', formatMs, 'video-late') },
      { title: 'lip sync p95', optional: 1, cell: measured('lipSyncMsP95', formatMs) },
    ]),
  };
}

export function conversationProblemTable({ errors }: Pick<Summary, 'errors'>): TableSection {
  const problems = errors.causes.filter((error) => [...MEETING_CAUSES, ...VIDEO_CAUSES].some((cause) => cause === error.cause));
  return {
    title: 'Conversation problems',
    ...buildTable(problems, [
      {
        title: 'problem',
        kind: 'text',
        tone: 'bad',
        cell: (error) => ({ text: diagnoseError(error).text, examples: { kind: 'error', cause: error.cause, group: error.group } }),
      },
      { title: 'listeners', kind: 'text', tone: 'name', cell: ({ group }) => group },
      { title: 'times', cell: ({ count }) => formatCount(count) },
      { title: 'example', kind: 'prose', cell: ({ example }) => example },
    ]),
  };
}
