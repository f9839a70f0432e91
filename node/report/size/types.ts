// A search for capacity as data: what was tried, and what follows from it. `Sizing` is size.json. A load is a number of
// endpoints at once, or of arrivals a second where all groups have a rate; throughput is requests a second that did not fail.

import type { ThresholdResult } from '../summary-types.ts';

export interface SearchRules {
  readonly from: number;
  readonly upTo: number;
  /** Endpoints come whole, rates do not. */
  readonly isWhole: boolean;
  /** The search ends when the gap is this share of what held. */
  readonly precision: number;
  /** Length of the stretch that is judged, and how long a load may take to give one. */
  readonly holdS: number;
  readonly patienceS: number;
}

export interface SearchPorts {
  /** The thresholds on these seconds from T0. */
  judge(fromS: number, untilS: number): readonly Judged[];
  /** Orders a load; answers when the change begins, and the first second that has all of it. */
  order(load: number): Change;
}

export interface Change {
  readonly beginS: number;
  readonly fullS: number;
}

export interface Judged extends ThresholdResult {
  /** Of a share: of how many. */
  readonly samples?: number;
  /** It has next to no samples at a steady load, as connecting has: all since the load began to change were judged. */
  readonly isRare?: true;
}

/** One second of all nodes. */
export interface Second {
  readonly throughputPerS: number;
  /** Mean over all requests; null = none was answered. */
  readonly latencyMs: number | null;
  readonly active: number;
  readonly started: number;
  readonly failed: number;
  /** Users that the plan wants and that are not there: they failed, or were done. */
  readonly absent: number;
  readonly cpuCores: number;
  /** Why the generator, and not the target, may have shaped it. */
  readonly tainted: readonly string[];
}

/** Only `broke` is held against the target. `unjudged`: a threshold had no samples. */
export type Outcome = 'held' | 'broke' | 'generator' | 'unsettled' | 'unjudged';

export interface Step {
  readonly load: number;
  readonly outcome: Outcome;
  /** Of one that held: in spite of what, if anything. */
  readonly why: string;
  /** It had to hold for as long as an answer must. Of two steps at one load the later counts. */
  readonly isConfirmation: boolean;
  /** What was judged, seconds from T0. The three figures below are of its last stretch. */
  readonly fromS: number;
  readonly untilS: number;
  readonly throughputPerS: number;
  readonly latencyMs: number | null;
  readonly cpuCores: number;
  readonly thresholds: readonly Judged[];
}

export type Ending = 'done' | 'not-recovered' | 'out-of-time' | 'interrupted' | 'swarm-failed';

/** With its 95 % interval. */
export interface Estimate {
  readonly value: number;
  readonly low: number;
  readonly high: number;
}

export interface Fit {
  /** Throughput of a load of one; contention; coherency. */
  readonly lambda: Estimate;
  readonly sigma: Estimate;
  readonly kappa: Estimate;
  /** The load of the highest throughput; null unless the steps show a peak near them. */
  readonly peakLoad: Estimate | null;
  /** Standard deviation of the steps from the curve, as a share. */
  readonly misfit: number;
  readonly curve: readonly (Estimate & { readonly load: number })[];
}

export interface Need {
  readonly load: number;
  /** How many times today's capacity that is; `low` is null where the target's limit was not found. */
  readonly times: { readonly low: number | null; readonly high: number };
  /** With the target as it is, by the law; null where the law has nothing to stand on. */
  readonly throughputPerS: Estimate | null;
  readonly isExtrapolated: boolean;
}

/** The part that each endpoint type has in the generator's processor time, or why that cannot be told. */
export type Split = { readonly shares: ReadonlyMap<string, Estimate> } | { readonly why: string };

export interface GeneratorSize {
  readonly load: number;
  /** Busy cores like those that were measured. */
  readonly cores: number;
  /** `share`: of several types, where it was measured. */
  readonly types: readonly { readonly type: string; readonly cores: number; readonly share?: Estimate }[];
  /** Why it was not: several types then share the measured sum as their declared costs do. */
  readonly whyDeclared?: string;
  /** `on`: the words for `launch`; null with the `problem`. */
  readonly machines: readonly { readonly place: string; readonly on: string | null; readonly problem?: string }[];
}

export interface Sizing {
  readonly sizingVersion: 1;
  readonly scenario: string;
  readonly unit: 'endpoints' | 'rate';
  readonly upTo: number;
  readonly ending: Ending;
  /** The highest load that held, and the lowest that did not. */
  readonly carries: Step | null;
  readonly limit: Step | null;
  readonly steps: readonly Step[];
  readonly fit: Fit | null;
  readonly need: Need | null;
  readonly generator: GeneratorSize | null;
  readonly notes: readonly string[];
}
