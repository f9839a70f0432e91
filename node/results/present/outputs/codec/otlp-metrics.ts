// Encodes a snapshot as an OpenTelemetry ExportMetricsServiceRequest in the JSON mapping of OTLP 1.x
// (https://opentelemetry.io/docs/specs/otlp/#json-protobuf-encoding), in which 64-bit integers are decimal strings and
// enums are numbers. It uses cumulative temporality since the node's start and explicit-bucket histograms, with the
// node as the resource.

import { orNull } from '../../../../base/results.ts';
import { type FamilySeries, histogramSumOf, type MetricFamily, NODE_INFO } from '../../../../stats/metrics/metric-families.ts';
import type { MetricLabel } from '../../../../stats/metrics/metric-names.ts';
import { type MetricSnapshot, sourceLabels } from '../../../../stats/metrics/metric-snapshot.ts';

const CUMULATIVE = 2;
/** OpenTelemetry requires UCUM units. A count has none, because Prometheus appends `_ratio` to a gauge with the unit 1. */
const UCUM_UNITS: Readonly<Record<string, string>> = { seconds: 's', bytes: 'By', bits_per_second: 'bit/s', percent: '%', usd: 'USD' };

interface Attribute {
  readonly key: string;
  readonly value: { readonly stringValue: string };
}

const attributesOf = (labels: readonly MetricLabel[]): Attribute[] =>
  labels.map(([key, value]) => ({ key, value: { stringValue: value } }));
/** Written as a string, because it has more digits than a float can hold. */
const toNanosText = (wallMs: number): string => `${Math.floor(wallMs)}000000`;

/** Returns the resource attributes: OpenTelemetry's standard ones, plus `quilt.*`. */
function resourceOf({ source, run, version }: MetricSnapshot): Attribute[] {
  const labels: MetricLabel[] = [
    ['service.name', 'quilt-swarm'],
    ['service.version', version],
    ['service.instance.id', source.id],
    ['quilt.node', source.name],
    ['quilt.run', run],
    ['cloud.provider', source.vendor],
    ['cloud.region', source.region],
  ];
  return attributesOf(labels.filter(([, value]) => value !== ''));
}

function metricOf(family: MetricFamily, base: readonly MetricLabel[], times: object): object {
  const descriptor = { name: family.name, description: family.help, unit: UCUM_UNITS[family.unit] ?? '' };
  const cells = [...family.series.values()];
  // The node's labels are repeated on each point, because some receivers store resources in a separate table.
  const pointOf = ({ labels }: FamilySeries): object => ({ attributes: attributesOf([...base, ...labels]), ...times });
  const numbers = (): object[] => cells.map((cell) => ({ ...pointOf(cell), asDouble: cell.value }));
  if (family.type === 'gauge') return { ...descriptor, gauge: { dataPoints: numbers() } };
  if (family.type === 'counter')
    return { ...descriptor, sum: { aggregationTemporality: CUMULATIVE, isMonotonic: true, dataPoints: numbers() } };
  const dataPoints = cells.flatMap((cell) => {
    const { buckets } = cell;
    if (buckets === null) return [];
    const bucketCounts = buckets.counts.map(String);
    const stats = { count: String(buckets.count), sum: histogramSumOf(family, buckets), bucketCounts, explicitBounds: family.bounds };
    return [{ ...pointOf(cell), ...stats }];
  });
  return { ...descriptor, histogram: { aggregationTemporality: CUMULATIVE, dataPoints } };
}

export function otlpMetrics(snapshot: MetricSnapshot): object {
  const times = { startTimeUnixNano: toNanosText(snapshot.startWallMs), timeUnixNano: toNanosText(snapshot.wallMs) };
  const base = sourceLabels(snapshot);
  const info = {
    name: NODE_INFO,
    description: 'this node',
    unit: '',
    gauge: { dataPoints: [{ attributes: attributesOf(base), ...times, asDouble: 1 }] },
  };
  const metrics = snapshot.families.filter(({ series }) => series.size > 0).map((family) => metricOf(family, base, times));
  const scope = { name: 'quilt-swarm', version: snapshot.version };
  return { resourceMetrics: [{ resource: { attributes: resourceOf(snapshot) }, scopeMetrics: [{ scope, metrics: [info, ...metrics] }] }] };
}

/** Parses a partial success response. Returns null if all points were accepted or the response is not understood. */
export function otlpRejection(response: string): { readonly points: number; readonly why: string } | null {
  const parsed: unknown = orNull(() => JSON.parse(response));
  const partial = (parsed as { partialSuccess?: { rejectedDataPoints?: unknown; errorMessage?: unknown } } | null)?.partialSuccess;
  const points = Number(partial?.rejectedDataPoints ?? 0);
  return points > 0 ? { points, why: String(partial?.errorMessage ?? '').slice(0, 200) } : null;
}
