// Helpers for series whose tags are known only when a sample is recorded.

import type { Recorder, Tags } from '../stats-types.ts';

/** Creates one series per tag value, on first use. */
export function byTag<T, Value = string>(create: (value: Value) => T): (value: Value) => T {
  const seriesByValue = new Map<Value, T>();
  return (value) => {
    let series = seriesByValue.get(value);
    if (series === undefined) {
      series = create(value);
      seriesByValue.set(value, series);
    }
    return series;
  };
}

/** Returns a recorder that changes the tags of each series. */
export const retagged = (recorder: Recorder, tagsOf: (tags: Tags | undefined, metric: string) => Tags | undefined): Recorder => ({
  trend: (metric, tags) => recorder.trend(metric, tagsOf(tags, metric)),
  counter: (metric, tags) => recorder.counter(metric, tagsOf(tags, metric)),
  rate: (metric, tags) => recorder.rate(metric, tagsOf(tags, metric)),
  gauge: (metric, tags) => recorder.gauge(metric, tagsOf(tags, metric)),
});
