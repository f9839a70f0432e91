// Renders the default summary of a run. The tables come first and the verdict last, followed by the totals and the
// location of the report, so that these stay on the screen. Every list has a limit and counts what it leaves out, except
// for thresholds that are not met, reasons for the verdict, and faults that were not healed.

import { shellJoin } from '../../../base/shell-quote.ts';
import { isStreamDegraded, isStreamLost } from '../../judge/delivery.ts';
import { CONVERSATION_CATEGORY, qualityValues } from '../../measure/sections/quality-metrics.ts';
import type { Summary, VerdictReason } from '../../schemas/summary-types.ts';
import { backendTable, differingBackends } from '../view/backends.ts';
import { conversationTable, conversationVideoTable } from '../view/conversation.ts';
import { defaultThresholdTable } from '../view/default-thresholds.ts';
import { deliveryTable } from '../view/delivery.ts';
import { mainReasonOf } from '../view/main-reason.ts';
import { transportTable } from '../view/metrics.ts';
import { pictureTable } from '../view/pictures.ts';
import { distinctStages, stageTable } from '../view/stages.ts';
import type { TableSection } from '../view/table.ts';
import { tlsTable } from '../view/tls.ts';
import { createPage, heading, joinSections, omittedLines, type TerminalFormat, type TerminalPage } from './page.ts';
import { qualityLines } from './quality-lines.ts';
import { sectionLines } from './sections.ts';
import { compactImpactLines, unhealedFaultLines } from './summary-faults.ts';
import { findingLines } from './summary-findings.ts';
import { compactErrorLines } from './summary-health.ts';
import { categoryLines, thresholdLines } from './summary-metrics.ts';
import { compactRequestLines } from './summary-requests.ts';
import { labeled, totalLines } from './summary-totals.ts';
import { declarationLines, headline, mainReasonLines, reasonLines, reportPath } from './summary-verdict.ts';

const COLUMNS_MAX = 100;
/** Target height of the summary. The table of requests gets the lines that the other sections leave. */
const LINES_GOAL = 60;
const LINES_GOAL_ONE_GROUP = 30;
const THRESHOLDS_SHOWN = 10;
const STREAMS_SHOWN = 8;
const GROUPS_SHOWN = 8;
const STAGES_SHOWN = 10;
const PROGRAM_METRICS_SHOWN = 6;
/** Categories whose metrics the user's own program defines, and that no other section covers. */
const PROGRAM_CATEGORIES: readonly string[] = ['exec', 'other'];
/** Notes that follow from any loss of a node. After a planned loss, only the full summary has them. */
const LOSS_CONSEQUENCES: readonly string[] = ['restart-work', 'seconds-lost'];

export interface CompactFormat extends TerminalFormat {
  /** The caller writes the HTML report itself, so the summary does not print the command for it. */
  readonly writesHtml?: boolean;
}

function mediaLines({ categories }: Summary, page: TerminalPage): string[] {
  const quality = categories
    .filter(({ category }) => category !== CONVERSATION_CATEGORY)
    .map(({ category, metrics }) => ({
      type: category,
      values: qualityValues(metrics.filter(({ tags }) => Object.keys(tags).length === 0)),
    }))
    .filter(({ values }) => values.length > 0);
  if (quality.length === 0) return [];
  return [
    heading('QUALITY', '', page),
    ...qualityLines(quality, page.width - 6, page.style)
      .flat()
      .map((line) => `    ${line}`),
  ];
}

/** Draws a table with one row for each group or other `noun`, those with a bad value first. */
function groupLines(section: TableSection, page: TerminalPage, noun = 'group'): string[] {
  const { bad = [], other = [] } = Object.groupBy(section.rows, (row) => (row.some(({ tone }) => tone === 'bad') ? 'bad' : 'other'));
  const rows = [...bad, ...other].slice(0, GROUPS_SHOWN);
  return [...sectionLines({ ...section, rows }, page), ...omittedLines(section.rows.length - rows.length, noun, page)];
}

/** Leaves out the groups that saw only the generator's own gray image. */
const pictureLines = ({ pictures = [] }: Summary, page: TerminalPage): string[] =>
  groupLines(pictureTable(pictures.filter(({ excerpts, gray }) => excerpts === 0 || gray < excerpts)), page);

/** Lists only the streams that fell short, the lost ones first. */
function deliveryLines({ delivery = [] }: Summary, page: TerminalPage): string[] {
  const short = [...delivery.filter(isStreamLost), ...delivery.filter((row) => isStreamDegraded(row) && !isStreamLost(row))];
  const shown = short.slice(0, STREAMS_SHOWN);
  return [...sectionLines(deliveryTable(shown), page), ...omittedLines(short.length - shown.length, 'stream', page)];
}

