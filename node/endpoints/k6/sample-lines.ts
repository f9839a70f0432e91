// Parses the output of `k6 run --out json=-`. One request makes nine lines of about 300 bytes, so JSON.parse would cost a
// large part of k6's own CPU time. Only the value is parsed for each line. The text around it identifies the series, which is
// usually the one that followed the previous line's series last time. A line with another layout is parsed in full.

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

/** The lines of one metric with one set of tags. They differ only in their time and value. */
interface SeriesLines {
  /** The text before the time. */
  readonly head: string;
  /** The text after the value. */
  readonly tail: string;
  readonly record: RecordSample;
  /** The series of the line that last followed one of these. */
  next: SeriesLines | undefined;
}

const POINT = /^(\{"metric":"[^"]*","type":"Point","data":\{"time":")([^"]*)","value":([^,]*)(,"tags":.*)$/s;
const VALUE = '","value":';
/** A script with a unique URL in each request has endless series. The cache is cleared at this size. */
const SERIES_MAX = 20_000;

/** A slice would keep its whole chunk in memory. */
const copyOf = (text: string): string => Buffer.from(text, 'latin1').toString('latin1');
const parseJson = (line: string) => JSON.parse(Buffer.from(line, 'latin1').toString());

/** Returns the function that takes the chunks of the stream, as Latin-1, which needs no decoding. */
export function createSampleParser({ onMetric, resolve, onUnreadable }: SampleHandlers): (chunk: string) => void {
  const known = new Map<string, SeriesLines>();
  let last: SeriesLines | undefined;
  let pending = '';

  const parseInFull = (line: string): void => {
    const { type, metric, data } = parseJson(line);
    if (type === 'Metric') onMetric(data.name, data.type, data.contains);
    else if (type === 'Point') resolve(metric, data.tags ?? {})(data.value, data.time);
    else onUnreadable(line);
  };
  const parseUnexpected = (line: string): void => {
    const [, head, time = '', value, tail] = POINT.exec(line) ?? [];
    if (head === undefined || tail === undefined) return parseInFull(line);
    let series = known.get(head + tail);
    if (series === undefined) {
      const { metric, data } = parseJson(line);
      series = { head: copyOf(head), tail: copyOf(tail), record: resolve(metric, data.tags ?? {}), next: undefined };
      if (known.size >= SERIES_MAX) known.clear();
      known.set(series.head + series.tail, series);
    }
    if (last !== undefined) last.next = series;
    last = series;
    series.record(Number(value), time);
  };
  const parseLine = (text: string, from: number, end: number): void => {
    const series = last?.next;
    if (series !== undefined) {
      const timeAt = from + series.head.length;
      const tailAt = end - series.tail.length;
      if (timeAt < tailAt && text.slice(from, timeAt) === series.head && text.slice(tailAt, end) === series.tail) {
        const timeEnd = text.indexOf('"', timeAt);
        const value = Number(text.slice(timeEnd + VALUE.length, tailAt));
        last = series;
        if (timeEnd + VALUE.length < tailAt && !Number.isNaN(value)) return series.record(value, text.slice(timeAt, timeEnd));
      }
    }
    if (from < end) parseUnexpected(text.slice(from, end));
  };
  const parseSafely = (text: string, from: number, end: number): void => {
    try {
      parseLine(text, from, end);
    } catch {
      onUnreadable(text.slice(from, end));
    }
  };
  return (chunk) => {
    let from = 0;
    for (let end = chunk.indexOf('\n'); end !== -1; end = chunk.indexOf('\n', from)) {
      if (from === 0) parseSafely(pending + chunk.slice(0, end), 0, pending.length + end);
      else parseSafely(chunk, from, end);
      from = end + 1;
    }
    pending = from === 0 ? pending + chunk : chunk.slice(from);
  };
}
