// Finds what is wrong with a server for much of a run, and so never leaves a normal range: a resource that is used up, a
// level that grows steadily under constant load, and a host that differs from its peers.

import { mean, median } from '../../stats/numbers.ts';
import type { HostTracks } from '../measure/host-tracks.ts';
import { type HostSignal, hostSignals } from '../measure/impact/cascade.ts';
import type { LoadedPoint } from '../measure/signals/signals.ts';
import type { ServerChange } from '../schemas/incidents.ts';
import { longestConstantLoad } from './onsets.ts';
import type { Exhaustion } from './resources.ts';
import { exhaustionsDuring, type TrackLevel } from './server-levels.ts';

/** Longer runs are read in this many steps. */
const POINTS_MAX = 100;
const OBSERVED_MS_MIN = 20_000;
const GROWTH_PARTS = 5;
const GROWTH_FRACTION_MIN = 0.1;
/** A pool of connections may add fewer as it fills. */
const DESCRIPTORS_MIN = 25;
/** A cache that warms up slows down. Growth is steady if its second half is at least this fraction of its first. */
const LATE_GROWTH_MIN = 0.6;
const GROWING = /^(process_(memory|descriptors|threads|count)|host_(memory|swap|cgroup_memory|disk_used|exporter_value))$/;
/** Only its name tells a gauge that can leak from a clock or a counter. */
const LEAKING_GAUGE =
  /mem|heap|rss|byte|fds|file|conn|sock|queue|thread|routine|lag|backlog|pend|wait|session|activ|busy|open|size|length|depth|ready|unack|lock/i;
const TOTAL = /(total|seconds|sum)\b/i;
/** With two hosts, neither is the exception, and one may be a standby. */
const PEERS_MIN = 3;
const OUTLIER_RATIO_MIN = 3;
const OUTLIER_MEMORY_RATIO_MIN = 2;

export interface ServerState extends Pick<HostSignal, 'host' | 'service' | 'metric' | 'figure' | 'unit'> {
  readonly kind: 'saturation' | 'growth' | 'outlier';
  readonly value: number;
  /** For growth, the level at its start. For an outlier, the level of its peers. */
  readonly reference: number;
  /** The time over which it was observed. */
  readonly forMs: number;
  /** For saturation. */
  readonly exhaustion?: ServerChange['exhaustion'];
}

interface Series {
  readonly signal: HostSignal;
  /** Counters are per second. */
  readonly samples: readonly { readonly atMs: number; readonly value: number }[];
  /** The median of the second half, when the servers have warmed up. */
  readonly level: number;
}

function stateOf({ signal }: Series, kind: ServerState['kind'], value: number, reference: number, forMs: number): ServerState {
  const { host, service, metric, figure, unit } = signal;
  return { kind, host, service, metric, figure, unit, value, reference, forMs };
}

/** Compares the lowest value of each part, which a garbage collector's cycle does not affect. */
function growthOf(series: Series, constant: readonly LoadedPoint[]): ServerState[] {
  const { metric, service, rule, stepMs } = series.signal;
  const gauge = service.slice(service.indexOf(' '));
  if (!GROWING.test(metric) || (metric === 'host_exporter_value' && (!LEAKING_GAUGE.test(gauge) || TOTAL.test(gauge)))) return [];
  const samples = series.samples.filter(({ atMs }) => atMs >= constant[0]!.atMs && atMs <= constant.at(-1)!.atMs);
  if (samples.length * stepMs < OBSERVED_MS_MIN) return [];
  const partOf = (index: number): number => Math.floor((index * GROWTH_PARTS) / samples.length);
  const floors = [...Map.groupBy(samples, (_, index) => partOf(index)).values()].map((part) => Math.min(...part.map(({ value }) => value)));
  const [first = 0, , middle = 0, , last = 0] = floors;
  const isRising = floors.length === GROWTH_PARTS && floors.slice(1).every((floor, index) => floor > floors[index]!);
  const isLarge = last - first >= Math.max(metric === 'process_descriptors' ? DESCRIPTORS_MIN : rule.widthMin, GROWTH_FRACTION_MIN * first);
  if (!isRising || !isLarge || last - middle < LATE_GROWTH_MIN * (middle - first)) return [];
  return [stateOf(series, 'growth', samples.at(-1)!.value, samples[0]!.value, samples.length * stepMs)];
}

