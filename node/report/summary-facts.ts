// What the summary needs beside the statistics: facts about the run that the runtime reads from the log's view, the
// scenario and the plan. Times named swarmMs are the coordinator's clock; the summary turns them into milliseconds from
// T0.

import type { MissingWindows } from '../core/events.ts';
import type { EndReason, NodeId, NodeLossPolicy } from '../core/messages.ts';
import type { Play } from '../goblin/types.ts';
import type { ScaleOrder } from '../plan/plan-types.ts';
import type { Aggregate } from './aggregate.ts';
import type { Note } from './notes.ts';
import type { Tags, TypeMetrics } from './stats-types.ts';
import type { ArtifactsSummary, FileSummary, Reason } from './summary-types.ts';
import type { Threshold } from './threshold-syntax.ts';

export interface GroupFacts {
  readonly group: string;
  readonly type: string;
  /** Endpoint lives due from T0 to the end of the load (the whole plan for a completed run), under scale orders. */
  readonly livesDue: number;
  /** Of these, in shards that no window tells of. */
  readonly livesUnseen?: number;
  /** Of those due, the ones that were to start on a node while a fault had removed it. */
  readonly livesLostOnPurpose?: number;
  /** Highest planned number of active endpoints up to the end. */
  readonly activePeakPlanned: number;
}

export interface NodeFacts {
  readonly node: NodeId;
  /** Short name for people. */
  readonly name: string;
  readonly role: 'load' | 'witness';
  readonly isScout?: true;
  readonly state: 'finished' | 'lost' | 'left';
  readonly isCoordinator: boolean;
  readonly isVoter?: true;
  readonly labels: Tags;
  readonly cores: number;
  /** From its done entry; 0 when it never said. */
  readonly windowLast: number;
  /** Swarm time of its `down`, for lost nodes: bounds the length of the gap it left. */
  readonly lostAtSwarmMs?: number | null;
}

export interface EventFacts extends Pick<Note, 'level' | 'text'>, Partial<Pick<Note, 'kind' | 'spans'>> {
  readonly atSwarmMs: number;
}

export interface SummaryFacts {
  readonly runId: string;
  readonly scenario: string;
  /** host:port of the targets, with secrets masked. Absent in runs of older versions. */
  readonly targets?: readonly string[];
  readonly version: string;
  readonly planHash: string;
  readonly tags: Tags;
  readonly startedWallMs: number | null;
  /** T0 and the end of the load, in swarm time; null when the run never started. */
  readonly t0SwarmMs: number | null;
  readonly endSwarmMs: number | null;
  readonly plannedDurationMs: number;
  readonly end: EndReason;
  readonly endMessage: string;
  /** Of a run that ended as `unplaceable`. */
  readonly endCause?: Reason['cause'];
  readonly onNodeLoss: NodeLossPolicy;
  readonly groups: readonly GroupFacts[];
  readonly meetingsPlanned: number;
  readonly meetingsProvisioned: number;
  /** Planned active endpoints at evenly spaced moments from T0 (planned.ts, `curve`); empty is allowed. */
  readonly plannedCurve: {
    readonly stepMs: number;
    readonly total: readonly number[];
    readonly groups?: readonly { readonly name: string; readonly active: readonly number[] }[];
  };
  /** Metrics by endpoint type used in the run; built-in metrics are added by the summary. */
  readonly types: readonly TypeMetrics[];
  readonly thresholds: readonly Threshold[];
  readonly nodes: readonly NodeFacts[];
  readonly missing: readonly MissingWindows[];
  readonly events: readonly EventFacts[];
  readonly contractBreaks: number;
  readonly teardownFailures: number;
  readonly faultsNotReverted: number;
  /** By their times, those that never came last; left out by runs without faults. */
  readonly plays?: readonly Play[];
  readonly startSkewMsP99: number | null;
  /** Of the node that made this report without a coordinator; left out in the report of the whole swarm. */
  readonly madeAloneBy?: string;
  /** A claim had another winner than was assumed (P3), and the run was too large to fold its windows again. */
  readonly hasMisjudgedClaims?: true;
  /** In its place, where a report has put together the windows of several such nodes: their names. */
  readonly piecedFrom?: readonly string[];
  /** By operators, in the order of their times; left out by runs before verdicts told them. */
  readonly orders?: readonly ScaleOrder[];
  /** Null = no limit; left out by runs before there was one. */
  readonly costUsdMax?: number | null;
  readonly files: readonly FileSummary[];
}

/**
 * facts.json: with it and the stored windows, the summary can be made again by anybody (P6). Plain data; JSON keeps all
 * of it.
 */
export interface SavedFacts {
  readonly factsVersion: 1;
  readonly facts: SummaryFacts;
  /**
   * Claims whose samples did not count, as `claimId node`: who won is read from the log, which `report` need not fold.
   */
  readonly claimsLost: readonly string[];
  /** Known only after the report was written: the last node had to upload first. */
  readonly artifacts?: ArtifactsSummary;
}

export function savedFacts(facts: SummaryFacts, aggregate: Pick<Aggregate, 'claimsJudged'>): SavedFacts {
  const claimsLost = [...aggregate.claimsJudged].filter(([, { isWinner }]) => !isWinner).map(([key]) => key);
  return { factsVersion: 1, facts, claimsLost: claimsLost.sort() };
}
