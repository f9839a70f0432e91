// Names the resources that ran out in a capacity search, by the USE method (Gregg, "Thinking Methodically about
// Performance", 2012): a resource is exhausted if its utilization is near its limit, if work queues for it, or if it has
// errors. The step that failed is compared with the lightest step, to see what the load used up.

import { exhaustionLevelOf } from '../../../stats/metrics/exhaustion.ts';
import { formatNumber, formatPercent, formatValue } from '../../../stats/units.ts';
import type { ServerSeries } from '../../judge/compare/server-series.ts';
import { HOST_TAGS } from '../../measure/host-tracks.ts';
import { latestStepPerLoad } from './search.ts';
import type { Bottleneck, ExhaustedResource, SearchStep } from './types.ts';

/** The series of one step, and the same series at the lightest load. */
interface Reading {
  readonly series: ServerSeries;
  readonly lightest: ServerSeries | undefined;
}

type Finding = Pick<ExhaustedResource, 'resource' | 'text'> & { readonly series: ServerSeries; readonly isFromLoad: boolean };
type Resource = ExhaustedResource['resource'];

/** Queues grow quickly above this utilization. */
const UTILIZATION_MIN = 0.85;
/** A utilization that rose by less than this was not caused by the load. */
const RISE_MIN = 0.1;
/** The helper threads of a single-threaded runtime, such as those of its garbage collector, add up to this many cores. */
const ONE_THREAD_CORES_MAX = 1.3;
/** A queue or an error rate must have grown by this factor. */
const GROWTH_MIN = 3;
const RESOURCES_MAX = 5;

/** The resource and its description. */
const UTILIZATIONS: Readonly<Record<string, readonly [Resource, string]>> = {
  process_descriptors_used: ['descriptors', 'the use of the limit on open files'],
  host_cgroup_cpu: ['cpu', "the use of the container's CPU limit"],
  host_cgroup_throttled: ['cpu', "the throttling of the container's CPU"],
  host_cpu: ['cpu', 'the CPU utilization'],
  host_cgroup_memory: ['memory', "the use of the container's memory limit"],
  host_memory: ['memory', 'the use of memory'],
  host_cgroup_tasks: ['threads', "the use of the container's process and thread limit"],
  host_disk_busy: ['disk', 'the utilization of the busiest disk'],
};

const ERRORS: Readonly<Record<string, readonly [Resource, string]>> = {
  host_oom_kills: ['memory', 'kills for lack of memory'],
  host_tcp_listen_drops: ['queue', 'connections dropped at a full listen queue'],
  host_udp_drops: ['queue', 'datagrams dropped at a socket'],
};

/** Only its name says what one of the user's own gauges measures. These words are those of common pools and exporters. */
const ROLE_WORDS = {
  queue: /^(wait(ing|ers?|s)?|pending|queued?|backlog|blocked)$/,
  limit: /^(max|maximum|limit|capacity|size)$/,
  usage: /^(busy|active|used|use|inuse|acquired|open|current|usage|utili[sz]ation)$/,
} as const;
type Role = keyof typeof ROLE_WORDS;

const hostOf = ({ tags }: ServerSeries): string => HOST_TAGS.map((tag) => tags[tag]).find((value) => value !== undefined) ?? '';
const keyOf = ({ metric, tags }: ServerSeries): string => JSON.stringify([metric, tags]);
const isOwnGauge = ({ metric, tags }: ServerSeries): boolean =>
  metric === 'host_exporter_value' || (tags.source !== undefined && !metric.startsWith('host_'));

/** For example `pool_waiting`, or `connections{waiting}` for a query with several series. */
function gaugeName({ metric, tags }: ServerSeries): string {
  if (tags.source === undefined) return tags.metric ?? metric;
  const values = Object.entries(tags).flatMap(([tag, value]) => ([...HOST_TAGS, 'source', 'job'].includes(tag) ? [] : value));
  return values.length === 0 ? metric : `${metric}{${values.join(',')}}`;
}

