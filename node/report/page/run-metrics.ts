// Metrics of any kind as tables, and the section on media quality.

import { isMedia } from '../analysis/quality.ts';
import { seriesLabel } from '../series.ts';
import type { MetricSummary } from '../summary-types.ts';
import { formatCount, formatPercent, formatValue } from '../units.ts';
import type { Content, Html } from './html.ts';
import { badge, fold, table, titled } from './parts.ts';
import { gallery, type RunView, timeChart } from './run-view.ts';

export function metricTables(metrics: readonly MetricSummary[]): Content {
  const trends: string[][] = [];
  const scores: string[][] = [];
  const others: string[][] = [];
  for (const { metric, tags, unit, values } of metrics) {
    const name = seriesLabel(metric, tags);
    const text = (value: number): string => formatValue(value, unit);
    if (values.kind === 'trend') {
      const { count, avg, min, p50, p90, p95, p99, max, low } = values;
      if (low === undefined) trends.push([name, formatCount(count), ...[avg, p50, p90, p95, p99, max].map(text)]);
      else scores.push([name, formatCount(count), ...[avg, p50, low.p10, low.p5, low.p1, min].map(text)]);
    } else if (values.kind === 'rate') {
      const { pass, total } = values;
      others.push([name, total === 0 ? '–' : formatPercent(pass / total), `${formatCount(pass)} of ${formatCount(total)}`]);
    } else if (values.kind === 'counter') others.push([name, text(values.sum), `${text(values.ratePerS)} a second`]);
    else others.push([name, text(values.value), `${text(values.min)} to ${text(values.max)} in one group on one node`]);
  }
  return [
    table(['metric (more is better)', '>samples', '>mean', '>p50', '>p10', '>p5', '>p1', '>min'], scores),
    table(['metric', '>samples', '>mean', '>p50', '>p90', '>p95', '>p99', '>max'], trends),
    table(['metric', '>value', '>detail'], others),
  ];
}

/** With a line for each group. */
function qualityChart(view: RunView, { metric, kind, unit, help }: MetricSummary): Html | null {
  const series = view.quality.filter(({ name }) => name === metric);
  const lines = series.map(({ tags, atMs, values }) => ({ name: tags.group ?? '', x: atMs, y: values }));
  return timeChart(view, `${metric}, ${kind === 'rate' ? 'share' : 'mean'}`, series[0]?.unit ?? unit, lines, help);
}

export function mediaSection(view: RunView): Content {
  const { worstPairs = [], besideBrowsers = [] } = view.summary.webrtc ?? {};
  const rank = ({ unit, kind }: MetricSummary): number => (unit === 'mos' ? 0 : kind === 'rate' ? 1 : 2);
  const media = view.metrics.filter(isMedia).sort((left, right) => rank(left) - rank(right));
  const pairs = worstPairs.map((pair) => [pair.publisher, pair.subscriber, pair.media, formatValue(pair.score, 'mos')]);
  const beside = besideBrowsers.map(({ metric, unit, browsers, light, differenceMax, isAlike }) => [
    isAlike ? badge('good', 'alike') : badge('bad', 'differs'),
    metric,
    ...[browsers, light, differenceMax].map((value) => formatValue(value, unit)),
  ]);
  return [
    gallery(media, (one) => qualityChart(view, one)),
    metricTables(media),
    fold('The worst pairs, by their worst five seconds', table(['publisher', 'subscriber', 'media', '>score, 1 to 5'], pairs)),
    titled('Light participants beside real browsers', table(['result', 'metric', '>browsers', '>light', '>may differ by'], beside)),
  ];
}
