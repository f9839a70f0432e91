// The run metadata that a summary needs besides the statistics. The runtime derives it from the log, the scenario and
// the plan. Times named swarmMs are on the coordinator's clock, and the summary converts them to milliseconds since T0.

import type { MissingWindows } from '../../core/events.ts';
import type { Injection, StopBreach } from '../../core/fault-injection.ts';
import type { EndReason, NodeId } from '../../core/messages.ts';
import type { GroupStages } from '../../plan/named-stages.ts';
import type { NodeLossPolicy, ScaleCommand } from '../../plan/plan-types.ts';
import type { CommandSettings } from '../../plan/run-settings.ts';
import type { Pacing } from '../../plan/scenario-types.ts';
import type { DefaultThreshold } from '../../stats/default-thresholds.ts';
import type { StreamPolicies } from '../../stats/delivery-account.ts';
import type { CauseExample } from '../../stats/examples/cause-examples.ts';
import type { Tags, TypeMetrics } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import type { ArtifactsSummary, FileSummary, NodeSummary, VerdictReason } from '../schemas/summary-types.ts';
import type { Aggregate } from './aggregate.ts';
import type { Note } from './notes.ts';

export interface GroupFacts {
  readonly group: string;
  readonly type: string;
  /** Endpoint sessions scheduled from T0 to the end of the load (the whole plan for a completed run), after scale commands. */
  readonly sessionsDue: number;
  /** The scheduled sessions in shards for which no window was received. */
  readonly sessionsUnseen?: number;
  /** The scheduled sessions that were to start on a node while a fault had removed it. */
  readonly sessionsLostOnPurpose?: number;
  /** What the shards of lost nodes planned until they were reassigned. Times are from T0. */
  readonly lostLoad?: {
    readonly endpointMs: number;
    readonly endpoints: number;
    readonly fromMs: number;
    readonly toMs: number;
    /** The unfinished sessions of those shards that no node took over. */
    readonly sessionsNotResumed: number;
  };
  /** Highest planned number of active endpoints up to the end. */
  readonly activePeakPlanned: number;
  /** The requests that the scenario lists. Absent if code makes them. */
  readonly requestNames?: readonly string[];
  /** The meetings that the planned peak occupies. Absent if the group joins none. */
  readonly meetings?: number;
  readonly pacing?: Pacing;
  readonly streams?: StreamPolicies;
  readonly isImpaired?: true;
  /** The parts of the group whose impairment can cause losses, by their tag `network`. */
  readonly lossyNetworks?: readonly { readonly name: string; readonly share: number }[];
}

/** What a fault can do to the endpoints. */
export interface FaultReach {
  /** `network` can only delay and lose traffic. `peers` can only remove the endpoints that others talk to. */
  readonly effect: 'any' | 'network' | 'peers' | 'none';
  /** Absent if it is unknown which groups depend on what the fault hits. */
  readonly groups?: readonly string[];
  /** The fraction of those groups' endpoints. */
  readonly share: number;
  readonly recoverMsMax: number;
}

export interface InjectionFacts extends Injection {
  /** Absent in a run that was never evaluated. */
  readonly reach?: FaultReach;
}

export interface NodeFacts
  extends Pick<NodeSummary, 'name' | 'role' | 'isScout' | 'state' | 'isCoordinator' | 'isVoter' | 'labels' | 'cores'> {
  readonly node: NodeId;
  /** The author of the report no longer heard from the node, but no coordinator had declared it down. */
  readonly isPresumedLost?: true;
  /** What the node reported about itself, and its crashes. */
  readonly troubles?: string[];
  /** Last window number from the node's done entry, or 0 if there is none. */
  readonly windowLast: number;
  /** For a lost node, the swarm time of its `down`, which limits the length of its gap. */
  readonly lostAtSwarmMs?: number | null;
}

export interface EventFacts extends Pick<Note, 'level' | 'text'>, Partial<Pick<Note, 'kind' | 'spans'>> {
  readonly atSwarmMs: number;
}

/** End message of a run whose coordinator was lost before it evaluated the run. */
export const NOT_EVALUATED_MESSAGE = 'this run was never evaluated: its thresholds and planned load are unknown';

/** What the rules need and a run's windows may lack: the delivery of streams, and the generator's part of each latency. */
export type UnrecordedEvidence = 'delivery-account' | 'generator-delay';