const wordsOf = (series: ServerSeries): string[] =>
  gaugeName(series)
    .replace(/([a-z])([A-Z])/g, '$1_$2')
    .toLowerCase()
    .split(/[^a-z\d]+/)
    .filter((word) => word !== '' && word !== 'in');

function roleOf(series: ServerSeries): Role | undefined {
  const roles = (Object.keys(ROLE_WORDS) as Role[]).filter((role) => wordsOf(series).some((word) => ROLE_WORDS[role].test(word)));
  return roles.includes('queue') && wordsOf(series).some((word) => /^(max|limit|capacity)$/.test(word)) ? undefined : roles[0];
}

/** The gauges of one pool are on one host, and have the same name apart from their role. */
function poolOf(series: ServerSeries): string {
  const stem = wordsOf(series).filter((word) => !Object.values(ROLE_WORDS).some((pattern) => pattern.test(word)));
  return JSON.stringify([hostOf(series), series.tags.exporter, series.tags.source, stem]);
}

function placeOf(series: ServerSeries): string {
  const [host, { process: service, source }] = [hostOf(series), series.tags];
  return `${service === undefined ? '' : `${service} `}${host === '' ? `in ${source}` : `on ${host}`}`;
}

const riseText = ({ series, lightest }: Reading, format: (value: number) => string): string =>
  `${format(series.mean)}${lightest === undefined ? '' : ` (${format(lightest.mean)} at the lightest load)`}`;

const hasGrown = ({ series, lightest }: Reading): boolean => series.mean > GROWTH_MIN * (lightest?.mean ?? 0);

function poolFinding(gauges: readonly Reading[]): Finding[] {
  const [queue, usage, limit] = (['queue', 'usage', 'limit'] as const).map((role) => gauges.find(({ series }) => roleOf(series) === role));
  const capacity = usage?.series.unit === 'percent' ? 1 : (limit?.series.mean ?? 0);
  const isFull = usage !== undefined && capacity > 0 && usage.series.mean >= UTILIZATION_MIN * capacity && usage.series.max <= capacity;
  const hasWaiters = queue !== undefined && queue.series.mean >= 1 && hasGrown(queue);
  const leading = hasWaiters ? queue : isFull ? usage : undefined;
  if (leading === undefined) return [];
  const textOf = (gauge: Reading): string =>
    `${gaugeName(gauge.series)} was ${riseText(gauge, (value) => formatValue(value, gauge.series.unit))}`;
  const usageText = usage && `${gaugeName(usage.series)} was ${formatValue(usage.series.mean, usage.series.unit)}`;
  const limitText = limit === undefined ? '' : ` of ${formatValue(limit.series.mean, limit.series.unit)}`;
  const figures = [usageText === undefined ? [] : usageText + limitText, hasWaiters ? textOf(queue) : []].flat().join(', and ');
  const isFromLoad = hasWaiters || leading.series.mean - (leading.lightest?.mean ?? 0) >= RISE_MIN * capacity;
  const subject = isFull ? 'A pool was full' : 'Work queued';
  return [
    { resource: isFull ? 'pool' : 'queue', series: leading.series, isFromLoad, text: `${subject} ${placeOf(leading.series)}: ${figures}` },
  ];
}

const EXHAUSTED: Readonly<Partial<Record<Resource, string>>> = {
  cpu: 'The CPU was saturated',
  memory: 'Memory ran out',
  descriptors: 'Descriptors ran out',
  threads: 'Threads ran out',
  disk: 'A disk was saturated',
};

