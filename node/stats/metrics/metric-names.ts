// Defines the exported name and unit of each metric. Scraping, remote write and OTLP all follow the Prometheus
// conventions (a prefix, base units, and the unit as the last word), so one dashboard works with any of them. The
// `_total` suffix of counters is added at exposition. Histogram boundaries are fixed for each unit, because buckets
// that differ between nodes or versions cannot be summed.

import type { MetricKind, MetricUnit, Tags } from '../stats-types.ts';

export interface ExportedName {
  readonly name: string;
  /** The last word of the name, or '' if the name has no unit. */
  readonly unit: string;
  /** The factor from the internal value to the exported value. */
  readonly scale: number;
}

const UNITS: Readonly<Record<MetricUnit, { readonly suffix: string; readonly scale: number }>> = {
  ms: { suffix: 'seconds', scale: 0.001 },
  bytes: { suffix: 'bytes', scale: 1 },
  bps: { suffix: 'bits_per_second', scale: 1 },
  percent: { suffix: 'percent', scale: 1 },
  mos: { suffix: 'mos', scale: 1 },
  usd: { suffix: 'usd', scale: 1 },
  count: { suffix: '', scale: 1 },
};

const sanitizeName = (text: string): string => text.replaceAll(/[^a-zA-Z0-9_]/g, '_');

/**
 * `http_req_duration` in ms becomes `quilt_http_req_duration_seconds`. A name that already contains its unit, such as
 * `cost_usd`, gets no suffix. A rate is exported as two counters without a unit.
 */
export function exportedNameOf(metric: string, kind: MetricKind, unit: MetricUnit): ExportedName {
  const { suffix, scale } = UNITS[kind === 'rate' ? 'count' : unit];
  const base = `quilt_${sanitizeName(unit === 'ms' ? metric.replace(/_ms$/, '') : metric)}`.replace(/_total$/, '');
  const hasUnit = suffix === '' || `${base}_`.includes(`_${suffix}_`);
  const name = hasUnit ? base : `${base}_${suffix}`;
  return { name, unit: suffix !== '' && name.endsWith(`_${suffix}`) ? suffix : '', scale };
}

/**
 * Boundaries in ascending order, in the exported unit, plus an implicit bucket above them. Each bucket costs one series at the
 * receiver. Never remove a boundary, because users' queries select it by `le`. Receivers interpolate percentiles within a
 * bucket, so the times from 10 ms to 10 s are about 25 % apart.
 */
const BOUNDS_SECONDS = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.0125, 0.016, 0.02, 0.025, 0.032, 0.04, 0.05, 0.063, 0.08, 0.1, 0.125, 0.16, 0.2, 0.25, 0.32, 0.4,
  0.5, 0.63, 0.8, 1, 1.25, 1.6, 2, 2.5, 3.2, 4, 5, 6.3, 8, 10, 25, 50, 100, 250, 1000, 3600,
];
const BOUNDS_MOS = [1, 1.25, 1.5, 1.75, 2, 2.25, 2.5, 2.75, 3, 3.25, 3.5, 3.6, 3.75, 3.9, 4, 4.1, 4.2, 4.3, 4.4, 4.5];
const BOUNDS_PERCENT = [0, 0.1, 0.2, 0.5, 1, 2, 3, 5, 7.5, 10, 15, 20, 30, 40, 50, 60, 70, 80, 90, 100];
const BOUNDS_OTHER = [0, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5, 2e5, 5e5, 1e6];

export function bucketBoundariesOf(unit: MetricUnit): readonly number[] {
  if (unit === 'ms') return BOUNDS_SECONDS;
  if (unit === 'mos') return BOUNDS_MOS;
  return unit === 'percent' ? BOUNDS_PERCENT : BOUNDS_OTHER;
}

export type MetricLabel = readonly [name: string, value: string];

/** The receiver would reject a longer value, together with the rest of the batch. */
const LABEL_LENGTH_MAX = 256;
/** Label names that the node or the formats use. A tag with one of these names is renamed. */
const RESERVED: ReadonlySet<string> = new Set(['le', 'quantile', 'node', 'vendor', 'region', 'run', 'job', 'instance']);

/** Converts tags to labels, sorted by name. Different tags never map to the same label. */
export function labelsOf(tags: Tags): MetricLabel[] {
  const labels = new Map<string, string>();
  for (const tag of Object.keys(tags).sort()) {
    let name = sanitizeName(tag);
    if (RESERVED.has(name) || !/^[a-zA-Z]/.test(name)) name = `tag_${name}`;
    while (labels.has(name)) name += '_';
    labels.set(name, (tags[tag] ?? '').slice(0, LABEL_LENGTH_MAX));
  }
  // Remote write requires the order of code units; a locale would sort capital letters differently.
  return [...labels].sort(([left], [right]) => (left < right ? -1 : 1));
}
