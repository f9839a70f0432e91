// The tables of verified meetings: what each group heard, and who was missing, foreign or late.

import { MEETING_CAUSES, type MeetingCause } from '../../../stats/metrics/meeting-metrics.ts';
import { formatCount, formatMs, formatPercent } from '../../../stats/units.ts';
import type { ConversationSummary, Summary } from '../../schemas/summary-types.ts';
import { diagnoseError } from '../../summary/diagnosis.ts';
import { buildTable, EMPTY_CELL, type TableCell, type TableSection } from './table.ts';

type Row = ConversationSummary['groups'][number];

export function conversationTable({ conversation, errors }: Pick<Summary, 'conversation' | 'errors'>): TableSection {
  /** A value is marked only if listeners reported one of the causes, because single marks can be missed or late. */
  const measured =
    (field: Exclude<keyof Row, 'group'>, format: (value: number) => string, ...causes: MeetingCause[]) =>
    (row: Row): TableCell => {
      const value = row[field];
      const cause = causes.find((each) => errors.causes.some((error) => error.cause === each && error.group === row.group));
      const text = value === null ? EMPTY_CELL : format(value);
      return cause === undefined ? { text } : { text, tone: 'bad', examples: { kind: 'error', cause, group: row.group } };
    };
  const verifiedCell = ({ verified, listeners }: Row): TableCell => ({
    text: `${formatCount(verified)} of ${formatCount(listeners)}`,
    tone: verified === 0 ? 'warn' : 'dim',
  });
  const uncertaintyMs = conversation?.clockUncertaintyMs;
  return {
    title: 'Conversation',
    note: `by listener; delay is from mouth to ear${uncertaintyMs ? `, clock uncertainty ${formatMs(uncertaintyMs)}` : ''}`,
    ...buildTable(conversation?.groups ?? [], [
      { title: 'group', kind: 'text', isFlexible: true, tone: 'name', cell: ({ group }) => group },
      { title: 'verified calls', short: 'verified', cell: verifiedCell },
      {
        title: 'speakers heard',
        short: 'heard',
        isBold: true,
        cell: measured('heardRatio', formatPercent, 'audio-silent', 'meeting-unheard', 'speaker-missing'),
      },
      { title: 'crosstalk', cell: measured('crosstalk', formatCount, 'crosstalk') },
      { title: 'echo', optional: 1, cell: measured('echo', formatCount, 'own-echo') },
      { title: 'delay p50', optional: 4, cell: measured('delayMsP50', formatMs) },
      { title: 'delay p95', cell: measured('delayMsP95', formatMs, 'audio-late') },
      { title: 'dropouts', optional: 2, cell: measured('dropoutRatio', formatPercent, 'audio-choppy') },
      { title: 'time to hear p95', short: 'to hear p95', optional: 3, cell: measured('timeToHearMsP95', formatMs) },
    ]),
  };
}

export function conversationProblemTable({ errors }: Pick<Summary, 'errors'>): TableSection {
  const problems = errors.causes.filter((error) => MEETING_CAUSES.some((cause) => cause === error.cause));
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
