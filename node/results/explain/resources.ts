// Finds the resources of servers that are at their limit, for findings and for `size`. It follows the USE method (Gregg,
// "Thinking Methodically about Performance", 2012): a resource is exhausted if its utilization is near its limit, if work
// queues for it, or if it has errors.

import { formatCount, formatNumber, formatValue } from '../../stats/units.ts';
import type { HostMetricInfo } from '../schemas/impact-types.ts';
import type { Resource } from '../schemas/incidents.ts';

/** One metric of a server during a period. Counters are per second. */
export interface ServerLevel extends HostMetricInfo {
  readonly typical: number;
  /** For a gauge, its highest value in the period. For `process_cpu`, its highest mean at any load. */
  readonly max: number;
  /** The mean at a lighter load, if there was one. */
  readonly usual: number | undefined;
}

export interface Exhaustion<Level extends ServerLevel> {
  readonly resource: Resource;
  /** The metric that shows it. */
  readonly level: Level;
  /** All the metrics that it covers, such as the gauges of one pool. */
  readonly covered: readonly Level[];
  /** False if the resource was just as exhausted at the lighter load. */
  readonly hasRisen: boolean;
  /** A clause with the figures. */
  readonly text: string;
}

/** Queues grow quickly above this utilization. */
const UTILIZATION_MIN = 0.85;
/** A utilization that rose by less was not raised by the load. */
const RISE_MIN = 0.1;
/** The helper threads of a single-threaded runtime, such as those of its garbage collector, add up to this many cores. */
const ONE_THREAD_CORES_MAX = 1.3;
/** A queue or an error rate must have grown by this factor. */
const GROWTH_MIN = 3;
const GAUGE = 'host_exporter_value';

type Limit = readonly [resource: Resource, exhaustedAt: number, subject: string, state: string];

/** The most specific metric of each resource comes first. For a counter, the level is a rate of errors. */
const LIMITS: Readonly<Record<string, Limit>> = {
  process_descriptors_used: ['descriptors', UTILIZATION_MIN, 'the open files', 'reached their limit'],
  host_cgroup_cpu: ['cpu', UTILIZATION_MIN, "the container's CPU", 'was at its limit'],
  host_cgroup_throttled: ['cpu', 0.25, "the container's CPU", 'was throttled'],
  host_cpu: ['cpu', UTILIZATION_MIN, 'the CPU', 'was saturated'],
  host_cpu_steal: ['cpu', 0.25, 'the CPU', 'was given to other guests'],
  host_oom_kills: ['memory', Number.MIN_VALUE, 'the kernel', 'killed processes for lack of memory'],
  host_cgroup_memory: ['memory', 0.95, "the container's memory", 'was at its limit'],
  host_memory: ['memory', 0.95, 'the memory', 'was used up'],
  host_cgroup_tasks: ['threads', UTILIZATION_MIN, "the container's processes and threads", 'reached their limit'],
  host_disk_used: ['disk', 0.99, 'a file system', 'was full'],
  host_disk_busy: ['disk', UTILIZATION_MIN, 'a disk', 'was saturated'],
  host_cpu_iowait: ['disk', 0.25, 'the CPU', 'waited for disks'],
  host_tcp_listen_drops: ['queue', 0.1, 'a full listen queue', 'dropped connections'],
  host_udp_drops: ['queue', 0.1, 'a socket', 'dropped datagrams'],
  host_pressure: ['queue', 0.5, 'processes', 'waited for CPU, memory or disks'],
};

/** Returns undefined for a metric without a known limit. */
export const exhaustionLevelOf = (metric: string): number | undefined => LIMITS[metric]?.[1];

/** Returns whether `exhaustionsOf` reads this metric. */
export const isResourceMetric = (metric: string): boolean => metric in LIMITS || [GAUGE, 'process_cpu', 'process_count'].includes(metric);

/** Only its name says what one of the user's own gauges measures. These words are those of common pools and exporters. */
const ROLE_WORDS = {
  queue: /^(wait(ing|ers?|s)?|pending|queued?|backlog|blocked)$/,
  limit: /^(max|maximum|limit|capacity|size)$/,
  usage: /^(busy|active|used|use|inuse|acquired|open|current|usage|utili[sz]ation)$/,
} as const;
type Role = keyof typeof ROLE_WORDS;
const ROLES = Object.keys(ROLE_WORDS) as Role[];
/** These web servers call their idle connections and workers "waiting". */
const IDLE_GAUGE = /(nginx|apache).*waiting/i;

/** The service of a gauge is the name of its exporter or source, followed by its own. */
const exporterOf = ({ service }: ServerLevel): string => service.split(' ', 1)[0]!;
const gaugeNameOf = ({ service }: ServerLevel): string => service.slice(service.indexOf(' ') + 1);

const wordsOf = (gauge: ServerLevel): string[] =>
  gaugeNameOf(gauge)
    .replace(/([a-z])([A-Z])/g, '$1_$2')
    .toLowerCase()
    .split(/[^a-z\d]+/)
    .filter((word) => word !== '' && word !== 'in');

function roleOf(gauge: ServerLevel): Role | undefined {
  const words = wordsOf(gauge);
  const role = ROLES.find((each) => words.some((word) => ROLE_WORDS[each].test(word)));
  const isQueueLimit = role === 'queue' && words.some((word) => /^(max|limit|capacity)$/.test(word));
  return isQueueLimit || IDLE_GAUGE.test(gauge.service) ? undefined : role;
}

/** The gauges of one pool have the same name apart from their role. */
const poolNameOf = (gauge: ServerLevel): string =>
  wordsOf(gauge)
    .filter((word) => !ROLES.some((role) => ROLE_WORDS[role].test(word)))
    .join('_');

