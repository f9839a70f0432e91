// What the summary says of faults and of the hosts that scouts watched. Times are milliseconds, and `atMs` counts from T0.

import type { Play, PlayHost } from '../../goblin/types.ts';
import type { MetricUnit, Tags } from '../stats-types.ts';

export interface FaultsSummary {
  /** How damage is told from noise, for people. */
  readonly method: string;
  /** Of the timeline: times of effects are off by up to this and a second. */
  readonly stepMs: number;
  readonly plays: readonly PlaySummary[];
  readonly searches: readonly SearchFinding[];
}

export interface PlaySummary extends Pick<Play, 'name' | 'type' | 'text' | 'isByHand' | 'round' | 'skipped'> {
  /** When it was applied, or else due; null = its time never came. */
  readonly atMs: number | null;
  /** Until the last host had healed; as planned where it was not applied. */
  readonly forMs: number;
  readonly hosts: readonly Pick<PlayHost, 'name' | 'state' | 'touched' | 'why' | 'commands'>[];
  /** Of the steady state afterwards; null = there is none, or the run ended before it was known. */
  readonly settled: { readonly isSteady: boolean; readonly atMs: number; readonly why: string } | null;
  /** Null = it was not applied. */
  readonly impact: Impact | null;
}

export interface Impact {
  /** unknown: there was too little load before it or under it to say. */
  readonly outcome: 'unfelt' | 'recovered' | 'not-recovered' | 'unknown';
  /** From when it was applied; null = there was none. */
  readonly firstEffectMs: number | null;
  /** From the first effect to the last. */
  readonly damageMs: number;
  /** From the healing; 0 = all was back by then; null = it never was, or nobody knows. */
  readonly recoveryMs: number | null;
  readonly sessions: SessionImpact;
  /** Of the target. */
  readonly errors: number;
  /** By their beginnings. */
  readonly damages: readonly Damage[];
  readonly groups: Felt;
  /** Of load nodes, by their label. */
  readonly regions: Felt;
  /** Felt: somebody in it had an error or dropped. Of the numbers, which are `meeting.index`, only the first. */
  readonly meetings: Felt & { readonly feltCount: number; readonly sparedCount: number };
  /** Hosts and services in the order in which they left their bands. */
  readonly cascade: readonly CascadeStep[];
  /** Other faults that were on, or not got over, meanwhile: what happened then counts for each. */
  readonly overlaps: readonly string[];
}

export interface SessionImpact {
  /** When it was applied, or begun while it was on. */
  readonly up: number;
  readonly dropped: number;
  readonly attempts: number;
  readonly failedStarts: number;
  readonly reconnected: number;
  readonly reconnectMs: { readonly p50: number; readonly p95: number; readonly max: number } | null;
}

/** Who had no load at the time is in neither. */
export interface Felt {
  readonly felt: readonly string[];
  readonly spared: readonly string[];
}

/** A figure outside its band. */
export interface Departure {
  /** `http_req_duration p95`, `errors/s` */
  readonly figure: string;
  readonly unit: MetricUnit;
  readonly before: number;
  readonly worst: number;
  /** From when the fault was applied. */
  readonly afterMs: number;
  readonly forMs: number;
}

export interface Damage extends Departure {
  readonly group: string;
  readonly kind: 'sessions' | 'errors' | 'latency' | 'throughput' | 'media';
}

export interface CascadeStep extends Departure {
  readonly host: string;
  /** A process, log or exporter; empty = the host itself. */
  readonly service: string;
}

export interface SearchRound {
  readonly round: number;
  readonly forMs: number;
  readonly hosts: number;
}

export interface SearchFinding {
  readonly name: string;
  /** The worst round that the service came back from, and the first that it did not; null = there was none. */
  readonly survived: SearchRound | null;
  readonly broke: SearchRound | null;
}

/** One figure of a host. Of several disks or interfaces: the highest share, or else the sum. */
export interface HostFigure {
  readonly host: string;
  /** A process, log or exporter; empty = the host itself. */
  readonly service: string;
  readonly metric: string;
  readonly unit: MetricUnit;
  /** Counters are told a second. */
  readonly kind: 'level' | 'counter';
}

/** While there was load. */
export interface HostSummary {
  readonly host: string;
  readonly labels: Tags;
  readonly isLost: boolean;
  /** That its scout has told of. */
  readonly seconds: number;
  readonly figures: readonly (Omit<HostFigure, 'host'> & { readonly mean: number; readonly max: number })[];
}

export interface HostColumn extends HostFigure {
  readonly values: readonly (number | null)[];
}
