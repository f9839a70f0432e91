// The faults of a scenario after validation. All of it is plain data without `undefined`: the operator signs a fault as it
// stands here, and a scout, which never sees the scenario, reads it from the log.

import type { Threshold } from '../report/threshold-syntax.ts';

export type Labels = Readonly<Record<string, string>>;

/** Who carries a fault out: scouts, nodes that carry load, or whoever coordinates at that moment. */
export type FaultActor = 'scout' | 'load' | 'coordinator';

/** How many of those that match. A share is from 0 to 1, and rounded up. */
export type HostPick = { readonly count: number } | { readonly share: number };

/** What is broken, where, and how long. */
export interface Fault {
  readonly name: string;
  readonly type: string;
  /** As they were written, not as the type's schema returns them: who carries the fault out parses them again. */
  readonly options: unknown;
  /** The type's sentence about these options. */
  readonly text: string;
  readonly actor: FaultActor;
  /** A node matches when it has all labels of any of these; `[{}]` = all do. */
  readonly where: readonly Labels[];
  readonly pick: HostPick;
  /** 0 for what happens once and has nothing to put back. */
  readonly forMs: number;
}

export type FaultTime =
  | { readonly kind: 'at'; readonly atMs: number }
  /** So long after that one is healed, and the steady state is back or was given up. */
  | { readonly kind: 'after-fault'; readonly fault: string; readonly waitMs: number }
  /** So long after all of these first held over the last `steadyOverMs`. */
  | { readonly kind: 'after-thresholds'; readonly thresholds: readonly Threshold[]; readonly waitMs: number };

/** The same fault again and worse, until the steady state does not come back or the bound is reached. */
export type FaultSearch =
  /** Twice as long each round. */
  | { readonly grow: 'for'; readonly forMsMax: number }
  /** One more host each round. */
  | { readonly grow: 'hosts'; readonly pickMax: HostPick };

export interface PlannedFault extends Fault {
  readonly when: FaultTime;
  readonly search: FaultSearch | null;
  /** From the healing: the steady state must be back by then. */
  readonly recoverMsMax: number;
}

export interface Timetable {
  readonly faults: readonly PlannedFault[];
  /** Must hold before each fault, and again after it. */
  readonly steady: readonly Threshold[];
  /** They are judged on so many of the last seconds. */
  readonly steadyOverMs: number;
  /** The load waits for so many scouts, and in any case for one for each fault that needs one. */
  readonly scoutsExpected: number;
}

export const FAULT_BOUNDS = {
  /** Of a scenario. */
  faultsMax: 100,
  /** Of one search. */
  roundsMax: 20,
} as const;

export const hasLabels = (labels: Labels, wanted: Labels): boolean =>
  Object.entries(wanted).every(([name, value]) => labels[name] === value);

export const isWhere = (labels: Labels, where: Fault['where']): boolean => where.some((wanted) => hasLabels(labels, wanted));

export const countOfPick = (pick: HostPick, matching: number): number =>
  Math.min(matching, 'count' in pick ? pick.count : Math.ceil(pick.share * matching - 1e-9));