function outliersOf(peers: readonly Series[], forMs: number): ServerState[] {
  if (peers.length < PEERS_MIN) return [];
  const [top, second] = peers.toSorted((left, right) => right.level - left.level) as [Series, Series];
  const { rule, unit, stepMs } = top.signal;
  const differenceMin = rule.isCount ? rule.widthMin / Math.max(2, stepMs / 1000) : rule.widthMin;
  const ratioMin = unit === 'bytes' ? OUTLIER_MEMORY_RATIO_MIN : OUTLIER_RATIO_MIN;
  const isOutlier = top.level >= Math.max(ratioMin * second.level, second.level + differenceMin);
  return isOutlier ? [stateOf(top, 'outlier', top.level, second.level, forMs)] : [];
}

function seriesOf(signal: HostSignal): Series {
  const divisor = signal.rule.isCount ? signal.stepMs / 1000 : 1;
  const samples = signal.samples.map(({ atMs, value }) => ({ atMs, value: value / divisor }));
  const late = samples.slice(Math.floor(samples.length / 2)).map(({ value }) => value);
  return { signal, samples, level: signal.rule.isCount ? mean(late) : median(late) };
}

function saturationsOf(allTracks: readonly HostTracks[], loaded: readonly LoadedPoint[], stepMs: number): ServerState[] {
  const secondHalf = { fromMs: loaded[Math.floor(loaded.length / 2)]!.atMs, toMs: loaded.at(-1)!.atMs + stepMs };
  // Some pools count their idle connections as open. Such a pool is in use only if work waits for it, or if nobody measures that.
  const isIdlePool = ({ resource, covered }: Exhaustion<TrackLevel>): boolean =>
    resource === 'pool' && covered.some(({ max }) => max === 0);
  const exhausted = exhaustionsDuring(allTracks, secondHalf).filter((each) => !isIdlePool(each));
  return exhausted.map(({ resource, text, level: { host, service, metric, figure, unit, typical: value } }) => {
    const forMs = secondHalf.toMs - secondHalf.fromMs;
    return { kind: 'saturation', host, service, metric, figure, unit, value, reference: 0, forMs, exhaustion: { resource, text } };
  });
}

/** Returns growth first, then saturation, then outliers. */
export function serverStatesOf(allTracks: readonly HostTracks[], loaded: readonly LoadedPoint[], timelineStepMs: number): ServerState[] {
  const forMs = loaded.length * timelineStepMs;
  if (forMs < OBSERVED_MS_MIN) return [];
  const stride = Math.ceil(loaded.length / POINTS_MAX);
  const points = loaded.filter((_, index) => index % stride === 0 && index + stride <= loaded.length);
  const signals = allTracks.flatMap((tracks) => hostSignals(tracks, points, stride * timelineStepMs));
  const all = signals
    .filter(({ rule, metric }) => rule.worse === 'more' || metric === 'process_count')
    .map(seriesOf)
    .filter(({ samples }) => samples.length > 0);
  const constant = longestConstantLoad(points);
  // Hosts are peers in a metric of their own if they run the same services.
  const byHost = Map.groupBy(all, ({ signal }) => signal.host);
  const roles = new Map([...byHost].map(([host, series]) => [host, processesOf(series)]));
  const comparable = all.filter(({ signal }) => signal.service !== '' || roles.get(signal.host) !== '');
  const peers = Map.groupBy(comparable, ({ signal: { host, service, metric } }) => `${service || roles.get(host)}\u001f${metric}`);
  return [
    ...all.flatMap((series) => growthOf(series, constant)).sort((left, right) => ratioOf(right) - ratioOf(left)),
    ...saturationsOf(allTracks, loaded, timelineStepMs),
    ...[...peers.values()].flatMap((group) => outliersOf(group, forMs / 2)),
  ];
}

const processesOf = (series: readonly Series[]): string =>
  series.flatMap(({ signal: { metric, service } }) => (metric === 'process_count' ? service : [])).join();

const ratioOf = ({ value, reference }: ServerState): number => value / Math.max(1, reference);
