// Chooses the voters in two steps. A shortlist is drawn from what the log says about the members: dedicated voters
// first, spread over machines, regions and providers. The survey then measures the shortlist, and the seats go to nodes that are
// connected directly to each other and to the most load nodes. If a connection is missing, the shortlist is extended.

import { isRelayedAddress } from '../../base/multiaddr.ts';
import { CORE_LIMITS } from '../config.ts';
import type { Effects } from '../events.ts';
import { isResponsive } from '../leader.ts';
import type { NodeId } from '../messages.ts';
import type { LeaderState, NodeState } from '../state.ts';
import { addressesOf } from './addresses.ts';
import { canSpread, machineOf } from './machines.ts';
import type { Survey } from './state.ts';
import { advanceSurvey, areSeparated, hasFailures, isAnswering, isPresent, surveyOf } from './survey.ts';

/** With at least this many dedicated voters, load nodes become voters only to replace lost ones. */
const DEDICATED_VOTERS_MIN = 3;
/**
 * A seat waits this many leases for the best candidate to respond. Otherwise it would go to whichever node answers a new
 * coordinator first, or is the least busy, regardless of its provider.
 */
const CANDIDATE_WAIT_LEASES = 2;

interface Candidate {
  readonly node: NodeId;
  readonly isSelf: boolean;
  /** Whether nodes are already connecting to it, which decides between equals. */
  readonly isSurveyed: boolean;
  readonly isVoter: boolean;
  /**
   * Whether the node joined before the run began. Any holder of the swarm key can create identities, so later nodes
   * only fill vacancies, and seats that the committee gave up when it shrank.
   */
  readonly isOriginal: boolean;
  readonly isDedicated: boolean;
  /** A node announces a relay only if it could not be dialed directly. */
  readonly isRelayed: boolean;
  readonly machine: string;
  readonly provider: string;
  readonly region: string;
}

/** Ranks are compared lexicographically, and lower is better. */
type Rank = readonly (number | boolean)[];

/** A current voter keeps its seat through a stall, whereas a new one must respond soon. */
function isAvailable(state: NodeState, leader: LeaderState, node: NodeId): boolean {
  const { chain, config, nowMs } = state;
  if (node === config.self) return true;
  if (!isPresent(state, node)) return false;
  if (chain.voters.has(node)) return nowMs - (leader.ackedMs.get(node) ?? leader.sinceMs) < config.timing.ownerLeaseMs;
  if (isResponsive(state, leader, node)) return true;
  const heardMs = leader.ackedMs.get(node) ?? leader.grantedMs.get(node) ?? leader.sinceMs;
  const waitedMs = nowMs - Math.min(heardMs, surveyOf(state, leader).candidateAwaitedMs);
  return chain.phase !== 'forming' && waitedMs < CANDIDATE_WAIT_LEASES * config.timing.leaseMs;
}

function candidatesOf(state: NodeState, leader: LeaderState): Candidate[] {
  const candidates: Candidate[] = [];
  const { targets } = surveyOf(state, leader);
  for (const [node, { body }] of state.facts.hellos) {
    const isVoter = state.chain.voters.has(node);
    const isDedicated = body.role === 'witness';
    const isMember = isVoter || state.chain.roster.has(node) || state.chain.phase === 'forming';
    if (!body.voter || !isMember || !isAvailable(state, leader, node)) continue;
    const { vendor: provider = '', region = '' } = body.capabilities.labels;
    const isRelayed = addressesOf(state, node).some(isRelayedAddress);
    const isOriginal = state.chain.phase === 'forming' || state.chain.originals.has(node);
    const [isSelf, isSurveyed] = [node === state.config.self, targets.includes(node)];
    const machine = machineOf(state, node);
    candidates.push({ node, isSelf, isSurveyed, isVoter, isOriginal, isDedicated, isRelayed, machine, provider, region });
  }
  return candidates;
}

/** Vacant seats are kept. An even size tolerates no more failures than the next smaller odd size. */
const seatsFor = (count: number, currentSize: number): number => Math.max(currentSize, count % 2 === 0 ? count - 1 : count);

function bestSize(candidates: readonly Candidate[], currentSize: number, sizeMax: number): number {
  const size = seatsFor(Math.min(sizeMax, candidates.length), currentSize);
  // Three voters on three machines survive the loss of any machine, whereas five with three on one machine do not.
  const smallerSize = seatsFor(size - 2, currentSize);
  return smallerSize < size && !canSpread(candidates, size) && canSpread(candidates, smallerSize) ? smallerSize : size;
}

function committeeSizeFor({ chain }: NodeState, candidates: readonly Candidate[]): number {
  const originals = candidates.filter(({ isOriginal }) => isOriginal);
  const dedicated = originals.filter(({ isDedicated }) => isDedicated);
  const preferred = dedicated.length >= DEDICATED_VOTERS_MIN ? dedicated : originals;
  const restoredSize = bestSize(candidates, chain.committee.voters.length, chain.seatsMax);
  return bestSize(preferred, restoredSize, CORE_LIMITS.votersMax);
}

/** `conflicts` counts the chosen nodes that the candidate is separated from, and `failures` all such nodes. */
function rankOf(candidate: Candidate, chosen: readonly Candidate[], conflicts = 0, failures = 0): Rank {
  const sameMachine = chosen.filter(({ machine }) => machine === candidate.machine);
  const sameProvider = chosen.filter(({ provider }) => provider === candidate.provider);
  const sameRegion = sameProvider.filter(({ region }) => region === candidate.region);
  const { isSelf, isSurveyed, isDedicated, isVoter, isOriginal, isRelayed } = candidate;
  return [
    !isSelf,
    !isVoter,
    conflicts,
    !isOriginal,
    failures,
    !isDedicated,
    sameMachine.length,
    isRelayed,
    sameRegion.length,
    sameProvider.length,
    !isSurveyed,
  ];
}

