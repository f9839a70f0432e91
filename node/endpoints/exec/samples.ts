// Records an external program's samples in the worker's metrics. Only the metrics and tags that the scenario declares
// are accepted. Gauges are per process: the values of all processes are summed, and the value of a process is
// subtracted when it exits.

import type { MetricKind, Recorder } from '../../stats/stats-types.ts';
import type { ExecOptions } from './options.ts';
import type { ExecSample } from './protocol.ts';

export interface SampleSink {
  /** Returns null if the sample was recorded, otherwise a description of the error. */
  readonly record: (sample: ExecSample) => string | null;
  /** Removes the gauge values of the process after it has exited. */
  readonly close: () => void;
}

type RecordValue = (value: number | boolean) => string | null;

/** Maximum distinct series per process. The worker has a separate, larger limit. */
const SERIES_MAX = 500;

export function createSampleSink(metrics: ExecOptions['metrics'], recorder: Recorder): SampleSink {
  const recordersBySeries = new Map<string, RecordValue>();
  const gaugeResets: (() => void)[] = [];
  const resolve = ({ metric, tags = {} }: ExecSample): RecordValue | string => {
    const declared = Object.hasOwn(metrics, metric) ? metrics[metric] : undefined;
    if (declared === undefined) return `metric ${metric} is not declared under behavior.metrics`;
    const unknown = Object.keys(tags).find((tag) => !declared.tags.includes(tag));
    if (unknown !== undefined) return `tag ${unknown} of metric ${metric} is not declared`;
    if (recordersBySeries.size >= SERIES_MAX) return `more than ${SERIES_MAX} different series`;
    return createValueRecorder(declared.kind, metric, tags, recorder, gaugeResets);
  };
  return {
    record(sample) {
      const key = sample.tags === undefined ? sample.metric : `${sample.metric} ${JSON.stringify(sample.tags)}`;
      let record = recordersBySeries.get(key);
      if (record === undefined) {
        const resolved = resolve(sample);
        if (typeof resolved === 'string') return resolved;
        record = resolved;
        recordersBySeries.set(key, record);
      }
      return record(sample.value);
    },
    close() {
      for (const reset of gaugeResets) reset();
    },
  };
}

function createValueRecorder(
  kind: MetricKind,
  metric: string,
  tags: Readonly<Record<string, string>>,
  recorder: Recorder,
  gaugeResets: (() => void)[],
): RecordValue {
  const numeric =
    (perform: (value: number) => void): RecordValue =>
    (value) => {
      if (typeof value !== 'number' || !Number.isFinite(value)) return `${metric} needs a number, not ${value}`;
      perform(value);
      return null;
    };
  switch (kind) {
    case 'trend': {
      const trend = recorder.trend(metric, tags);
      return numeric((value) => trend.record(value));
    }
    case 'counter': {
      const counter = recorder.counter(metric, tags);
      return numeric((value) => counter.add(value));
    }
    case 'rate': {
      const rate = recorder.rate(metric, tags);
      return (value) => {
        // 1 and 0 are accepted for shell scripts. A fraction is rejected, because it would count as one success.
        if (value !== true && value !== false && value !== 1 && value !== 0) return `${metric} needs true or false, not ${value}`;
        rate.add(Boolean(value));
        return null;
      };
    }
    case 'gauge': {
      const gauge = recorder.gauge(metric, tags);
      let level = 0;
      gaugeResets.push(() => gauge.add(-level));
      return numeric((value) => {
        gauge.add(value - level);
        level = value;
      });
    }
  }
}
