// Formats a snapshot for scraping, in the Prometheus text format 0.0.4 or in OpenMetrics 1.0
// (https://prometheus.io/docs/instrumenting/exposition_formats, https://prometheus.io/docs/specs/om/open_metrics_spec).
// The two differ in the name on a counter's TYPE line, UNIT lines, HELP escaping, and the EOF marker.

import { type Family, NODE_INFO } from '../report/metric-families.ts';
import type { Label } from '../report/metric-names.ts';
import { type MetricSnapshot, numberText, samplesOf, sourceLabels } from '../report/metric-snapshot.ts';

export const TEXT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
export const OPEN_METRICS_TYPE = 'application/openmetrics-text; version=1.0.0; charset=utf-8';

const escapeValue = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');

function escapeHelp(text: string, isOpen: boolean): string {
  return isOpen ? escapeValue(text) : text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

const labelText = (labels: readonly Label[]): string =>
  labels.length === 0 ? '' : `{${labels.map(([name, value]) => `${name}="${escapeValue(value)}"`).join(',')}}`;

function familyText(family: Family, base: readonly Label[], isOpen: boolean): string {
  const name = family.type === 'counter' && !isOpen ? `${family.name}_total` : family.name;
  const lines = [`# HELP ${name} ${escapeHelp(family.help, isOpen)}`, `# TYPE ${name} ${family.type}`];
  if (isOpen && family.unit !== '') lines.push(`# UNIT ${name} ${family.unit}`);
  for (const sample of samplesOf(family)) lines.push(`${sample.name}${labelText([...base, ...sample.labels])} ${numberText(sample.value)}`);
  return `${lines.join('\n')}\n`;
}

/** Always present, so that the page is never empty and an idle node is visibly alive. */
function infoText({ version }: MetricSnapshot, base: readonly Label[]): string {
  const labels = labelText([...base, ['version', version]]);
  return `# HELP ${NODE_INFO} this node\n# TYPE ${NODE_INFO} gauge\n${NODE_INFO}${labels} 1\n`;
}

/** Each exported name appears in exactly one group of lines, as both formats require. */
export function prometheusText(snapshot: MetricSnapshot, isOpen: boolean): string {
  const base = sourceLabels(snapshot);
  const parts = [infoText(snapshot, base)];
  for (const family of snapshot.families) if (family.series.size > 0) parts.push(familyText(family, base, isOpen));
  return `${parts.join('')}${isOpen ? '# EOF\n' : ''}`;
}
