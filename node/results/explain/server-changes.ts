// Ranks the server metrics that left their normal range during an incident, by how likely each is the cause. A process that
// is gone comes before a resource that is used up, and that before a symptom such as a log line. A change on one host comes
// before the same change on many, because it explains why that host differs. A server that merely becomes idle is left out.

import { SCOUT_WINDOWS_TRACK } from '../../stats/metrics/host-metrics.ts';
import { mean } from '../../stats/numbers.ts';
import type { HostTracks } from '../measure/host-tracks.ts';
import { type HostSignal, hostSignals } from '../measure/impact/cascade.ts';
import {
  type DamageFinding,
  damageFindingsOf,
  deviationOf,
  isBaselinePoint,
  type TimeSpan,
  WINDOW_MS,
} from '../measure/signals/deviations.ts';
import { BASELINE_SAMPLES_MIN } from '../measure/signals/normal-range.ts';
import type { LoadedPoint } from '../measure/signals/signals.ts';
import type { ServerChange } from '../schemas/incidents.ts';
import { isWithin } from './onsets.ts';
import type { Pause } from './pauses.ts';
import { exhaustionLevelOf } from './resources.ts';
import { exhaustionsDuring, restartsDuring } from './server-levels.ts';

type HostFinding = DamageFinding<HostSignal>;

/** A cause can precede its effect, and a scout's second can end after that of a request. */
export const SERVER_LEAD_MS = 3000;
/** A balancer uses a restarted backend again only after its health checks pass, which takes up to this long by common defaults. */
const RESTART_LEAD_MS = 15_000;
/** A metric pulses with this fraction of the pauses if it is this many times as high as at any other time. */
const PULSES = { fractionMin: 0.75, ratioMin: 3 } as const;
/** The change of an exporter's gauge that counts, such as from 1 to 0. After a fault, only larger ones are listed. */
const GAUGE_CHANGE_MIN = 0.3;
/** A level must be outside its range for this fraction of the incident. */
const OVERLAP_MIN = 0.4;
const CHANGES_MAX = 12;

/** Events that end a service, the most specific first. */
const OUTAGES = ['host_oom_kills', 'process_stopped', 'process_count', 'process_restarts'];
/** Silence can also be a failure of the monitoring, so it ranks below a resource. */
const SILENCES = ['host_exporter_up', SCOUT_WINDOWS_TRACK];
const TIER = { exhausted: OUTAGES.length, resource: OUTAGES.length + 1, silence: OUTAGES.length + 2, symptom: OUTAGES.length + 3 } as const;
/** They follow the traffic, whatever its cause. */
const TRAFFIC = /_net_(in|out)$|^host_(proxy_(accepted|upstream|downstream)|cpu_busiest|sockets)$/;
/** They grow with the connections that wait for something else. */
const PER_CONNECTION = /^process_(descriptors|threads)$/;

export const isLog = ({ figure }: Pick<ServerChange, 'figure'>): boolean => figure === 'host_log_lines/s';
export const isOutage = ({ figure }: ServerChange): boolean => [...OUTAGES, ...SILENCES].includes(figure.replace(/\/s$/, ''));

/** Returns null for a change that says nothing about a cause. */
function tierOf({ signal: { metric, rule, unit }, episodes }: HostFinding): number | null {
  if (OUTAGES.includes(metric)) return OUTAGES.indexOf(metric);
  if (SILENCES.includes(metric)) return TIER.silence;
  const values = episodes.map(({ worst }) => worst);
  if (rule.worse === 'less') return metric === 'host_exporter_value' && Math.min(...values) === 0 ? TIER.symptom : null;
  if (TRAFFIC.test(metric)) return null;
  const level = exhaustionLevelOf(metric);
  if (level !== undefined && unit === 'percent') return Math.max(...values) >= level ? TIER.resource : null;
  return rule.isCount || PER_CONNECTION.test(metric) ? TIER.symptom : TIER.resource;
}

