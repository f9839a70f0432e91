// The report sections on failures and meetings: errors by cause, endpoint type, region and node, and errors and poor
// media by meeting. Errors of the target and of the load generator are never added together.

import { POOR_SCORE_BELOW } from '../../../stats/session-rows.ts';
import { formatCount, formatElapsed, formatOffset, plural } from '../../../stats/units.ts';
import { formatNameList } from '../../measure/impact/fault-names.ts';
import type { FailureRow, MeetingRow, PoorMedia } from '../../schemas/analysis-types.ts';
import { type ExampleTopic, panelIdOf } from '../examples/topics.ts';
import { collapsible, exampleLink, grid, type LabeledValue, labeledValues, longTable, note, table, titled } from './components.ts';
import { type HtmlContent, html } from './html.ts';
import { formatPeriod, type ReportContext } from './report-context.ts';

function breakdown(dimension: string, failureRows: readonly FailureRow[], topics: readonly ExampleTopic[] = []): HtmlContent {
  const rows = failureRows.map(({ name, target, generator }) => [
    exampleLink(name, panelIdOf(topics, { kind: 'error', cause: name })),
    formatCount(target),
    formatCount(generator),
  ]);
  return (
    rows.length > 1 && html`<div>${titled(`By ${dimension}`, longTable([dimension, '>target errors', '>generator errors'], rows, 8))}</div>`
  );
}

/** A breakdown with one row would repeat the total. */
export function failureBreakdowns({ failures: { byCause, byType, byRegion, byNode }, summary, topics }: ReportContext): HtmlContent {
  const ofCauses = byCause.length < summary.errors.causes.length ? byCause : [];
  return grid([breakdown('cause', ofCauses, topics), breakdown('type', byType), breakdown('region', byRegion), breakdown('node', byNode)]);
}

const SCORE_LABELS = { audio: 'MOS', video: 'video score' } as const;

function errorsPart({ groups, nodes, troubles }: MeetingRow): HtmlContent {
  const rows = troubles.map(({ fromMs, toMs, causes }) => [formatPeriod(fromMs, toMs), causes.join(', ')]);
  return [
    labeledValues([
      ['Groups with errors', formatNameList(groups)],
      ['On nodes', formatNameList(nodes)],
    ]),
    table(['when', 'error causes in these groups at that time (all meetings)'], rows),
  ];
}

const mediaPart = ({ groups, nodes, lowest, spans }: PoorMedia): HtmlContent =>
  labeledValues([
    ['Poor media', spans.map(({ fromMs, toMs }) => formatPeriod(fromMs, toMs)).join(', ')],
    ...lowest.map(
      ({ media, score, atMs }): LabeledValue => [`Lowest ${SCORE_LABELS[media]}`, `${score.toFixed(2)} at ${formatOffset(atMs)}`],
    ),
    ['Received by', formatNameList(groups)],
    ['On nodes', formatNameList(nodes)],
  ]);

function meetingDetails(row: MeetingRow): HtmlContent {
  const { meeting, heldMs, troubledMs, media } = row;
  const times = [
    ...(troubledMs > 0 ? [`errors for ${formatElapsed(troubledMs)}`] : []),
    ...(media === undefined ? [] : [`poor media for ${formatElapsed(media.poorMs)}`]),
  ];
  const scores = (media?.lowest ?? []).map((lowest) => `, ${SCORE_LABELS[lowest.media]} down to ${lowest.score.toFixed(2)}`);
  return collapsible(`Meeting ${meeting}: ${times.join(' and ')} of ${formatElapsed(heldMs)}${scores.join('')}`, [
    media !== undefined && mediaPart(media),
    troubledMs > 0 && errorsPart(row),
  ]);
}

export function meetingsSection({ meetings: { held, troubled, poor = 0, worst } }: ReportContext): HtmlContent {
  if (held === 0) return null;
  const poorMediaText = poor > 0 && `, ${formatCount(poor)} with poor media`;
  return [
    html`<p>${plural(held, 'meeting')} held, ${troubled === 0 ? 'none' : formatCount(troubled)} with errors${poorMediaText}.</p>`,
    titled('Worst meetings', worst.map(meetingDetails)),
    poor > 0 &&
      note(
        `Media is poor if a participant received audio with a MOS below ${POOR_SCORE_BELOW.audio}, or video with a score below ${POOR_SCORE_BELOW.video}.`,
      ),
  ];
}
