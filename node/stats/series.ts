// Builds the canonical key of a series from its metric name and tags, and merges two time spans of the same series. Tag
// order never matters.

import { createHistogram, encodeHistogram, exactStatsOf, mergeEncoded } from './histogram.ts';
import type { SeriesData, Tags } from './stats-types.ts';

/** The tags that samples get once a worker or the aggregate has reached its series limit. */
export const OVERFLOW_TAGS: Tags = { overflow: 'true' };

/** A gauge with this tag is one value that several sources set. The latest reading counts, instead of the sum. */
export const SOURCE_TAG = 'k6_segment';

/** Sorts the tag names, and uses separators that cannot occur in a metric or tag name (U+001F, U+001E). */
export function seriesKey(metric: string, tags: Tags): string {
  let key = metric;
  for (const name of Object.keys(tags).sort()) key += `\u001f${name}\u001e${tags[name]}`;
  return key;
}

/** The cache is cleared when it reaches this size. */
const KEYS_MAX = 20_000;

/**
 * Memoizes `createKey` so that it returns the same string instance. A new string must be flattened and hashed before a
 * map can look it up.
 */
export function memoizeKeys<First>(createKey: (first: First, second: string) => string): typeof createKey {
  const cache = new Map<First, Map<string, string>>();
  let count = 0;
  return (first, second) => {
    const found = cache.get(first)?.get(second);
    if (found !== undefined) return found;
    count += 1;
    if (count % KEYS_MAX === 0) cache.clear();
    const key = createKey(first, second);
    cache.set(first, (cache.get(first) ?? new Map()).set(second, key));
    return key;
  };
}

/** k6's notation: http_req_duration{group:viewers,status:200}. */
export function seriesLabel(metric: string, tags: Tags): string {
  const parts = Object.keys(tags)
    .sort()
    .map((name) => `${name}:${tags[name]}`);
  return parts.length === 0 ? metric : `${metric}{${parts.join(',')}}`;
}

/** Whether a series with `tags` matches a selector: every wanted tag is present with the wanted value. */
export function matchesTags(tags: Tags, wanted: Tags): boolean {
  for (const name of Object.keys(wanted)) if (tags[name] !== wanted[name] && !isInClass(name, tags[name], wanted[name])) return false;
  return true;
}

/** `status:5xx` is every status from 500 to 599, `cause:status-5xx` likewise, and `cause:check-failed` every `check-failed:NAME`. */
function isInClass(name: string, value = '', wanted = ''): boolean {
  if (name === 'cause' && value.startsWith(`${wanted}:`)) return true;
  if ((name !== 'status' && name !== 'cause') || !/(^|-)[1-6]xx$/i.test(wanted)) return false;
  return value.slice(0, -2) === wanted.slice(0, -2) && /\d\d$/.test(value);
}

export function mergeTrends(parts: readonly SeriesData[]): SeriesData {
  const histogram = createHistogram();
  for (const data of parts) if (data.kind === 'trend') mergeEncoded(histogram, data.histogram, data);
  return { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) };
}

/**
 * Merges two time spans of one series. `left` is the earlier span, which matters for a gauge's last value. Returns null
 * if the kinds differ.
 */
export function mergeData(left: SeriesData, right: SeriesData): SeriesData | null {
  switch (left.kind) {
    case 'trend':
      return right.kind === 'trend' ? mergeTrends([left, right]) : null;
    case 'counter':
      return right.kind === 'counter' ? { kind: 'counter', sum: left.sum + right.sum } : null;
    case 'rate':
      return right.kind === 'rate' ? { kind: 'rate', pass: left.pass + right.pass, total: left.total + right.total } : null;
    case 'gauge':
      return right.kind === 'gauge'
        ? { kind: 'gauge', last: right.last, min: Math.min(left.min, right.min), max: Math.max(left.max, right.max) }
        : null;
  }
}

/** The tag of WebRTC series that names the transport. Connections that use UDP without `ice.transport` have none. */
export const ICE_TRANSPORT_TAG = 'ice_transport';