function overlapOf({ episodes, signal }: HostFinding, { fromMs, toMs }: TimeSpan): number {
  const overlapsMs = episodes.map((episode) =>
    Math.min(episode.outsideCount * signal.stepMs, Math.max(0, Math.min(toMs, episode.toMs) - Math.max(fromMs, episode.fromMs))),
  );
  return overlapsMs.reduce((sum, ms) => sum + ms, 0) / (toMs - fromMs);
}

const sizeOf = ({ band, episodes }: HostFinding): number =>
  Math.max(...episodes.map(({ worst }) => Math.abs(worst - band.usual))) / band.width;

/** An incident at the start of a run has no normal range, but a process is expected to run even then. */
function assumeRunning(signal: HostSignal, fromMs: number): HostSignal {
  if (signal.metric !== 'process_count') return signal;
  const { samples, stepMs } = signal;
  if (samples.filter(({ atMs }) => atMs + stepMs + WINDOW_MS <= fromMs).length >= BASELINE_SAMPLES_MIN) return signal;
  const assumed = Array.from({ length: 2 * BASELINE_SAMPLES_MIN }, () => ({ atMs: Number.NEGATIVE_INFINITY, value: 1, load: 0 }));
  return { ...signal, samples: [...assumed, ...samples] };
}

export interface ServerWindow extends TimeSpan {
  /** The normal points before the incident, and those from shortly before it until shortly after it. */
  readonly points: readonly LoadedPoint[];
  readonly stepMs: number;
  /** The load was above a knee. Many metrics rise with a load, so only one at its limit explains that. */
  readonly isOverload: boolean;
}

interface Candidate {
  readonly change: ServerChange;
  readonly tier: number;
  /** In widths of its normal range. */
  readonly size: number;
}

const keyOf = ({ host, service, figure }: Pick<ServerChange, 'host' | 'service' | 'figure'>): string =>
  JSON.stringify([host, service, figure]);

function deviatingMetrics(allTracks: readonly HostTracks[], window: ServerWindow): Candidate[] {
  const { points, stepMs, fromMs, toMs } = window;
  const period = { fromMs: fromMs - SERVER_LEAD_MS, toMs, untilMs: Number.POSITIVE_INFINITY, earlierFaults: [] };
  const signals = allTracks
    .flatMap((tracks) => hostSignals(tracks, points, stepMs, GAUGE_CHANGE_MIN))
    .map((signal) => assumeRunning(signal, period.fromMs));
  return damageFindingsOf(signals, period).flatMap((finding) => {
    const tier = tierOf(finding);
    const { host, service, metric, samples } = finding.signal;
    // Without an earlier sample, a counter is assumed to have been 0. That holds for restarts, but not for what follows the load.
    const hasBaseline = OUTAGES.includes(metric) || samples.some(({ atMs }) => isBaselinePoint(atMs, stepMs, period));
    if (tier === null || !hasBaseline) return [];
    const isEvent = tier < OUTAGES.length && finding.episodes[0]!.fromMs < toMs;
    if (!isEvent && overlapOf(finding, window) < OVERLAP_MIN) return [];
    return { change: { host, service, ...deviationOf(finding, window) }, tier, size: sizeOf(finding) };
  });
}

/** A load can excuse a deviation, but not a resource that it has used up. Such a resource replaces the deviations of its metrics. */
function withExhaustions(deviating: readonly Candidate[], allTracks: readonly HostTracks[], window: ServerWindow): Candidate[] {
  const { points, fromMs, toMs } = window;
  const before = { fromMs: points[0]?.atMs ?? fromMs, toMs: fromMs - SERVER_LEAD_MS };
  const exhausted = exhaustionsDuring(allTracks, window, before).filter(
    ({ hasRisen, level }) => hasRisen && !OUTAGES.includes(level.metric),
  );
  const covered = new Set(exhausted.flatMap((each) => each.covered.map(keyOf)));
  const candidates = exhausted.map(({ resource, text, level }, index): Candidate => {
    const { host, service, figure, unit, usual = level.typical, typical: worst } = level;
    const change = { host, service, figure, unit, before: usual, worst, afterMs: 0, forMs: Math.round(toMs - fromMs) };
    return { change: { ...change, exhaustion: { resource, text } }, tier: TIER.exhausted, size: -index };
  });
  return [...candidates, ...deviating.filter(({ change }) => !covered.has(keyOf(change)))];
}

