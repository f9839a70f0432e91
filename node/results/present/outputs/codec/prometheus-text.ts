// Formats a snapshot for scraping, in the Prometheus text format 0.0.4 or in OpenMetrics 1.0
// (https://prometheus.io/docs/instrumenting/exposition_formats, https://prometheus.io/docs/specs/om/open_metrics_spec).
// The two differ in the name on a counter's TYPE line, UNIT lines, HELP escaping, and the EOF marker.

import { type MetricFamily, NODE_INFO } from '../../../../stats/metrics/metric-families.ts';
import type { MetricLabel } from '../../../../stats/metrics/metric-names.ts';
import { type MetricSnapshot, numberText, samplesOf, sourceLabels } from '../../../../stats/metrics/metric-snapshot.ts';

export const TEXT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
export const OPEN_METRICS_TYPE = 'application/openmetrics-text; version=1.0.0; charset=utf-8';

const escapeValue = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');

function escapeHelp(text: string, isOpenMetrics: boolean): string {
  return isOpenMetrics ? escapeValue(text) : text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

const labelText = (labels: readonly MetricLabel[]): string =>
  labels.length === 0 ? '' : `{${labels.map(([name, value]) => `${name}="${escapeValue(value)}"`).join(',')}}`;

function familyText(family: MetricFamily, base: readonly MetricLabel[], isOpenMetrics: boolean): string {
  const name = family.type === 'counter' && !isOpenMetrics ? `${family.name}_total` : family.name;
  const lines = [`# HELP ${name} ${escapeHelp(family.help, isOpenMetrics)}`, `# TYPE ${name} ${family.type}`];
  if (isOpenMetrics && family.unit !== '') lines.push(`# UNIT ${name} ${family.unit}`);
  for (const sample of samplesOf(family)) lines.push(`${sample.name}${labelText([...base, ...sample.labels])} ${numberText(sample.value)}`);
  return `${lines.join('\n')}\n`;
}

/** Always present, so that the page is never empty and an idle node is visibly alive. */
function infoText({ version }: MetricSnapshot, base: readonly MetricLabel[]): string {
  const labels = labelText([...base, ['version', version]]);
  return `# HELP ${NODE_INFO} this node\n# TYPE ${NODE_INFO} gauge\n${NODE_INFO}${labels} 1\n`;
}

/** Each exported name appears in exactly one group of lines, as both formats require. */
export function prometheusText(snapshot: MetricSnapshot, isOpenMetrics: boolean): string {
  const base = sourceLabels(snapshot);
  const parts = [infoText(snapshot, base)];
  for (const family of snapshot.families) if (family.series.size > 0) parts.push(familyText(family, base, isOpenMetrics));
  return `${parts.join('')}${isOpenMetrics ? '# EOF\n' : ''}`;
}
