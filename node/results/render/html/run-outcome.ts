// The first sections of the report: verdict, missing data, planned and delivered load, thresholds, the biggest changes
// and the impact of faults. The verdict and its reasons are taken unchanged from the summary.

import { formatCount, formatOffset, formatValue } from '../../../stats/units.ts';
import { injectionDetails, injectionName, injectionText, searchFindingText, unhealedFaults } from '../../impact/format.ts';
import type { LevelShift, MissingData } from '../../schemas/analysis-types.ts';
import { type KeyMetric, keyMetrics } from '../../summary/key-metrics.ts';
import { impactTable, RECOVERY_NOTE } from '../view/faults.ts';
import { runDurationText } from '../view/outcome.ts';
import { isMet, loadTable, secondaryMetrics, thresholdTable } from '../view/run.ts';
import type { ChartLine } from './chart.ts';
import { badge, banner, collapsible, grid, type LabeledValue, labeledValues, list, modelTable, note, tiles, titled } from './components.ts';
import { type HtmlContent, html } from './html.ts';
import { formatPeriod, gallery, isExternalSource, type ReportContext, sumColumns, timeChart } from './report-context.ts';
import { mainLatencies } from './run-latency.ts';

const VERDICT_BANNERS = {
  pass: { tone: 'good', word: 'Passed' },
  fail: { tone: 'bad', word: 'Failed' },
  tainted: { tone: 'warn', word: 'Tainted: not a measurement of the target' },
  partial: { tone: 'warn', word: 'Partial: not the verdict of the run' },
} as const;
const MISSING_EXPANDED_MAX = 5;
/** Metrics that are recorded throughout a session. Join metrics are excluded because they end with the ramp-up. */
const RESPONSE_METRICS = /^([a-z0-9]+_(req(uest)?_duration|call_setup)|ws_rtt|ws_step_duration)$/;

export function missingList(missing: readonly MissingData[]): HtmlContent {
  const items = missing.map(({ text, fromMs, toMs }) => [
    text,
    fromMs !== null && html` <small>(${toMs === null ? `from ${formatOffset(fromMs)}` : formatPeriod(fromMs, toMs)})</small>`,
  ]);
  return [
    list(items.slice(0, MISSING_EXPANDED_MAX)),
    collapsible(`${formatCount(items.length - MISSING_EXPANDED_MAX)} more`, list(items.slice(MISSING_EXPANDED_MAX))),
  ];
}

const keyTile = ({ label, value, detail, isBad }: KeyMetric): LabeledValue => [
  label,
  html`<span${isBad === true && html` class="bad"`}>${value}</span> <small>${detail}</small>`,
];

export function verdictSection({ summary, missing, sources }: ReportContext): HtmlContent {
  const { verdict, run } = summary;
  const { tone, word } = VERDICT_BANNERS[verdict.isPartial === true ? 'partial' : verdict.verdict];
  const reasons = verdict.reasons.map(({ level, message }) => (level === 'note' ? message : html`<b>${message}</b>`));
  const declarations = (verdict.declarations ?? []).map(
    ({ under, line }) => html`If the failure is intended, set under ${under}: <code>${line}</code>`,
  );
  const missingFromSources = sources
    .filter(isExternalSource)
    .flatMap((sourceData) => sourceData.missing.map((entry) => ({ ...entry, text: `${sourceData.source}: ${entry.text}` })));
  return [
    banner(tone, word, [
      list([...reasons, ...declarations]),
      note(`Exit code ${verdict.exitCode}. End of the run: ${run.endMessage || run.end}`),
    ]),
    unhealedFaults(summary).map(({ text, commands }) => banner('bad', 'Still broken', html`${text}<pre>${commands.join('\n')}</pre>`)),
    tiles(keyMetrics(summary).map(keyTile), 'key'),
    run.startedWallMs !== null && tiles([['Duration', runDurationText(run)], ...secondaryMetrics(summary).map(keyTile)]),
    titled('Missing data', missingList([...missing, ...missingFromSources])),
  ];
}