function placeOf(level: ServerLevel): string {
  const { host, service, metric } = level;
  if (metric === GAUGE) return host === '' ? ` in ${exporterOf(level)}` : ` on ${host}`;
  return `${service === '' ? '' : ` of ${service}`}${host === '' ? '' : ` on ${host}`}`;
}

function figureText({ typical, usual, unit, kind }: ServerLevel, formatLevel = (value: number) => formatValue(value, unit)): string {
  const format = (value: number): string => (kind === 'counter' ? `${formatNumber(value)}/s` : formatLevel(value));
  const hasRisen = usual !== undefined && usual < typical && format(usual) !== format(typical);
  return `${format(typical)}${hasRisen ? `, up from ${format(usual)}` : ''}`;
}

const hasGrown = ({ typical, usual = 0 }: ServerLevel): boolean => typical > GROWTH_MIN * usual;
const hasRisenTo = ({ typical, usual = 0 }: ServerLevel, capacity: number): boolean => typical - usual >= RISE_MIN * capacity;

function exhaustedPool<Level extends ServerLevel>(gauges: readonly Level[]): Exhaustion<Level>[] {
  const [queue, usage, limit] = (['queue', 'usage', 'limit'] as const).map((role) => gauges.find((gauge) => roleOf(gauge) === role));
  const covered = gauges.filter((gauge) => roleOf(gauge) !== undefined);
  const capacity = usage?.unit === 'percent' ? 1 : (limit?.typical ?? 0);
  const isFull = usage !== undefined && capacity > 0 && usage.typical >= UTILIZATION_MIN * capacity && usage.max <= capacity;
  const hasWaiters = queue !== undefined && queue.typical >= 1;
  const hasNewWaiters = hasWaiters && hasGrown(queue);
  if (isFull) {
    const name = poolNameOf(usage);
    const subject = name === 'pool' || name === '' ? 'the pool' : `the pool "${name}"`;
    const used = usage.unit === 'percent' ? formatValue(usage.max, 'percent') : `${formatCount(usage.max)} of ${formatCount(capacity)}`;
    const text = `${subject}${placeOf(usage)} was full (${used}${hasWaiters ? `, with ${formatCount(queue.typical)} waiting` : ''})`;
    return [{ resource: 'pool', level: usage, covered, hasRisen: hasNewWaiters || hasRisenTo(usage, capacity), text }];
  }
  // Without a lighter load, a queue cannot be told from a backlog that is always there.
  if (!hasNewWaiters || queue.usual === undefined) return [];
  const text = `work queued${placeOf(queue)} (${gaugeNameOf(queue)} was ${figureText(queue)})`;
  return [{ resource: 'queue', level: queue, covered, hasRisen: true, text }];
}

function exhaustedLimit<Level extends ServerLevel>(level: Level): Exhaustion<Level>[] {
  const limit = LIMITS[level.metric];
  if (limit === undefined) return [];
  const [resource, exhaustedAt, subject, state] = limit;
  const isError = level.kind === 'counter';
  if (level.typical < exhaustedAt || (isError && !hasGrown(level))) return [];
  const text = `${subject}${placeOf(level)} ${state} (${figureText(level)})`;
  return [{ resource, level, covered: [level], hasRisen: isError || hasRisenTo(level, 1), text }];
}

/** A process with several busy threads can use one core by coincidence, but it then uses more at a higher load. */
function exhaustedCore<Level extends ServerLevel>(level: Level, all: readonly Level[]): Exhaustion<Level>[] {
  if (level.metric !== 'process_cpu') return [];
  const { host, service } = level;
  const processes = all.find((other) => other.metric === 'process_count' && other.host === host && other.service === service);
  const count = Math.max(1, Math.round(processes?.typical ?? 1));
  if (level.typical < UTILIZATION_MIN * count || level.max > ONE_THREAD_CORES_MAX * count) return [];
  const subject = count === 1 ? 'the process' : `each of the ${count} processes`;
  const cores = figureText(level, (value) => value.toFixed(2));
  const text = `${subject}${placeOf(level)} used one core, the limit of a single thread (cores in use: ${cores})`;
  return [{ resource: 'core', level, covered: [level], hasRisen: hasRisenTo(level, count), text }];
}

/** Work also queues when something behind the queue is slow, so pools and queues come last. */
export function exhaustionsOf<Level extends ServerLevel>(levels: readonly Level[]): Exhaustion<Level>[] {
  const gauges = levels.filter(({ metric }) => metric === GAUGE);
  const pools = Map.groupBy(gauges, (gauge) => JSON.stringify([gauge.host, exporterOf(gauge), poolNameOf(gauge)]));
  const bySpecificity = Object.keys(LIMITS).flatMap((name) => levels.filter(({ metric }) => metric === name));
  const limits = bySpecificity.flatMap(exhaustedLimit);
  const isExplainedPressure = ({ metric, host }: Level): boolean =>
    metric === 'host_pressure' && limits.some(({ resource, level }) => resource !== 'queue' && level.host === host);
  const all = [
    ...levels.flatMap((level) => exhaustedCore(level, levels)),
    ...limits.filter(({ resource }) => resource !== 'queue'),
    ...[...pools.values()].flatMap(exhaustedPool),
    ...limits.filter(({ resource, level }) => resource === 'queue' && !isExplainedPressure(level)),
  ];
  const byResource = Map.groupBy(all, ({ resource, level }) => JSON.stringify([resource, level.host, level.service]));
  return [...byResource.values()].map((same) => {
    const leading = same.find(({ hasRisen }) => hasRisen) ?? same[0]!;
    return { ...leading, covered: same.flatMap(({ covered }) => covered) };
  });
}