/** Stages without requests have no figures besides their load. */
function stageLines(summary: Summary, page: TerminalPage): string[] {
  const stages = distinctStages(summary).filter(({ count }) => count > 0);
  const shown = stages.slice(0, STAGES_SHOWN);
  return [...sectionLines(stageTable(summary, shown), page), ...omittedLines(stages.length - shown.length, 'stage', page)];
}

function programMetricLines(summary: Summary, page: TerminalPage): string[] {
  const allMetrics = summary.categories.filter(({ category }) => PROGRAM_CATEGORIES.includes(category)).flatMap(({ metrics }) => metrics);
  if (allMetrics.length === 0) return [];
  const metrics = allMetrics.slice(0, PROGRAM_METRICS_SHOWN).map((metric) => ({ ...metric, groups: [] }));
  return [
    ...categoryLines({ categories: [{ category: 'metrics', metrics }] }, page).flat(),
    ...omittedLines(allMetrics.length - metrics.length, 'metric', page),
  ];
}

/** The reasons that the main reason does not already quote. */
function otherReasons(summary: Summary): VerdictReason[] {
  const { text } = mainReasonOf(summary);
  return summary.verdict.reasons.filter(({ message }) => !text.includes(message));
}

function hasOnlyPlannedLosses({ verdict, nodes }: Summary): boolean {
  const codes = new Set(verdict.reasons.map(({ code }) => code));
  const hasOtherLoss = codes.has('nodes-lost') || codes.has('node-trouble') || nodes.some(({ state }) => state === 'left');
  return codes.has('lost-on-purpose') && !hasOtherLoss;
}

/** Notes do not affect the verdict, so they are printed above it and cannot push it off the screen. */
function noteLines(summary: Summary, page: TerminalPage): string[] {
  const expectedCodes = hasOnlyPlannedLosses(summary) ? LOSS_CONSEQUENCES : [];
  const notes = otherReasons(summary).filter(({ level, code }) => level === 'note' && !expectedCodes.includes(code));
  return notes.length === 0 ? [] : [heading('NOTES', '', page), ...notes.flatMap((note) => reasonLines(note, page))];
}

function verdictLines(summary: Summary, page: TerminalPage): string[] {
  const reasons = otherReasons(summary).filter(({ level }) => level !== 'note');
  return [
    headline(summary, page),
    ...mainReasonLines(summary, page),
    ...reasons.flatMap((reason) => reasonLines(reason, page)),
    ...declarationLines(summary, page),
  ];
}

function reportLines(summary: Summary, { writesHtml = false }: CompactFormat, page: TerminalPage): string[] {
  const path = reportPath(summary);
  if (path === null) return [];
  return [
    ...labeled('folder', [path], page),
    ...(writesHtml ? [] : labeled('for HTML', [shellJoin('quilt-swarm', 'report', path)], page)),
    ...(summary.errors.causes.some(({ exampleId }) => exampleId)
      ? labeled('examples', [shellJoin('quilt-swarm', 'examples', path)], page)
      : []),
    ...labeled('details', ['see summary.txt, or use --summary-mode full'], page),
  ];
}

/** Returns the lines without line endings. */
export function renderCompactSummary(summary: Summary, format: CompactFormat): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const above = joinSections([unhealedFaultLines(summary, page)]);
  const below = joinSections([
    groupLines(backendTable(differingBackends(summary)), page, 'backend'),
    stageLines(summary, page),
    programMetricLines(summary, page),
    mediaLines(summary, page),
    groupLines(conversationTable(summary), page),
    groupLines(conversationVideoTable(summary), page),
    pictureLines(summary, page),
    sectionLines(transportTable(summary), page),
    groupLines(tlsTable(summary), page),
    deliveryLines(summary, page),
    compactImpactLines(summary, page),
    compactErrorLines(summary, page),
    noteLines(summary, page),
    thresholdLines(summary, page, THRESHOLDS_SHOWN),
    sectionLines(defaultThresholdTable(summary.defaultThresholds?.filter(({ state }) => state === 'fail')), page),
    findingLines(summary, page),
    verdictLines(summary, page),
    [...totalLines(summary, page), ...reportLines(summary, format, page)],
  ]);
  const linesGoal = summary.load.groups.length > 1 ? LINES_GOAL : LINES_GOAL_ONE_GROUP;
  const requests = joinSections([compactRequestLines(summary, page, linesGoal - above.length - below.length - 1)]);
  return [...above, ...requests, ...below].map((line) => line.trimEnd());
}