function loadLines(view: ReportContext, groups: ReportContext['timeline']['groups']): ChartLine[] {
  const isPlanKnown = groups.every(({ planned }) => planned !== undefined);
  const planned = view.line(
    isPlanKnown ? 'planned' : 'assigned to nodes',
    sumColumns(groups.map(({ planned, owned }) => planned ?? owned)),
    'level',
  );
  // The line ends with the load. Joining it to the zero after the end would draw a ramp-down that was never planned.
  const y = planned.y.map((value, index) => ((planned.x[index] ?? 0) < view.summary.run.durationMs ? value : null));
  return [view.line('active', sumColumns(groups.map(({ active }) => active)), 'level'), { ...planned, y, style: 'dashed', color: 5 }];
}

export function loadSection(view: ReportContext): HtmlContent {
  const section = loadTable(view.summary);
  const responses = view.metrics.filter(({ metric }) => RESPONSE_METRICS.test(metric));
  const rates = (responses.length > 0 ? responses : mainLatencies(view)).map(({ metric }) =>
    view.line(metric, sumColumns(view.timeline.metrics.filter((column) => column.metric === metric).map(({ perS }) => perS))),
  );
  const byGroup = view.summary.load.groups.length > 1 ? view.timeline.groups : [];
  const groupCharts = gallery(byGroup, (entry) => timeChart(view, entry.group, 'count', loadLines(view, [entry])), byGroup.length);
  return [
    grid([
      timeChart(view, 'Virtual users', 'count', loadLines(view, view.timeline.groups)),
      timeChart(view, 'Responses per second', 'count', rates),
    ]),
    modelTable(section),
    section.note !== '' && note(section.note),
    collapsible('Virtual users by group', groupCharts),
  ];
}

export function thresholdsSection({ summary: { thresholds } }: ReportContext): HtmlContent {
  return modelTable(thresholdTable(thresholds.toSorted((left, right) => Number(isMet(left)) - Number(isMet(right)))));
}

function changeCard({ atMs, untilMs, aspect, what, unit, before, after, isWorse, nearest }: LevelShift): HtmlContent {
  // Throughput follows the load, so a change is neither good nor bad in itself.
  const rating = badge(isWorse ? 'bad' : 'good', `${aspect} ${isWorse ? 'worse' : 'better'}`);
  const changeBadge = aspect === 'throughput' ? badge('calm', `throughput ${after > before ? 'up' : 'down'}`) : rating;
  return html`<div>${changeBadge} <small>at ${formatOffset(atMs)}${untilMs !== undefined && `, back at ${formatOffset(untilMs)}`}</small><p>${what}</p>
<strong>${formatValue(before, unit)} → ${formatValue(after, unit)}</strong>
${note(nearest === null ? 'No event nearby.' : `Nearest event, at ${formatOffset(nearest.atMs)}: ${nearest.text}`)}</div>`;
}

export function changesSection({ changes, summary }: ReportContext): HtmlContent {
  if (changes.length > 0) return html`<div class="cards">${changes.map(changeCard)}</div>`;
  return summary.run.durationMs > 0 && note('No step change was detected in latency, errors, throughput or quality.');
}

export function faultsSection({ summary: { faults } }: ReportContext): HtmlContent {
  if (faults === undefined) return null;
  const details = faults.plays.map((injection) => {
    const detailList = labeledValues(
      injectionDetails(injection).map(([label, texts]) => [label, texts.map((text) => html`<div>${text}</div>`)]),
    );
    const name = `${injectionName(injection)}: ${injectionText(injection)}`;
    return collapsible(name, detailList) || note(name);
  });
  return [
    modelTable(impactTable(faults.plays), 30),
    list(faults.searches.map(searchFindingText)),
    details,
    note(`${RECOVERY_NOTE} ${faults.method}`),
  ];
}
