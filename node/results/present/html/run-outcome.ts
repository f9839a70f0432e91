// The first sections of the report: verdict, missing data, thresholds, the biggest changes and the impact of faults.
// The verdict and its reasons are taken unchanged from the summary.

import { formatCount, formatOffset, formatValue, plural } from '../../../stats/units.ts';
import { injectionName, searchFindingText } from '../../measure/impact/fault-names.ts';
import { type KeyMetric, keyMetrics } from '../../measure/sections/key-metrics.ts';
import type { LevelShift, MissingData } from '../../schemas/analysis-types.ts';
import { isExternalSource } from '../../schemas/analysis-types.ts';
import { declarationBlocks } from '../view/declarations.ts';
import { defaultThresholdTable } from '../view/default-thresholds.ts';
import { disclosuresOf } from '../view/disclosures.ts';
import { injectionDetails, injectionText, unhealedFaults } from '../view/fault-texts.ts';
import { impactTable, RECOVERY_NOTE } from '../view/faults.ts';
import { gateTable } from '../view/gate.ts';
import { leadingReasonsOf, otherNotesOf } from '../view/main-reason.ts';
import { outcomeOf, runDurationText } from '../view/outcome.ts';
import { isMet, secondaryMetrics, thresholdTable } from '../view/run.ts';
import {
  badge,
  banner,
  collapsible,
  foldedIfFine,
  type LabeledValue,
  labeledValues,
  list,
  modelTable,
  note,
  tiles,
  titled,
} from './components.ts';
import { type HtmlContent, html } from './html.ts';
import { formatPeriod, type ReportContext } from './report-context.ts';
import { findingList } from './run-incidents.ts';
import { overviewCharts } from './run-overview.ts';

const VERDICT_BANNERS = {
  pass: { tone: 'good', word: 'Passed' },
  fail: { tone: 'bad', word: 'Failed' },
  stopped: { tone: 'warn', word: 'Stopped by the operator' },
  tainted: { tone: 'warn', word: 'Tainted: not a measurement of the target' },
  inconclusive: { tone: 'warn', word: 'Inconclusive: the run cannot decide a budget' },
  partial: { tone: 'warn', word: 'Partial: not the verdict of the run' },
} as const;
const MISSING_EXPANDED_MAX = 5;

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

export function verdictSection(view: ReportContext): HtmlContent {
  const { summary, missing, sources } = view;
  const { verdict, run } = summary;
  const { tone, word } = VERDICT_BANNERS[outcomeOf(verdict)];
  // Only the reasons that decide the verdict precede the charts, which would otherwise leave the first screen.
  const reasons = [...leadingReasonsOf(verdict).map(({ message }) => message), ...disclosuresOf(summary)];
  const notes = otherNotesOf(verdict).map(({ message }) => message);
  const declarations = declarationBlocks(verdict).map(({ heading, lines }) => html`${heading}<pre>${lines.join('\n')}</pre>`);
  const missingFromSources = sources
    .filter(isExternalSource)
    .flatMap((sourceData) => sourceData.missing.map((entry) => ({ ...entry, text: `${sourceData.source}: ${entry.text}` })));
  return [
    banner(tone, word, [
      list(reasons),
      note([
        `Exit code ${verdict.exitCode}.`,
        // A capacity search always ends by stopping its run.
        summary.command?.capacity === undefined && ` End of the run: ${run.endMessage || run.end}`,
        notes.length > 0 && html` · <a href="#notes">${plural(notes.length, 'note')}</a>`,
      ]),
    ]),
    unhealedFaults(summary).map(({ text, commands }) => banner('bad', 'Still broken', html`${text}<pre>${commands.join('\n')}</pre>`)),
    findingList(view),
    overviewCharts(view),
    tiles(keyMetrics(summary).map(keyTile), 'key'),
    run.startedWallMs !== null && tiles([['Duration', runDurationText(summary)], ...secondaryMetrics(summary).map(keyTile)]),
    html`<div id="notes">${titled('Notes', list(notes))}</div>`,
    titled('Advice', list(declarations)),
    titled('Missing data', missingList([...missing, ...missingFromSources])),
  ];
}

export const budgetsSection = ({ summary }: ReportContext): HtmlContent => foldedIfFine(gateTable(summary));

export function thresholdsSection({ summary: { thresholds, defaultThresholds } }: ReportContext): HtmlContent {
  const unmetFirst = thresholds.toSorted((left, right) => Number(isMet(left)) - Number(isMet(right)));
  return [foldedIfFine(thresholdTable(unmetFirst)), titled('Default thresholds', foldedIfFine(defaultThresholdTable(defaultThresholds)))];
}

function changeCard({ atMs, untilMs, aspect, what, unit, before, after, isWorse, nearest }: LevelShift): HtmlContent {
  // Throughput follows the load, so a change is neither good nor bad in itself.
  const rating = badge(isWorse ? 'bad' : 'good', `${aspect} ${isWorse ? 'worse' : 'better'}`);
  const changeBadge = aspect === 'throughput' ? badge('calm', `throughput ${after > before ? 'up' : 'down'}`) : rating;
  return html`<div>${changeBadge} <small>at ${formatOffset(atMs)}${untilMs !== undefined && `, back at ${formatOffset(untilMs)}`}</small><p>${what}</p>
<strong>${formatValue(before, unit)} → ${formatValue(after, unit)}</strong>
${note(nearest === null ? 'No event nearby.' : `Nearest event, at ${formatOffset(nearest.atMs)}: ${nearest.text}`)}</div>`;
}

export const changesSection = ({ changes }: ReportContext): HtmlContent =>
  changes.length > 0 && html`<div class="cards">${changes.map(changeCard)}</div>`;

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