function ranksHigher(a: Rank, b: Rank): boolean {
  const index = a.findIndex((value, at) => value !== b[at]);
  return (a[index] ?? 0) < (b[index] ?? 0);
}

/** Picks up to `count` candidates one by one. `rankAfter` returns null for one that must not join those chosen so far. */
function pick(
  candidates: readonly Candidate[],
  count: number,
  rankAfter: (candidate: Candidate, chosen: readonly Candidate[]) => Rank | null,
): Candidate[] {
  const remaining = new Set(candidates.toSorted((a, b) => (a.node < b.node ? -1 : 1)));
  const chosen: Candidate[] = [];
  while (chosen.length < count) {
    let best: { candidate: Candidate; rank: Rank } | null = null;
    for (const candidate of remaining) {
      const rank = rankAfter(candidate, chosen);
      if (rank !== null && (best === null || ranksHigher(rank, best.rank))) best = { candidate, rank };
    }
    if (best === null) break;
    chosen.push(best.candidate);
    remaining.delete(best.candidate);
  }
  return chosen;
}

const nodesOf = (candidates: readonly Candidate[]): NodeId[] => candidates.map(({ node }) => node);

/** Returns the voters in campaign order, so that the coordinator's successor is the one that the most nodes can reach. */
function fillSeats(state: NodeState, survey: Survey, shortlist: readonly Candidate[], size: number): readonly NodeId[] {
  const { voters } = state.chain.committee;
  const countSeparated = (node: NodeId, others: Iterable<NodeId>): number =>
    [...others].filter((other) => areSeparated(survey, node, other)).length;
  const failures = new Map(shortlist.map(({ node }) => [node, countSeparated(node, survey.respondents.keys())]));
  const failuresOf = ({ node }: Candidate): number => failures.get(node) ?? 0;
  const picked = pick(shortlist, size, (candidate, chosen) => {
    const conflicts = countSeparated(candidate.node, nodesOf(chosen));
    // A new seat raises the majority. For a vacant one, a node that reaches only some voters is better than none.
    const isNewSeat = chosen.length >= voters.length;
    if (isNewSeat && conflicts > 0) return null;
    if (chosen.length >= state.chain.seatsMax && !candidate.isOriginal) return null;
    return rankOf(candidate, chosen, conflicts, failuresOf(candidate));
  });
  const seats = seatsFor(picked.length, voters.length);
  const seated = picked.slice(0, seats).sort((a, b) => failuresOf(a) - failuresOf(b) || Number(b.isDedicated) - Number(a.isDedicated));
  // An observer does not hand over to a single voter that some nodes could reach only through the observer.
  if (seats === 1 && seated.some((candidate) => failuresOf(candidate) > 0)) return voters;
  return [...new Set([...nodesOf(seated), ...voters])].slice(0, seats);
}

/** Advances the survey of the best candidates, and returns them. */
function surveyShortlist(state: NodeState, effects: Effects, leader: LeaderState, candidates: readonly Candidate[]): Candidate[] {
  const survey = surveyOf(state, leader);
  const size = committeeSizeFor(state, candidates);
  let shortlist = pick(candidates, size, rankOf);
  const newcomers = shortlist.filter(({ isVoter }) => !isVoter);
  survey.isExtended ||= newcomers.some(({ isRelayed }) => isRelayed) || hasFailures(survey, nodesOf(newcomers));
  if (survey.isExtended) shortlist = pick(candidates, CORE_LIMITS.probedPeersMax, rankOf);
  advanceSurvey(state, effects, leader, nodesOf(shortlist));
  return shortlist;
}

/**
 * Advances the survey, and returns the desired voters, or null while they are being measured. A lost voter keeps its
 * seat until it can be replaced.
 */
export function chooseVoters(state: NodeState, effects: Effects, leader: LeaderState): readonly NodeId[] | null {
  const { voters } = state.chain.committee;
  const survey = surveyOf(state, leader);
  const isForming = state.chain.phase === 'forming';
  const available = candidatesOf(state, leader);
  // Load nodes are chosen only from the roster, because the first to join would all come from one region.
  const candidates = isForming ? available.filter(({ isVoter, isDedicated }) => isVoter || isDedicated) : available;
  // An observer does not hand over to a single witness while more are expected, because losing that witness would end
  // the swarm.
  const candidatesMin = Math.min(DEDICATED_VOTERS_MIN, state.config.expectWitnesses - 1);
  if (!state.config.voter && isForming && candidates.length < candidatesMin) return voters;
  const size = committeeSizeFor(state, candidates);
  // Nearly every review ends here, because an available voter keeps its seat.
  if (size === voters.length && candidates.filter(({ isVoter }) => isVoter).length === size) {
    survey.candidateAwaitedMs = Number.POSITIVE_INFINITY;
    // The load nodes that will probably vote are measured in advance, so that their handshakes do not delay the start.
    if (isForming && state.config.expectWitnesses < DEDICATED_VOTERS_MIN) surveyShortlist(state, effects, leader, available);
    else {
      survey.isExtended = false;
      advanceSurvey(state, effects, leader, voters);
    }
    return voters;
  }
  const shortlist = surveyShortlist(state, effects, leader, candidates);
  const newcomers = shortlist.filter(({ isVoter }) => !isVoter);
  if (newcomers.length === 0) return voters;
  if (newcomers.some(({ node }) => !isAnswering(state, leader, node))) {
    survey.candidateAwaitedMs = Math.min(survey.candidateAwaitedMs, state.nowMs);
    return null;
  }
  return survey.isComplete ? fillSeats(state, survey, shortlist, size) : null;
}
