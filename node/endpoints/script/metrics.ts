// The metrics of scripts besides those of their clients, and the binding of the metrics that a script declares itself.

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { RATED_FAILURES } from '../../stats/metrics/excused-requests.ts';
import { SCRIPT_METRIC, SCRIPT_MISTAKES } from '../../stats/metrics/journey-metrics.ts';
import { SCRIPT_OPERATION_METRICS } from '../../stats/metrics/operation-metrics.ts';
import type { MetricDeclaration, MetricKind, Recorder, Tags } from '../../stats/stats-types.ts';
import { countRatedFailure, trackUsers } from './rated-failures.ts';

export const scriptMetrics: readonly MetricDeclaration[] = [
  ...SCRIPT_OPERATION_METRICS,
  {
    name: SCRIPT_METRIC.exceptions,
    kind: 'counter',
    unit: 'count',
    help: 'exceptions in the script, by location and by whether a failure of the target came before them',
    tags: ['location', 'after'],
    tagValues: { after: ['target-failure'] },
  },
  {
    name: 'script_tasks_aborted',
    kind: 'counter',
    unit: 'count',
    help: 'background tasks that an exception ended',
    remark: { of: METRIC.started, text: 'users lost a background task to an exception; catch TargetError in its loop' },
  },
  { name: SCRIPT_METRIC.namesDropped, kind: 'counter', unit: 'count', help: 'requests and operations beyond the limit on distinct names' },
  {
    name: SCRIPT_METRIC.mistakes,
    kind: 'counter',
    unit: 'count',
    help: 'probable mistakes of the script that change or hide its load, which the summary points out',
    tags: ['kind'],
    tagValues: { kind: Object.keys(SCRIPT_MISTAKES) },
  },
  { name: SCRIPT_METRIC.logLines, kind: 'counter', unit: 'count', help: 'calls of console.log and its siblings', tags: ['line'] },
  RATED_FAILURES,
];

/** An entry that a metric class of public.ts adds to the list of declarations. */
export interface DeclaredMetric extends MetricDeclaration {
  record?: (value: unknown, tags?: Tags) => void;
}

const DECLARATIONS_KEY = Symbol.for('quilt-swarm.metrics');

/** Returns a new list, which receives the metrics that scripts create until `stopDeclarations` is called. */
export function collectDeclarations(): DeclaredMetric[] {
  const declared: DeclaredMetric[] = [];
  Reflect.set(globalThis, DECLARATIONS_KEY, declared);
  return declared;
}

export const stopDeclarations = (): void => void Reflect.deleteProperty(globalThis, DECLARATIONS_KEY);

/** Further series are resolved for each sample, and the recorder's own limit applies to them. */
const CACHED_SERIES_MAX = 1000;

/** Returns the cached value of a key that the script chooses, and keeps the cache bounded. */
export function cached<Value>(cache: Map<string, Value>, key: string, create: () => Value): Value {
  const value = cache.get(key) ?? create();
  if (cache.size < CACHED_SERIES_MAX) cache.set(key, value);
  return value;
}

/** Identifies a set of tags. Throws if one of them is not declared, because no threshold could select it. */
export function tagsKey(tags: Tags | undefined, declared: readonly string[], where: string): string {
  let key = '';
  for (const name in tags) {
    if (!declared.includes(name)) throw new TypeError(`the tag ${name} is not declared: add it to ${where}`);
    if (typeof tags[name] !== 'string') throw new TypeError(`the tag ${name} must be a string, not ${String(tags[name])}`);
    key += `\n${name}=${tags[name]}`;
  }
  return key;
}

function seriesOf(recorder: Recorder, kind: MetricKind, name: string, tags: Tags | undefined): (value: number) => void {
  if (kind === 'trend') return recorder.trend(name, tags).record;
  if (kind === 'counter') return recorder.counter(name, tags).add;
  if (kind === 'gauge') return recorder.gauge(name, tags).set;
  const rate = recorder.rate(name, tags);
  return (value) => {
    rate.add(value === 1);
    countRatedFailure(recorder, name, value === 1, tags);
  };
}

export function bindMetric(metric: DeclaredMetric, recorder: Recorder): void {
  const { name, kind, tags: declared = [] } = metric;
  const series = new Map<string, (value: number) => void>();
  const where = `the tags of the metric ${name}`;
  if (kind === 'rate') trackUsers();
  metric.record = (value, tags) => {
    const number = typeof value === 'boolean' ? Number(value) : value;
    if (typeof number !== 'number' || (kind === 'rate' ? number !== 0 && number !== 1 : !Number.isFinite(number)))
      throw new TypeError(`${name} needs ${kind === 'rate' ? 'true or false' : 'a number'}, not ${String(value)}`);
    if (kind === 'trend' && number < 0) recorder.counter(SCRIPT_METRIC.mistakes, { kind: 'negative-value' }).add(1);
    cached(series, tagsKey(tags, declared, where), () => seriesOf(recorder, kind, name, tags))(number);
  };
}
