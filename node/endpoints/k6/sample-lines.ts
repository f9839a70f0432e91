// Parses the output of `k6 run --out json=-`. One request makes nine lines of about 300 bytes, so JSON.parse would cost a
// large part of k6's own CPU time. Only the value is parsed for each line. The metric and the tags are looked up as text, and
// a line with another layout is parsed in full.

import type { MetricKind, Tags } from '../../stats/stats-types.ts';

/** `time` is when k6 took the sample. Its output is buffered, so the last 4 kB can arrive much later. */
export type RecordSample = (value: number, time: string) => void;

export interface SampleHandlers {
  /** k6 describes each metric before its first sample. */
  readonly onMetric: (name: string, kind: MetricKind, contains: string) => void;
  /** Returns what records the samples with this metric and these tags. The result is cached. */
  readonly resolve: (metric: string, tags: Tags) => RecordSample;
  readonly onUnreadable: (line: string) => void;
}

interface TagSet {
  readonly text: string;
  readonly tags: Tags;
  readonly byMetric: Map<string, RecordSample>;
}

const METRIC_START = '{"metric":"';
const POINT = '","type":"Point","data":{"time":"';
const VALUE = '","value":';
const TAGS = ',"tags":';
/** A script with a unique URL in each request has endless tag sets. The cache is cleared at this size. */
const TAG_SETS_MAX = 5000;

/** Returns the function that takes the chunks of the stream, as Latin-1, which needs no decoding. */
export function createSampleParser({ onMetric, resolve, onUnreadable }: SampleHandlers): (chunk: string) => void {
  const tagSets = new Map<string, TagSet>();
  let last: TagSet | undefined;
  let pending = '';

  const tagSetOf = (text: string): TagSet => {
    let found = tagSets.get(text);
    if (found === undefined) {
      // A copy, because a slice would keep its whole chunk in memory.
      const bytes = Buffer.from(text, 'latin1');
      found = { text: bytes.toString('latin1'), tags: JSON.parse(`{"tags":${bytes}}`).tags ?? {}, byMetric: new Map() };
      if (tagSets.size >= TAG_SETS_MAX) tagSets.clear();
      tagSets.set(found.text, found);
    }
    return found;
  };
  const parseInFull = (line: string): void => {
    const { type, metric, data } = JSON.parse(Buffer.from(line, 'latin1').toString());
    if (type === 'Metric') onMetric(data.name, data.type, data.contains);
    else if (type === 'Point') resolve(metric, data.tags ?? {})(data.value, data.time);
    else onUnreadable(line);
  };
  const parseLine = (line: string): void => {
    const nameEnd = line.indexOf('"', METRIC_START.length);
    const valueAt = line.indexOf('"', nameEnd + POINT.length);
    const tagsAt = line.indexOf(',', valueAt + VALUE.length);
    if (!line.startsWith(METRIC_START) || !line.startsWith(VALUE, valueAt) || !line.startsWith(TAGS, tagsAt)) return parseInFull(line);
    const tagsText = line.slice(tagsAt + TAGS.length, -2);
    // The lines of one request follow each other, and a comparison is cheaper than a lookup.
    if (last?.text !== tagsText) last = tagSetOf(tagsText);
    const metric = line.slice(METRIC_START.length, nameEnd);
    let record = last.byMetric.get(metric);
    if (record === undefined) {
      const name = Buffer.from(metric, 'latin1').toString();
      record = resolve(name, last.tags);
      last.byMetric.set(name, record);
    }
    record(Number(line.slice(valueAt + VALUE.length, tagsAt)), line.slice(nameEnd + POINT.length, valueAt));
  };
  return (chunk) => {
    let from = 0;
    for (let end = chunk.indexOf('\n'); end !== -1; end = chunk.indexOf('\n', from)) {
      const line = from === 0 ? pending + chunk.slice(0, end) : chunk.slice(from, end);
      from = end + 1;
      try {
        if (line !== '') parseLine(line);
      } catch {
        onUnreadable(line);
      }
    }
    pending = from === 0 ? pending + chunk : chunk.slice(from);
  };
}
