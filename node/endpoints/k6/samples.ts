// Records k6's samples in the worker's metrics, and derives errors from them. A series keeps the tags that its metric
// declares, each with a limited number of values. A value that a threshold selects is always kept.

import type { GroupContext } from '../../api/endpoint.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import { hostPortOf } from '../../base/host-port.ts';
import type { NetworkCause } from '../../base/network-cause.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { CLIENT_ERRORS, INACCESSIBLE, INTENDED_REQUESTS, isInaccessible } from '../../stats/metrics/excused-requests.ts';
import { isClientError } from '../../stats/metrics/journey-metrics.ts';
import { matchesTags, OVERFLOW_TAGS, SOURCE_TAG, seriesKey } from '../../stats/series.ts';
import type { MetricDeclaration, Series, Tags } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import type { IterationTotals } from './attribution.ts';
import { causeOfRequest, TARGET_REFUSED } from './causes.ts';
import { customMetric, isK6Metric, metricNameOf, metricsOf, selectorOf, tagNameOf } from './metrics.ts';
import type { K6Options } from './options.ts';
import type { RecordSample, SampleHandlers } from './sample-lines.ts';
import { needsNegativeValues } from './thresholds.ts';

export interface SampleEvents {
  readonly onError: (cause: NetworkCause, example: string, fields?: ErrorFields) => void;
  readonly onResponse: (isExpected: boolean, status?: number) => void;
}

export type SampleGroup = Pick<
  GroupContext<Pick<K6Options, 'test' | 'details'>>,
  'options' | 'recorder' | 'admitTarget' | 'selectors' | 'trace'
>;

/** Per tag and segment. A request name makes three series, and a worker holds 2,000. */
export const TAG_VALUES_MAX = 100;
const TAG_LENGTH_MAX = 200;
const WAITING_METRICS = ['http_req_duration', 'http_req_blocked', 'grpc_req_duration', 'ws_connecting'];
const SWITCHING_PROTOCOLS = '101';
const WEB_URL = /^(https?|wss?):\/\//i;

