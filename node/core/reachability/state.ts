// The state of the reachability measurement: what each node knows about its own connections, and the coordinator's
// survey of the other nodes.

import type { NodeId } from '../messages.ts';

/** probe.ts: the attempt to connect directly to one peer. */
export const newProbe = () => ({
  /** Since when this node has tried without success. Infinity while it is connected or has not dialed. */
  sinceMs: Number.POSITIVE_INFINITY,
  dialedMs: Number.NEGATIVE_INFINITY,
  /** The direct addresses of the last dial, joined into one string. */
  dialedAddresses: null as string | null,
  hasFailed: false,
});
export type Probe = ReturnType<typeof newProbe>;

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
export const createSurvey = (term: number) => ({
  term,
  targets: [] as readonly NodeId[],
  respondents: new Map<NodeId, Respondent>(),
  /** The facts.version for which the respondents were chosen. */
  factsVersion: -1,
  /** Whether every responsive node has a result for every responsive target, and since when that is awaited. */
  isComplete: true,
  waitingSinceMs: 0,
  advancedMs: 0,
  /** committee.ts: whether the choice of voters waits for the survey, and when to review a committee that needs no change. */
  isChoosing: false,
  reviewAtMs: 0,
  /** voter-choice.ts: whether the shortlist is longer than the committee, and since when a silent candidate is awaited. */
  isExtended: false,
  candidateAwaitedMs: Number.POSITIVE_INFINITY,
  /** redundancy.ts: since when the start has waited, and since when the assessment has differed from the one in the log. */
  startHeldMs: Number.POSITIVE_INFINITY,
  changedSinceMs: Number.POSITIVE_INFINITY,
});
export type Survey = ReturnType<typeof createSurvey>;

export const createReachabilityState = (addresses: readonly string[]) => ({
  /** This node's current addresses. */
  addresses,
  /** When they are next compared with those in the log, and when this node last appended a change. */
  announceAtMs: Number.POSITIVE_INFINITY,
  announcedMs: Number.NEGATIVE_INFINITY,
  announcements: 0,
  /** The peers with a connection that no third node relays. */
  direct: new Set<NodeId>(),
  probes: new Map<NodeId, Probe>(),
  /** When the probes are next examined. */
  checkAtMs: Number.POSITIVE_INFINITY,
  /** The result that the coordinator has. Null after each request, which must be answered. */
  sentResult: null as string | null,
  survey: null as Survey | null,
  /** warning.ts: the warning as last reported. */
  reportedWarning: null as string | null,
});
export type ReachabilityState = ReturnType<typeof createReachabilityState>;
