// Data types of a capacity search: the steps and the results derived from them. `Sizing` is the format of size.json. A
// load is a number of concurrent endpoints or meetings, or of arrivals per second if all groups have a rate. Throughput is
// successful requests per second.

import type { MetricUnit, Tags } from '../../../stats/stats-types.ts';
import type { Resource } from '../../schemas/incidents.ts';
import type { StreamDelivery, ThresholdResult } from '../../schemas/summary-types.ts';

export interface SearchConfig {
  readonly from: number;
  readonly upTo: number;
  /** True if the load is a number of endpoints or meetings, false if it is a rate. */
  readonly isWhole: boolean;
  /** The members of each meeting, if the load is a number of meetings. */
  readonly meetingSize?: number | undefined;
  /** The search ends when the remaining gap is this fraction of the load that held. */
  readonly precision: number;
  /** `holdS` is the length of the evaluated interval. `patienceS` is the maximum time to wait for a usable interval at one load. */
  readonly holdS: number;
  readonly patienceS: number;
}

/** What the default thresholds find in a step, and which losses the thresholds allow. */
export interface StepLosses {
  /** Describes requests that failed too often, or is null. */
  readonly failingRequests: string | null;
  /** Returns the fractions that may be lost. An open stream has no outcome yet, so by default its undelivered time has the same limit. */
  streamLimits(stream: Pick<StreamDelivery, 'group' | 'stream'>): { readonly streams: number; readonly time: number };
  /** The lowest fraction of a group's users that may fail. */
  readonly userLimit: number;
  allowsFailedUsers(load: number): boolean;
  /** Returns the causes of the target's errors since the load changed, the most frequent first. */
  errorCauses?(): readonly string[];
}

export interface SearchPorts {
  /** Users are counted from `beginS`, when the load changed, and everything else from `fromS`. */
  losses?(beginS: number, fromS: number, untilS: number): StepLosses;
  /** Evaluates the thresholds over this range of seconds after T0. */
  evaluate(fromS: number, untilS: number): readonly EvaluatedThreshold[];
  /** Sets the load. Returns the second in which the change begins and the first second at the full load. */
  setLoad(load: number): LoadChange;
}

export interface LoadChange {
  readonly beginS: number;
  readonly fullS: number;
}

export interface EvaluatedThreshold extends ThresholdResult {
  /** For a rate: the number of samples. */
  readonly samples?: number;
  /**
   * The metric has almost no samples at a steady load (e.g. connection setup), so all samples since the start of the
   * load change were evaluated.
   */
  readonly isRare?: true;
}

/** A part of the delivery account of one group and stream. `ended` counts the streams that ended, and `lost` the lost ones among them. */
export interface StreamSample extends Pick<StreamDelivery, 'group' | 'stream' | 'expectedMs' | 'deliveredMs'> {
  readonly ended: number;
  readonly lost: number;
}

/** One second of measurements, aggregated over all nodes. */
export interface SwarmSecond {
  readonly throughputPerS: number;
  /** Mean over all requests, or null if no request got a response. */
  readonly latencyMs: number | null;
  readonly active: number;
  readonly started: number;
  readonly failed: number;
  /** Planned users that are not active because they failed or finished. */
  readonly absent: number;
  readonly cpuCores: number;
  readonly streams?: readonly StreamSample[];
  /** Reasons why the generator, rather than the target, may have determined these values. */
  readonly tainted: readonly string[];
  /** The fraction of the nodes to which those reasons apply. Defaults to all. */
  readonly taintedFraction?: number;
}

/** Only `broke` counts against the target. `unjudged` means that a threshold had no samples. */
export type SearchStepOutcome = 'held' | 'broke' | 'generator' | 'unsettled' | 'unjudged';