const generatorCause = (cause: string): NetworkCause => ({ side: 'generator', cause });
const withoutQuery = (name: string): string => (WEB_URL.test(name) ? name.replace(/[?#].*/s, '') : name);

export class SampleRecorder implements SampleHandlers {
  /** Whether the script has completed anything that k6 measures. */
  hasSamples = false;
  /** Interrupted iterations since the last complete one that sent data and received none. k6 reports nothing else about them. */
  silentIterations = 0;
  /** The time of the sample that causes the current event. */
  time = '';
  /** By the script's scenario. */
  readonly iterations = new Map<string, IterationTotals>();
  #hasSent = false;
  readonly #selectors: readonly Pick<Threshold, 'tags'>[];
  readonly #group: SampleGroup;
  readonly #events: SampleEvents;
  readonly #source: string;
  readonly #metrics: Map<string, MetricDeclaration>;
  readonly #values = new Map<string, Set<string>>();
  /** The script's gauges that were set since the last delta. */
  readonly #gauges = new Map<string, Series>();
  /** By metric, the sum of all of a counter's samples, and the tags of the first. */
  readonly #counters = new Map<string, { readonly tags: Tags; sum: number; isReported: boolean }>();
  /** This segment's part of the gauges that all segments add up to. */
  readonly #levels = new Map<string, number>();

  constructor(group: SampleGroup, segment: number, events: SampleEvents) {
    this.#group = group;
    this.#events = events;
    this.#selectors = [...(group.selectors ?? []), ...(group.options.details?.selectors.map(selectorOf) ?? [])];
    this.#source = String(segment);
    this.#metrics = new Map(metricsOf(group.options).map((metric) => [metric.name, metric]));
  }

  readonly onMetric: SampleHandlers['onMetric'] = (name, kind, contains) => {
    if (this.#metrics.get(metricNameOf(name))?.kind !== kind) this.#metrics.set(metricNameOf(name), customMetric(name, kind, contains));
  };

  readonly onUnreadable: SampleHandlers['onUnreadable'] = (line) =>
    this.#events.onError(generatorCause('simulator-garbage'), `k6 wrote a line that is not a sample: ${line}`);

  readonly resolve: SampleHandlers['resolve'] = (name, k6Tags) => {
    const metric = this.#metrics.get(metricNameOf(name));
    if (metric === undefined) return () => this.onUnreadable(`the metric ${name} was not described`);
    this.hasSamples ||= !/^(vus|vus_max|data_sent|data_received)$/.test(name);
    const isRefused = (name === 'http_reqs' || name === 'ws_sessions') && !this.#admit(k6Tags.url);
    const tags = this.#keptTags(metric, k6Tags);
    const record = this.#recorderOf(metric, tags);
    const thresholds = this.#group.options.test?.thresholds.filter((each) => each.metric === metric.name && matchesTags(tags, each.tags));
    const watchers = (thresholds ?? []).map((threshold) => this.#watcherOf(threshold, metric));
    const observers = [isRefused ? null : this.#observerOf(name, k6Tags, tags), ...watchers].filter((observer) => observer !== null);
    if (observers.length === 0) return record;
    return (value, time) => {
      this.time = time;
      record(value, time);
      for (const observe of observers) observe(value, time);
    };
  };

  /** Returns the series that bypass the recorder. It omits a sum of zero, whereas k6's summary has every counter with a sample. */
  takeSeries(groupTags: Tags): Series[] {
    const series = [...this.#gauges.values()];
    this.#gauges.clear();
    for (const [metric, counter] of this.#counters) {
      if (counter.sum === 0 && !counter.isReported) series.push({ metric, tags: counter.tags, data: { kind: 'counter', sum: 0 } });
      counter.isReported = true;
    }
    return series.map((each) => ({ ...each, tags: { ...groupTags, ...each.tags } }));
  }

  /** k6 replaces the URL of a named request with its name, which cannot be checked. */
  #admit(url = ''): boolean {
    try {
      if (WEB_URL.test(url) && hostPortOf(url) !== null) this.#group.admitTarget(url);
      return true;
    } catch (error) {
      this.#events.onError(generatorCause(TARGET_REFUSED), (error as Error).message);
      return false;
    }
  }

  #keptTags(metric: MetricDeclaration, k6Tags: Tags): Tags {
    const kept: Record<string, string> = {};
    for (const [k6Tag, raw] of Object.entries(k6Tags)) {
      const tag = tagNameOf(k6Tag);
      if (!metric.tags?.includes(tag)) continue;
      const isSelected = this.#selectors.some(({ tags }) => tags[tag] === raw);
      const value = isSelected ? raw : withoutQuery(raw).slice(0, TAG_LENGTH_MAX);
      if (value === '' && !isSelected) continue;
      const values = this.#values.get(tag) ?? new Set();
      if (isSelected || values.size < TAG_VALUES_MAX) this.#values.set(tag, values.add(value));
      // A shortened value must not match a threshold that the original does not.
      const isMistaken = value !== raw && this.#selectors.some(({ tags }) => tags[tag] === value);
      Object.assign(kept, values.has(value) ? { [tag]: isMistaken ? `${value}?...` : value } : OVERFLOW_TAGS);
    }
    return kept;
  }

  #recorderOf({ name, kind }: MetricDeclaration, tags: Tags): RecordSample {
    const { recorder } = this.#group;
    switch (kind) {
      case 'trend': {
        const trend = recorder.trend(name, tags);
        return (value) => trend.record(value);
      }
      case 'counter': {
        const counter = recorder.counter(name, tags);
        const total = this.#counters.get(name) ?? { tags, sum: 0, isReported: false };
        this.#counters.set(name, total);
        return (value) => {
          counter.add(value);
          total.sum += value;
        };
      }
      case 'rate': {
        const rate = recorder.rate(name, tags);
        return (value) => rate.add(value !== 0);
      }
      case 'gauge':
        return isK6Metric(name) ? this.#levelRecorder(name, tags) : this.#gaugeRecorder(name, { ...tags, [SOURCE_TAG]: this.#source });
    }
  }

  #levelRecorder(name: string, tags: Tags): RecordSample {
    const gauge = this.#group.recorder.gauge(name, tags);
    return (value) => {
      gauge.add(value - (this.#levels.get(name) ?? 0));
      this.#levels.set(name, value);
    };
  }

  /** The recorder would repeat the value every second, which hides when it was set. */
  #gaugeRecorder(metric: string, tags: Tags): RecordSample {
    const key = seriesKey(metric, tags);
    return (last) => {
      const earlier = this.#gauges.get(key)?.data;
      const { min, max } = earlier?.kind === 'gauge' ? earlier : { min: last, max: last };
      this.#gauges.set(key, { metric, tags, data: { kind: 'gauge', last, min: Math.min(min, last), max: Math.max(max, last) } });
    };
  }

  #watcherOf(threshold: Threshold, { name, kind }: MetricDeclaration): RecordSample | null {
    const { onError } = this.#events;
    if (kind !== 'trend' || isK6Metric(name) || !needsNegativeValues(threshold)) return null;
    const example = `a negative value of ${name} counts as 0, so ${threshold.expressionText} cannot be evaluated; add an offset to the values`;
    return (value) => (value < 0 ? onError(generatorCause('negative-value'), example) : undefined);
  }

  #observerOf(name: string, k6Tags: Tags, tags: Tags): RecordSample | null {
    const { onError, onResponse } = this.#events;
    if (name === 'http_req_failed') return this.#responseObserver(k6Tags, tags);
    if (name === 'ws_sessions') return () => this.#observeHandshake(k6Tags);
    // Without a response callback, k6 does not judge responses.
    if (name === 'http_reqs' && k6Tags.expected_response === undefined) return () => onResponse(k6Tags.status !== '0');
    if (name === METRIC.dataSent) return (bytes) => (this.#hasSent = bytes > 0);
    if (name === METRIC.dataReceived) return (bytes) => (this.silentIterations += Number(this.#hasSent && bytes === 0));
    if (name === 'iterations') return () => (this.silentIterations = 0);
    if (name !== METRIC.checks) return this.#iterationObserver(name, k6Tags);
    return (value) => {
      this.#group.trace?.({ kind: 'check', name: k6Tags.check ?? '', passed: value !== 0, source: 'result', found: String(value !== 0) });
      if (value === 0) onError({ side: 'target', cause: `check-failed:${tags.check ?? 'other'}` }, `check failed: ${k6Tags.check}`);
    };
  }

  #iterationObserver(name: string, { scenario = '' }: Tags): RecordSample | null {
    const totals = this.iterations.get(scenario) ?? { completed: 0, dropped: 0, durationMs: 0, waitingMs: 0 };
    this.iterations.set(scenario, totals);
    if (WAITING_METRICS.includes(name)) return (ms) => (totals.waitingMs += ms);
    if (name === 'dropped_iterations') return (count) => (totals.dropped += count);
    if (name !== 'iteration_duration') return null;
    return (ms) => {
      totals.completed += 1;
      totals.durationMs += ms;
    };
  }

  /** k6 has no metric of failed handshakes, and tags one without a response with neither a status nor a reason. */
  #observeHandshake({ url = '', status = '0' }: Tags): void {
    const { onError, onResponse } = this.#events;
    const [cause, outcome] = status === '0' ? ['connect-failed', 'could not be opened'] : [`status-${status}`, `answered ${status}`];
    const isExpected = status === SWITCHING_PROTOCOLS || this.#isChecked(status);
    if (!isExpected) onError({ side: 'target', cause }, `${withoutQuery(url)} ${outcome}`);
    onResponse(isExpected, Number(status));
  }

  #isChecked(status: string | undefined): boolean {
    return this.#group.options.details?.checkedStatuses.includes(Number(status)) === true;
  }

  #responseObserver(k6Tags: Tags, { name }: Tags): RecordSample {
    const { onError, onResponse } = this.#events;
    return (failed) => {
      if (failed === 0) return onResponse(true);
      const { url = '', error, status } = k6Tags;
      const nameTags: Tags = name === undefined ? {} : { name };
      const errorTags = isInaccessible(Number(status)) ? { ...nameTags, ...INACCESSIBLE } : nameTags;
      if (isClientError(Number(status))) this.#group.recorder.counter(CLIENT_ERRORS.name, errorTags).add(1);
      if (error === undefined && this.#isChecked(status)) {
        this.#group.recorder.counter(INTENDED_REQUESTS.name, nameTags).add(1);
        return onResponse(true);
      }
      const cause = causeOfRequest(k6Tags);
      const request = name ?? withoutQuery(url);
      const address = WEB_URL.test(url) ? hostPortOf(url) : null;
      const example = error === undefined ? `${request} answered ${status}` : `${request}: ${error}`;
      onError(cause, example, { ...(name !== undefined && { request: name }), ...(address !== null && { address }) });
      if (cause.side === 'target') onResponse(false, Number(status));
    };
  }
}
