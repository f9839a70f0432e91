// The facts about a run from which its verdict is computed.

import type { StopBreach } from '../../core/fault-injection.ts';
import type { EndReason } from '../../core/messages.ts';
import type { NodeLossPolicy } from '../../plan/plan-types.ts';
import type { ErrorCount } from '../../stats/stats-types.ts';
import type { Outage } from '../measure/outages.ts';
import type { ThresholdResult, Verdict, VerdictReason } from '../schemas/summary-types.ts';
import type { TaintCause } from '../schemas/taint-causes.ts';
import type { FaultReasons } from './fault-reasons.ts';
import type { MissingLoad } from './missing-load.ts';

export type Declaration = NonNullable<Verdict['declarations']>[number];

/** The reasons that blame the target. */
export const TARGET_CODES = [
  'not-in',
  'stopped-answering',
  'request-lost',
  'transport-lost',
  'stream-lost',
  'request-stopped',
  'requests-failed',
  'downtime',
] as const;
export type TargetCode = (typeof TARGET_CODES)[number];

/** What the default thresholds found. An empty text means nothing. */
export interface TargetFindings {
  readonly failures: Readonly<Partial<Record<TargetCode, string>>>;
  /** The breaches that only add a note. */
  readonly unenforced?: string;
  /** The losses that a default threshold could not judge. */
  readonly unjudged?: string;
  readonly allowedLosses: string;
  readonly degradedStreams: string;
  readonly remarks: readonly string[];
  /** The lines that would allow the failures. */
  readonly declarations: readonly Declaration[];
}

export interface GroupVerdictFacts {
  readonly group: string;
  readonly type?: string;
  /** Endpoint sessions that were due before the end, and those that started. A restart does not make up for a session that never ran. */
  readonly sessionsDue: number;
  readonly sessionsStarted: number;
  /** Sessions that failed to join. */
  readonly sessionsFailed: number;
  /** Null if no load was missing. */
  readonly missing: MissingLoad | null;
  /** Additional fraction of the planned load that was missing because faults stopped nodes. */
  readonly lostOnPurposeShare?: number;
  /** Endpoints that left while waiting for a response from the target. */
  readonly unanswered: number;
  readonly outages: readonly Outage[];
  /** Description of the most frequent error, or empty if there was none. */
  readonly errorSummary: string;
}

export interface RunVerdictFacts {
  readonly end: EndReason;
  readonly endMessage: string;
  readonly endCause?: VerdictReason['cause'];
  /** A script aborted the run. The load may have ended before the coordinator learned of it. */
  readonly abortReason?: string | undefined;
  readonly stopCondition?: StopBreach | undefined;
  readonly soleReporter?: string | undefined;
  readonly isPartial?: true | undefined;
  readonly piecedFrom?: readonly string[] | undefined;
  readonly thresholds: readonly ThresholdResult[];
  readonly groups: readonly GroupVerdictFacts[];
  /** Description of the groups whose connection pool may have caused the run's failure. */
  readonly exhaustedPools?: string;
  /** Set if connections that EC2 dropped may have caused the run's failure. */
  readonly droppedConnections?: string;
  readonly thresholdWarnings?: readonly string[];
  readonly onNodeLoss: NodeLossPolicy;
  readonly nodeTroubles?: readonly string[];
  /** The number of load nodes in the roster, and the number of them that were lost. */
  readonly nodesLoad: number;
  readonly nodesLost: number;
  /** Lost nodes that were declared lost before the load ended. */
  readonly nodesLostUnderLoad: number;
  /** A node died under load, even if it was restarted or declared lost only after the load had ended. */
  readonly hasNodeDied?: boolean;
  /** The names of the load nodes that were declared lost under load, and then came back. */
  readonly returnedNodes?: readonly string[];
  /** A load node left gracefully before the run ended. */
  readonly hasNodeLeft?: boolean;
  readonly windows: number;
  readonly taintedShare: number;
  /** The tainted windows were so few and so slightly late that they cast no doubt on a pass. */
  readonly isBrieflyLate?: boolean;
  /** The run has a failure that those windows cannot explain. */
  readonly isFailureCertain?: boolean;
  /** The most frequent cause of the tainted windows, if the nodes measured one. */
  readonly taintCause?: TaintCause | undefined;
  /** Windows that surviving nodes will never deliver, and seconds of data lost with dead nodes (null if unknown). */
  readonly windowsMissing: number;
  readonly lostSeconds: number | null;
  /** A claim was lost after its samples had been summed with those of other nodes (P3). */
  readonly hasInseparableClaims?: boolean;
  /** Load for which there is no window may have run nevertheless. */
  readonly isLoadUnknown?: boolean;
  readonly contractBreaks: number;
  /** Description of the exceptions in scripts, or empty if there were none. */
  readonly scriptErrors?: string;
  /** The cause with which the target made a k6 script's setup or teardown fail. */
  readonly hookFailure?: string | undefined;
  /** Exceptions of k6 scripts that an earlier error of the target may have caused. */
  readonly ambiguousExceptions?: readonly ErrorCount[];
  /** Number of generator errors of any other cause. */
  readonly generatorErrors: number;
  /** Description of their most frequent causes. */
  readonly generatorErrorSummary: string;
  readonly teardownFailures: number;
  readonly meetingsLeft?: string | undefined;
  readonly teardownProblem?: string | undefined;
  readonly faultsNotReverted: number;
  /** Undefined in runs without faults and scouts. */
  readonly faults?: FaultReasons | undefined;
  /** Description of the connections that fault proxies could not forward, or empty if there were none. */
  readonly proxyErrors?: string;
  /** Describes the work that handovers and crashes affected. */
  readonly restartWork?: string;
  /** Whether a steady state was evaluated. */
  readonly hasSteady?: boolean;
  /** Description of the operator commands that changed the load, or empty if there were none. */
  readonly orders: string;
  /** Notes from endpoint types about conditions that are not failures. */
  readonly remarks: readonly string[];
}

export interface VerdictFacts extends RunVerdictFacts {
  readonly target: TargetFindings;
}