function hostFinding(reading: Reading): Finding[] {
  const { series, lightest } = reading;
  const where = `${series.tags.process === undefined ? '' : 'for '}${placeOf(series)}`;
  const [resource, description] = UTILIZATIONS[series.metric] ?? ERRORS[series.metric] ?? [];
  const exhaustedAt = exhaustionLevelOf(series.metric) ?? UTILIZATION_MIN;
  const isError = series.kind === 'counter';
  if (resource === undefined || !(isError ? hasGrown(reading) : series.mean >= exhaustedAt)) return [];
  const figure = isError
    ? `${description} per second were ${riseText(reading, formatNumber)}`
    : `${description} was ${riseText(reading, formatPercent)}`;
  const isFromLoad = isError || series.mean - (lightest?.mean ?? 0) >= RISE_MIN;
  return [{ resource, series, isFromLoad, text: `${EXHAUSTED[resource] ?? 'A queue overflowed'} ${where}: ${figure}` }];
}

/** A process with several busy threads can use one core by coincidence, but it then uses more at a higher load. */
function oneCoreFinding(reading: Reading, step: readonly ServerSeries[], allSteps: readonly ServerSeries[]): Finding[] {
  const { series, lightest } = reading;
  if (series.metric !== 'process_cpu') return [];
  const countSeries = step.find((other) => keyOf(other) === keyOf({ ...series, metric: 'process_count' }));
  const count = Math.max(1, Math.round(countSeries?.mean ?? 1));
  const highest = Math.max(...allSteps.filter((other) => keyOf(other) === keyOf(series)).map((other) => other.mean));
  if (series.mean < UTILIZATION_MIN * count || highest > ONE_THREAD_CORES_MAX * count) return [];
  const subject = count === 1 ? 'A process was' : `Each of ${count} processes was`;
  const text = `${subject} at one core, the limit of a single thread: the cores used by ${placeOf(series)} were ${riseText(reading, formatNumber)}`;
  return [{ resource: 'core', series, isFromLoad: series.mean - (lightest?.mean ?? 0) >= RISE_MIN * count, text }];
}

/** Returns null if no load broke the target. `seriesAt` returns what was measured on the servers during a step. */
export function bottleneckOf(steps: readonly SearchStep[], seriesAt: (step: SearchStep) => readonly ServerSeries[]): Bottleneck | null {
  const measured = latestStepPerLoad(steps)
    .sort((left, right) => left.load - right.load)
    .map((step) => ({ step, all: seriesAt(step) }));
  const broken = measured.filter(({ step }) => step.outcome === 'broke');
  if (broken.length === 0) return null;
  const allSteps = measured.flatMap(({ all }) => all);
  const lightestStep = measured.find(({ step }) => step.outcome === 'held');
  const lightest = new Map(lightestStep?.all.map((series) => [keyOf(series), series]));
  const candidates = broken.map(({ step, all }) => {
    const readings = all.map((series) => ({ series, lightest: lightest.get(keyOf(series)) }));
    const pools = Map.groupBy(
      readings.filter(({ series }) => isOwnGauge(series)),
      ({ series }) => poolOf(series),
    );
    // A saturated CPU makes work queue in the pools behind it, so it comes first.
    const findings = [
      ...readings.flatMap((reading) => oneCoreFinding(reading, all, allSteps)),
      ...readings.flatMap(hostFinding),
      ...[...pools.values()].flatMap(poolFinding),
    ];
    return { load: step.load, findings };
  });
  const fromLoad = candidates.map(({ load, findings }) => ({ load, findings: findings.filter(({ isFromLoad }) => isFromLoad) }));
  // Just above the capacity, a resource may not look exhausted yet. One that was exhausted all along is named only if no other is.
  const { load, findings } = [...fromLoad, ...candidates].find((candidate) => candidate.findings.length > 0) ?? candidates[0]!;
  const resources = findings.slice(0, RESOURCES_MAX).map(({ resource, series, text }): ExhaustedResource => {
    const { metric, tags, unit, mean: value } = series;
    return { resource, host: hostOf(series), metric, tags, unit, value, text: `${text}.` };
  });
  const isMeasured = broken.some(({ all }) => all.length > 0);
  return { load, isMeasured, resources, leftOut: findings.length - resources.length };
}