export interface SummaryFacts extends CommandSettings {
  readonly runId: string;
  readonly scenario: string;
  /** host:port of the targets, with secrets masked. */
  readonly targets?: readonly string[];
  readonly version: string;
  /** See schemas/revision.ts. */
  readonly revision?: number;
  /** The rules draw no conclusion from the absence of these. */
  readonly unrecorded?: readonly UnrecordedEvidence[];
  /** The scenario was generated from the `options` of a script. */
  readonly isScript?: true;
  readonly planHash: string;
  readonly tags: Tags;
  readonly startedWallMs: number | null;
  /** T0 and the end of the load, in swarm time. Null if the run never started. */
  readonly t0SwarmMs: number | null;
  readonly endSwarmMs: number | null;
  readonly plannedDurationMs: number;
  /** Absent if the scenario has no warm-up. */
  readonly warmUpMs?: number;
  readonly end: EndReason;
  readonly endMessage: string;
  /** Set if the run ended as `unplaceable`. */
  readonly endCause?: VerdictReason['cause'];
  /** Set if a stop condition was breached. */
  readonly stopCondition?: StopBreach;
  readonly onNodeLoss: NodeLossPolicy;
  readonly groups: readonly GroupFacts[];
  readonly stages?: readonly GroupStages[];
  readonly meetingsPlanned: number;
  readonly meetingsProvisioned: number;
  /** Planned active endpoints at evenly spaced times from T0 (`curve` in planned-load.ts). May be empty. */
  readonly plannedCurve: {
    readonly stepMs: number;
    readonly total: readonly number[];
    readonly groups?: readonly { readonly name: string; readonly active: readonly number[] }[];
  };
  /** Metrics of each endpoint type used in the run. The summary adds the built-in metrics. */
  readonly types: readonly TypeMetrics[];
  readonly thresholds: readonly Threshold[];
  /** The replacements that the scenario sets. */
  readonly defaultThresholds?: readonly DefaultThreshold[];
  readonly stopConditions?: readonly Threshold[];
  readonly nodes: readonly NodeFacts[];
  /** The addresses or names of the enrolled hosts that took no part. */
  readonly absentHosts?: readonly string[];
  readonly missing: readonly MissingWindows[];
  readonly events: readonly EventFacts[];
  readonly contractBreaks: number;
  readonly teardownFailures: number;
  /** Description of the meetings that were not torn down, if there are any. */
  readonly meetingsLeft?: string;
  /** Why the teardown of the scenario or of a group failed or did not finish. */
  readonly teardownProblem?: string;
  readonly keepsExamples?: true;
  readonly causeExamples?: readonly CauseExample[];
  readonly faultsNotReverted: number;
  /** Fault injections in time order, with those that never started last. Absent in runs without faults. */
  readonly injections?: readonly InjectionFacts[];
  readonly startSkewMsP99: number | null;
  /** Name of the node that made this report without a coordinator. Absent in a report of the whole swarm. */
  readonly soleReporter?: string;
  /** The measurements end where their node left or was lost, and the other nodes were able to continue the run. */
  readonly isPartial?: true;
  /** A claim had a different winner than was assumed, and the run was too large to aggregate its windows again. */
  readonly hasMisjudgedClaims?: true;
  /** Replaces `soleReporter` if the report combines the windows of several such nodes, and lists their names. */
  readonly piecedFrom?: readonly string[];
  /** Operators' scale commands, in time order. */
  readonly orders?: readonly ScaleCommand[];
  /** Null means no limit. */
  readonly costUsdMax?: number | null;
  readonly files: readonly FileSummary[];
}

/** The contents of facts.json, as plain JSON data. With the stored windows, it is enough to rebuild the summary. */
export interface SavedFacts {
  readonly factsVersion: 1;
  readonly facts: SummaryFacts;
  /** Claims whose samples do not count, as `claimId node`. They are stored so that `report` need not replay the log to find the winners. */
  readonly claimsLost: readonly string[];
  /** Known only after the report is written, because the last node must upload first. */
  readonly artifacts?: ArtifactsSummary;
}

export function savedFacts(facts: SummaryFacts, aggregate: Pick<Aggregate, 'claimsJudged'>): SavedFacts {
  const claimsLost = [...aggregate.claimsJudged].filter(([, { isWinner }]) => !isWinner).map(([key]) => key);
  return { factsVersion: 1, facts, claimsLost: claimsLost.sort() };
}
