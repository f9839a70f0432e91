// The top of the report: the story of the run, the data that is missing, and the key metrics.

import { formatCount, formatOffset } from '../../../stats/units.ts';
import { type KeyMetric, keyMetrics } from '../../measure/sections/key-metrics.ts';
import { isExternalSource, type MissingData } from '../../schemas/analysis-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { OUTCOME_TONES, OUTCOME_WORDS, outcomeOf } from '../view/outcome.ts';
import { storyOf } from '../view/story.ts';
import { blocksHtml } from './blocks.ts';
import { banner, collapsible, type LabeledValue, list, tiles } from './components.ts';
import { type HtmlContent, html } from './html.ts';
import { formatPeriod, type ReportContext } from './report-context.ts';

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

export function missingData({ missing, sources }: ReportContext): HtmlContent {
  const ofSources = sources
    .filter(isExternalSource)
    .flatMap((sourceData) => sourceData.missing.map((entry) => ({ ...entry, text: `${sourceData.source}: ${entry.text}` })));
  const all = [...missing, ...ofSources];
  return collapsible(`Missing data (${formatCount(all.length)})`, missingList(all));
}

const keyTile = ({ label, value, detail, isBad }: KeyMetric): LabeledValue => [
  label,
  html`<span${isBad === true && html` class="bad"`}>${value}</span> <small>${detail}</small>`,
];

export const keyTiles = (summary: Summary): HtmlContent => tiles(keyMetrics(summary).map(keyTile));

export function verdictBanner(summary: Summary): HtmlContent {
  const { alerts, result, causes, advice } = storyOf(summary);
  const outcome = outcomeOf(summary.verdict);
  const headline = html`${OUTCOME_WORDS[outcome]}: <span>${result}</span> <small>exit code ${summary.verdict.exitCode}</small>`;
  return [
    alerts.length > 0 && banner('bad', 'Still broken', blocksHtml(alerts)),
    banner(OUTCOME_TONES[outcome], headline, [list(causes), blocksHtml(advice)]),
  ];
}