/** A restart of a backend does not explain the trouble of its peers. */
function earlierRestarts(allTracks: readonly HostTracks[], { fromMs }: TimeSpan, suspects: readonly string[]): Candidate[] {
  const restarts = restartsDuring(allTracks, { fromMs: fromMs - RESTART_LEAD_MS, toMs: fromMs - SERVER_LEAD_MS }, fromMs);
  const relevant = restarts.filter(({ host }) => suspects.length === 0 || suspects.includes(host));
  return relevant.map((change) => ({ change, tier: OUTAGES.indexOf('process_restarts'), size: 0 }));
}

/** `suspects` are the backends that the responses point to. */
export function serverChangesOf(allTracks: readonly HostTracks[], window: ServerWindow, suspects: readonly string[]): ServerChange[] {
  const during = withExhaustions(deviatingMetrics(allTracks, window), allTracks, window);
  const named = new Set(during.map(({ change }) => keyOf(change)));
  const candidates = [...during, ...earlierRestarts(allTracks, window, suspects).filter(({ change }) => !named.has(keyOf(change)))];
  const peers = Map.groupBy(candidates, ({ change }) => keyOf({ ...change, host: '' }));
  const ranked = candidates.map(({ change, tier, size }) => {
    const hostCount = peers.get(keyOf({ ...change, host: '' }))!.length;
    const competesWithExhaustion = tier > TIER.exhausted && tier < TIER.symptom && !window.isOverload;
    const isUnsuspected = !suspects.includes(change.host);
    return { change, order: [competesWithExhaustion ? TIER.exhausted : tier, Number(isUnsuspected), hostCount, tier, -size] };
  });
  ranked.sort((left, right) => left.order.map((value, index) => value - right.order[index]!).find((sign) => sign !== 0) ?? 0);
  return ranked.slice(0, CHANGES_MAX).map(({ change }) => change);
}

/** Returns the metrics that rise with the pauses and at no other time. A level may only be a consequence, so it counts only without an event. */
export function pulsesOf(
  allTracks: readonly HostTracks[],
  pauses: readonly Pause[],
  points: readonly LoadedPoint[],
  stepMs: number,
): ServerChange[] {
  // A response is counted after the pause that delayed it, and a scout reads a paused exporter only afterward.
  const windows = pauses.map(({ fromMs, toMs, waitMs }) => ({ fromMs: fromMs - waitMs - WINDOW_MS, toMs: toMs + WINDOW_MS }));
  const signals = allTracks.flatMap((tracks) => hostSignals(tracks, points, stepMs, GAUGE_CHANGE_MIN));
  const pulses = signals.flatMap(({ host, service, metric, figure, unit, rule, samples }) => {
    if (rule.worse === 'less' || TRAFFIC.test(metric)) return [];
    const usual = samples.flatMap(({ atMs, value }) => (windows.some((window) => isWithin(window, atMs)) ? [] : value));
    const usualMax = Math.max(...usual);
    const peaks = windows.map((window) => Math.max(...samples.map(({ atMs, value }) => (isWithin(window, atMs) ? value : 0))));
    const levelMin = Math.max(PULSES.ratioMin * usualMax, usualMax + (rule.isCount ? 0 : rule.widthMin));
    if (usual.length === 0 || peaks.filter((peak) => peak > levelMin).length < PULSES.fractionMin * pauses.length) return [];
    const divisor = rule.isCount ? stepMs / 1000 : 1;
    const levels = { before: mean(usual) / divisor, worst: Math.max(...peaks) / divisor };
    const change = { host, service, figure, unit, ...levels, afterMs: 0, forMs: Math.round(pauses.at(-1)!.toMs - pauses[0]!.fromMs) };
    return { change, isEvent: rule.isCount === true || isOutage(change) };
  });
  const events = pulses.filter(({ isEvent }) => isEvent);
  const changes = (events.length > 0 ? events : pulses).map(({ change }) => change);
  return changes.sort((left, right) => Number(isLog(left)) - Number(isLog(right))).slice(0, CHANGES_MAX);
}
