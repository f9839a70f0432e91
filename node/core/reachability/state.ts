// The state of the reachability measurement: what each node knows about its own connections, and the coordinator's
// survey of the other nodes.

import type { NodeId } from '../messages.ts';

/** probe.ts: the attempt to connect directly to one peer. */
export interface Probe {
  /** Since when this node has tried without success. Infinity while it is connected or has not dialed. */
  sinceMs: number;
  dialedMs: number;
  /** The direct addresses of the last dial, joined into one string. */
  dialedAddresses: string | null;
  hasFailed: boolean;
}

/** survey.ts: the last request to one node, and its last result. */
export interface Respondent {
  readonly incarnation: number;
  askedFor: readonly NodeId[];
  /** When the request for these targets was sent first and last. */
  firstAskedMs: number;
  askedMs: number;
  reached: readonly NodeId[];
  unreachable: readonly NodeId[];
}

/** What the coordinator of `term` has measured. */
export interface Survey {
  readonly term: number;
  targets: readonly NodeId[];
  respondents: Map<NodeId, Respondent>;
  /** The facts.version for which the respondents were chosen. */
  factsVersion: number;
  /** Whether every responsive node has a result for every responsive target, and since when that is awaited. */
  isComplete: boolean;
  waitingSinceMs: number;
  advancedMs: number;
  /** committee.ts: whether the choice of voters waits for the survey, and when to review a committee that needs no change. */
  isChoosing: boolean;
  reviewAtMs: number;
  /** voter-choice.ts: whether the shortlist is longer than the committee, and since when a silent candidate is awaited. */
  isExtended: boolean;
  candidateAwaitedMs: number;
  /** redundancy.ts: since when the start has waited, and since when the assessment has differed from the one in the log. */
  startHeldMs: number;
  changedSinceMs: number;
}

export const createSurvey = (term: number): Survey => ({
  term,
  targets: [],
  respondents: new Map(),
  factsVersion: -1,
  isComplete: true,
  waitingSinceMs: 0,
  advancedMs: 0,
  isChoosing: false,
  reviewAtMs: 0,
  isExtended: false,
  candidateAwaitedMs: Number.POSITIVE_INFINITY,
  startHeldMs: Number.POSITIVE_INFINITY,
  changedSinceMs: Number.POSITIVE_INFINITY,
});

export interface ReachabilityState {
  /** This node's current addresses. */
  addresses: readonly string[];
  /** When they are next compared with those in the log, and when this node last appended a change. */
  announceAtMs: number;
  announcedMs: number;
  announcements: number;
  /** The peers with a connection that no third node relays. */
  readonly direct: Set<NodeId>;
  probes: Map<NodeId, Probe>;
  /** When the probes are next examined. */
  checkAtMs: number;
  /** The result that the coordinator has. Null after each request, which must be answered. */
  sentResult: string | null;
  survey: Survey | null;
  /** warning.ts: the warning as last reported. */
  reportedWarning: string | null;
}

export const createReachabilityState = (addresses: readonly string[]): ReachabilityState => ({
  addresses,
  announceAtMs: Number.POSITIVE_INFINITY,
  announcedMs: Number.NEGATIVE_INFINITY,
  announcements: 0,
  direct: new Set(),
  probes: new Map(),
  checkAtMs: Number.POSITIVE_INFINITY,
  sentResult: null,
  survey: null,
  reportedWarning: null,
});