export interface SearchStep {
  readonly load: number;
  readonly outcome: SearchStepOutcome;
  /** The reason for the outcome. For a step that held: its caveats, if any. */
  readonly why: string;
  /** For a step that broke: the causes of the target's errors, the most frequent first. */
  readonly causes?: readonly string[];
  /** The step had to hold for the full confirmation time. Of two steps at the same load, the later one counts. */
  readonly isConfirmation: boolean;
  /** The evaluated range, in seconds after T0. Throughput, latency and CPU usage describe its last interval. */
  readonly fromS: number;
  readonly untilS: number;
  readonly throughputPerS: number;
  readonly latencyMs: number | null;
  readonly cpuCores: number;
  readonly thresholds: readonly EvaluatedThreshold[];
}

export type SearchEndReason = 'done' | 'not-recovered' | 'out-of-time' | 'interrupted' | 'swarm-failed';

/** A value with its 95% confidence interval. */
export interface Estimate {
  readonly value: number;
  readonly low: number;
  readonly high: number;
}

export interface UslFit {
  /** Throughput at a load of 1 (lambda), contention (sigma) and coherency (kappa). */
  readonly lambda: Estimate;
  readonly sigma: Estimate;
  readonly kappa: Estimate;
  /** The load with the highest throughput, or null unless the peak is near the tested loads. */
  readonly peakLoad: Estimate | null;
  /** Relative standard deviation of the steps from the curve. */
  readonly misfit: number;
  readonly curve: readonly (Estimate & { readonly load: number })[];
}

export interface RequiredCapacity {
  readonly load: number;
  /** The load as a multiple of the current capacity. `low` is null if the target's limit was not found. */
  readonly times: { readonly low: number | null; readonly high: number };
  /** The USL prediction for the unchanged target, or null if the data does not support one. */
  readonly throughputPerS: Estimate | null;
  readonly isExtrapolated: boolean;
}

/** Each endpoint type's fraction of the generator's CPU time, or the reason why it could not be measured. */
export type CpuSplit = { readonly shares: ReadonlyMap<string, Estimate> } | { readonly why: string };

export interface GeneratorSize {
  readonly load: number;
  /** CPU cores in use, of the same kind as those measured. */
  readonly cores: number;
  /** `share` is the type's fraction of the CPU time. It is set if there are several types and it was measured. */
  readonly types: readonly { readonly type: string; readonly cores: number; readonly share?: Estimate }[];
  /** Why the fractions were not measured. The measured total is then split by the types' declared costs. */
  readonly whyDeclared?: string;
  /** `on` holds the arguments for `launch`. It is null if there is a `problem`. */
  readonly machines: readonly { readonly place: string; readonly on: string | null; readonly problem?: string }[];
}

export interface ExhaustedResource {
  /** `core` is a process at the limit of one thread, and `cpu` a host or container. */
  readonly resource: Resource;
  /** Empty if the series of a monitoring source names no host. */
  readonly host: string;
  /** The series that shows it, with its mean during the step. */
  readonly metric: string;
  readonly tags: Tags;
  readonly unit: MetricUnit;
  readonly value: number;
  readonly text: string;
}

export interface Bottleneck {
  /** The lowest load that broke and at which a resource was exhausted, or else the lowest load that broke. */
  readonly load: number;
  /** Whether any scout or monitoring source measured the servers at a load that broke. */
  readonly isMeasured: boolean;
  readonly resources: readonly ExhaustedResource[];
  /** The number of further resources. */
  readonly leftOut: number;
}

export interface Sizing {
  readonly sizingVersion: 1;
  readonly scenario: string;
  readonly unit: 'endpoints' | 'rate' | 'meetings';
  /** The members of each meeting, if the unit is `meetings`. */
  readonly meetingSize?: number | undefined;
  readonly upTo: number;
  readonly ending: SearchEndReason;
  /** `carries` is the highest load that held, and `limit` the lowest load that did not. */
  readonly carries: SearchStep | null;
  readonly limit: SearchStep | null;
  readonly steps: readonly SearchStep[];
  /** Absent if no load broke the target. */
  readonly bottleneck?: Bottleneck;
  readonly fit: UslFit | null;
  readonly need: RequiredCapacity | null;
  readonly generator: GeneratorSize | null;
  readonly notes: readonly string[];
}
