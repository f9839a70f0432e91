// Types of a scenario's faults after validation. They are plain data without `undefined`, because the operator signs a
// fault in this form, and a scout, which never sees the scenario, reads it from the log.

import type { Threshold } from '../stats/threshold-syntax.ts';

export type Labels = Readonly<Record<string, string>>;

/** The kind of node that executes a fault: a scout, a load node, or the current coordinator. */
export type FaultActor = 'scout' | 'load' | 'coordinator';

/** How many of the matching hosts to select. `share` is a fraction from 0 to 1, and the result is rounded up. */
export type HostPick = { readonly count: number } | { readonly share: number };

/** A fault: its type, its hosts and its duration. */
export interface Fault {
  readonly name: string;
  readonly type: string;
  /** The options as written, not as parsed by the type's schema. The executor parses them again. */
  readonly options: unknown;
  /** A description of these options, produced by the fault type. */
  readonly text: string;
  readonly actor: FaultActor;
  /** A node matches if it has all labels of any one element. `[{}]` matches every node. */
  readonly where: readonly Labels[];
  readonly pick: HostPick;
  /** Duration, or 0 for a one-time action that has nothing to revert. */
  readonly forMs: number;
}

export type FaultTime =
  | { readonly kind: 'at'; readonly atMs: number }
  /** `waitMs` after that fault is healed, and the steady state has recovered or timed out. */
  | { readonly kind: 'after-fault'; readonly fault: string; readonly waitMs: number }
  /** `waitMs` after that fault was applied, whether or not the steady state holds. */
  | { readonly kind: 'during-fault'; readonly fault: string; readonly waitMs: number }
  /** `waitMs` after all of these thresholds first held over the last `steadyWindowMs`. */
  | { readonly kind: 'after-thresholds'; readonly thresholds: readonly Threshold[]; readonly waitMs: number };

/** Repeats a fault with increasing severity, until the steady state does not recover or the limit is reached. */
export type FaultSearch =
  /** Doubles the duration each round. */
  | { readonly grow: 'for'; readonly forMsMax: number }
  /** One more host each round. */
  | { readonly grow: 'hosts'; readonly pickMax: HostPick };

export interface PlannedFault extends Fault {
  readonly when: FaultTime;
  readonly search: FaultSearch | null;
  /** Time after healing within which the steady state must recover. */
  readonly recoverMsMax: number;
}

/** Thresholds that must hold over the last `windowMs`. The first breach heals all faults and ends the load. */
export interface StopConditions {
  readonly thresholds: readonly Threshold[];
  readonly windowMs: number;
}

export interface FaultSchedule {
  readonly faults: readonly PlannedFault[];
  /** Thresholds that must hold before each fault, and again after it. */
  readonly steady: readonly Threshold[];
  /** Length of the trailing interval over which the steady state is evaluated. */
  readonly steadyWindowMs: number;
  /** Number of scouts that the load waits for. It also waits for a matching scout for each fault that needs one. */
  readonly scoutsExpected: number;
  /** Absent without stop conditions. */
  readonly stop?: StopConditions;
}

/** The default of `recoverWithin`, which also applies to manual faults. */
export const RECOVER_MS_DEFAULT = 60_000;

export const FAULT_LIMITS = {
  /** Per scenario. */
  faultsMax: 100,
  /** Per search. */
  roundsMax: 20,
} as const;

export const hasLabels = (labels: Labels, required: Labels): boolean =>
  Object.entries(required).every(([name, value]) => labels[name] === value);

/** True if the labels match, or could once the labels named in `commandLabels` have been read. */
export const mayMatchWhere = (labels: Labels, commandLabels: readonly string[], where: Fault['where']): boolean =>
  where.some((required) => Object.entries(required).every(([name, value]) => labels[name] === value || commandLabels.includes(name)));

export const matchesWhere = (labels: Labels, where: Fault['where']): boolean => where.some((required) => hasLabels(labels, required));

export const pickCount = (pick: HostPick, matching: number): number =>
  Math.min(matching, 'count' in pick ? pick.count : Math.ceil(pick.share * matching - 1e-9));
