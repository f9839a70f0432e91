// Ranks the server metrics that left their normal range during an incident, by how likely each is the cause. A process that
// is gone comes before a resource that is used up, and that before a symptom such as a log line. A change on one host comes
// before the same change on many, because it explains why that host differs. A server that merely becomes idle is left out.

import { exhaustionLevelOf } from '../../stats/metrics/exhaustion.ts';
import { SCOUT_WINDOWS_TRACK } from '../../stats/metrics/host-metrics.ts';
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
import type { Incident } from '../schemas/incidents.ts';

export type ServerChange = Incident['servers'][number];
type HostFinding = DamageFinding<HostSignal>;

/** A cause can precede its effect, and a scout's second can end after that of a request. */
export const SERVER_LEAD_MS = 3000;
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

export const isOutage = ({ figure }: ServerChange): boolean => [...OUTAGES, ...SILENCES].includes(figure.replace(/\/s$/, ''));

/** Returns null for a change that says nothing about a cause. */
function tierOf({ signal: { metric, rule, unit }, episodes }: HostFinding): number | null {
  if (OUTAGES.includes(metric)) return OUTAGES.indexOf(metric);
  if (SILENCES.includes(metric)) return TIER.silence;
  const values = episodes.map(({ worst }) => worst);
  if (rule.worse === 'less') return metric === 'host_exporter_value' && Math.min(...values) === 0 ? TIER.symptom : null;
  if (TRAFFIC.test(metric)) return null;
  const level = exhaustionLevelOf(metric);
  if (level !== undefined) return Math.max(...values) >= level ? TIER.exhausted : unit === 'percent' ? null : TIER.resource;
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
}

/** `suspects` are the backends that the responses point to. */
export function serverChangesOf(allTracks: readonly HostTracks[], window: ServerWindow, suspects: readonly string[]): ServerChange[] {
  const { points, stepMs, fromMs, toMs } = window;
  const period = { fromMs: fromMs - SERVER_LEAD_MS, toMs, untilMs: Number.POSITIVE_INFINITY, earlierFaults: [] };
  const signals = allTracks
    .flatMap((tracks) => hostSignals(tracks, points, stepMs, GAUGE_CHANGE_MIN))
    .map((signal) => assumeRunning(signal, period.fromMs));
  const candidates = damageFindingsOf(signals, period).flatMap((finding) => {
    const tier = tierOf(finding);
    // Without an earlier sample, a counter is assumed to have been 0. That holds for restarts, but not for what follows the load.
    const { metric, samples } = finding.signal;
    if (!OUTAGES.includes(metric) && !samples.some(({ atMs }) => isBaselinePoint(atMs, stepMs, period))) return [];
    const isEvent = tier !== null && tier < OUTAGES.length && finding.episodes[0]!.fromMs < toMs;
    return tier !== null && (isEvent || overlapOf(finding, window) >= OVERLAP_MIN)
      ? { finding, tier, host: finding.signal.host, service: finding.signal.service, metric }
      : [];
  });
  const peers = Map.groupBy(candidates, ({ service, metric }) => `${service}\u001f${metric}`);
  const ranked = candidates.map((candidate) => {
    const { finding, tier, host, service, metric } = candidate;
    const hostCount = peers.get(`${service}\u001f${metric}`)!.length;
    const isResource = tier >= TIER.exhausted && tier < TIER.symptom;
    return { candidate, order: [isResource ? TIER.exhausted : tier, Number(!suspects.includes(host)), hostCount, tier, -sizeOf(finding)] };
  });
  ranked.sort((left, right) => left.order.map((value, index) => value - right.order[index]!).find((sign) => sign !== 0) ?? 0);
  return ranked.slice(0, CHANGES_MAX).map(({ candidate: { finding, host, service } }) => ({
    host,
    service,
    ...deviationOf(finding, window),
  }));
}
