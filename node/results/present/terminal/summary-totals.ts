// The totals below the verdict of a compact summary: requests, checks, load, cost and artifacts, one labeled line each.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatCount, formatMs, formatPercent, formatRate, plural, truncatedList } from '../../../stats/units.ts';
import { sentPartOf } from '../../measure/request-tally.ts';
import { messageRow } from '../../measure/sections/key-metrics.ts';
import type { RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { failureRate } from '../view/requests.ts';
import { artifactStateText, costText, hasFinishedEarly } from '../view/run.ts';
import { serverLogsText } from '../view/server-logs.ts';
import type { TerminalPage } from './page.ts';
import { artifactWarnings } from './summary-artifacts.ts';
import { padRight, wrap, wrapItems } from './text.ts';

const LABEL_WIDTH = 11;
const FAILED_CHECKS_SHOWN = 3;
const ARTIFACT_GAPS_SHOWN = 2;

export const labeled = (label: string, lines: readonly string[], { style }: TerminalPage): string[] =>
  lines.map((line, index) => `    ${padRight(style.dim(index === 0 ? label : ''), LABEL_WIDTH)}${line}`);

function requestItems(summary: Summary): string[] {
  const sent = summary.requests && sentPartOf(summary.requests);
  if (sent === undefined) return [];
  const { count, ratePerS, failed, p95 } = sent;
  const leadingRow = messageRow(summary);
  const hasOwnLine = leadingRow?.name === 'delivery' && summary.requests?.received !== undefined;
  const messages = hasOwnLine ? null : leadingRow;
  const latency = messages === null ? p95 !== null && `p95 ${formatMs(p95)}` : `${messages.name} p95 ${formatMs(messages.p95)}`;
  const failedRate = failureRate(sent);
  return [
    formatCount(count),
    `${formatRate(ratePerS)}/s`,
    ...(failedRate === null ? [] : [`${formatPercent(failedRate)} failed${failed === 0 ? '' : ` (${formatCount(failed)})`}`]),
    ...(latency === false ? [] : [latency]),
  ];
}

function receivedItems(received: RequestSummary | undefined): string[] {
  if (received === undefined) return [];
  const { count, ratePerS, failed, p95 } = received;
  return [
    plural(count - failed, 'message'),
    `${formatRate(ratePerS * (1 - failed / count))}/s`,
    ...(failed === 0 ? [] : [`${formatCount(failed)} missing`]),
    ...(p95 === null ? [] : [`delivery p95 ${formatMs(p95)}`]),
  ];
}

function checkText({ categories }: Summary): string | null {
  const checks = (categories.find(({ category }) => category === 'checks')?.metrics ?? []).flatMap(({ tags, values }) =>
    values.kind === 'rate' ? [{ name: tags.check, failed: values.total - values.pass, total: values.total }] : [],
  );
  const overall = checks.find(({ name }) => name === undefined);
  if (overall === undefined) return null;
  const passed = `${formatPercent((overall.total - overall.failed) / overall.total)} of ${formatCount(overall.total)} passed`;
  const failing = checks
    .filter(({ name, failed }) => name !== undefined && failed > 0)
    .sort((left, right) => right.failed - left.failed)
    .map(({ name, failed }) => `"${sanitizeLine(name!)}" (${formatCount(failed)})`);
  return failing.length === 0 ? passed : `${passed}; failed: ${truncatedList(failing, FAILED_CHECKS_SHOWN)}`;
}

function loadItems({ run, load: { total }, nodes }: Summary): string[] {
  if (run.startedWallMs === null) return [];
  const loadNodes = nodes.filter(({ role }) => role === 'load');
  const lost = loadNodes.filter(({ state }) => state === 'lost').length;
  const isBelowPlan = total.activePeak < total.activePeakPlanned && !hasFinishedEarly(total);
  return [
    `${formatCount(total.started)} started`,
    ...(total.failed === 0 ? [] : [`${formatCount(total.failed)} failed`]),
    `peak ${formatCount(total.activePeak)}${isBelowPlan ? ` of ${formatCount(total.activePeakPlanned)} planned` : ''}`,
    ...(loadNodes.length === 0 ? [] : [`on ${plural(loadNodes.length, 'node')}${lost === 0 ? '' : ` (${formatCount(lost)} lost)`}`]),
  ];
}

export function totalLines(summary: Summary, page: TerminalPage): string[] {
  const room = page.truncateAt - LABEL_WIDTH - 6;
  const wrapSentence = (text: string | null): string[] => (text === null ? [] : wrap(text, room));
  const { artifacts } = summary;
  return [
    ...labeled('requests', wrapItems(requestItems(summary), room).map(page.style.bold), page),
    ...labeled('received', wrapItems(receivedItems(summary.requests?.received), room).map(page.style.bold), page),
    ...labeled('checks', wrapSentence(checkText(summary)), page),
    ...labeled('users', wrapItems(loadItems(summary), room), page),
    ...labeled('cost', wrapSentence(costText(summary)), page),
    ...labeled('logs', wrapSentence(serverLogsText(summary)), page),
    ...(artifacts === undefined
      ? []
      : [
          ...labeled('artifacts', [sanitizeLine(artifacts.store), artifactStateText(artifacts)], page),
          ...artifactWarnings(artifacts, ARTIFACT_GAPS_SHOWN, page),
        ]),
  ];
}
