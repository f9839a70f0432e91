// Advances the run through its phases on the coordinator. It seals the roster once the expected nodes and a manifest
// are present, starts when all claims are ready, admits joiners, ends the load, collects the remaining windows,
// requests the verdict, and seals the run. Every wait has a deadline (P5). Decisions are log entries, and owner.ts acts
// on them.

import type { ExitName } from '../base/errors.ts';
import { nodeList } from '../stats/trouble-sentences.ts';
import { append } from './append.ts';
import { isCommitteeChanging, isHandingOver, reviewCommittee } from './committee.ts';
import { isLoadComplete } from './completion.ts';
import { isLargeSwarm } from './config.ts';
import { absentTerms, coordinatorLossEnd, lostTerm } from './coordinator-loss.ts';
import type { Effects } from './events.ts';
import { refKey } from './facts.ts';
import { applicants, formingBlocker } from './forming.ts';
import { declareDown, isActingLeader, isResponsive, noteAdmitted } from './leader.ts';
import type { EndReason, EntryBodies, NodeId } from './messages.ts';
import { lastOwnershipDecision } from './owned-shards.ts';
import { drainMsMax, isSetUp, isTeardownDue, provisionedMeetings, setupProblem, teardownWaitMs } from './provisioning.ts';
import { assessBeforeStart } from './reachability/redundancy.ts';
import { moveYieldedShards } from './rebalance.ts';
import { measureStartLeadMs } from './start-lead.ts';
import { type Ending, firstManifest, type LeaderState, type NodeState, operatorCommandsOf, swarmNow } from './state.ts';
import { confirmExclusions, strandedWorkProblem } from './trouble/exclusions.ts';
import { nodeLossProblem } from './trouble/node-loss.ts';
import { nodeName } from './view.ts';
import { finalMissingWindows, noteDepartures } from './window-tracking.ts';

/** A review examines every node, so a large swarm is reviewed less often. Decisions wait for the next review. */
const REVIEW_MS = { small: 20, large: 200 } as const;
/** Each roster decision makes every node recompute the assignment, so a large swarm admits joiners in batches. */
const ADMISSION_INTERVAL_MS = 5000;

/** The exit status for each end reason. For 'completed', thresholds and generator health decide (verdict.ts). */
export const EXIT_OF_REASON: Readonly<Record<EndReason, ExitName>> = {
  completed: 'pass',
  stopped: 'stoppedByOperator',
  'aborted-by-threshold': 'thresholdFailed',
  'aborted-by-scenario': 'abortedByScenario',
  'node-lost': 'abortedBySwarm',
  'coordinator-lost': 'quorumLost',
  'quorum-lost': 'quorumLost',
  'setup-failed': 'setupFailed',
  'target-unresolved': 'badConfiguration',
  unplaceable: 'capacityNeverReached',
  'capacity-never-reached': 'capacityNeverReached',
  'wall-limit': 'budgetReached',
  'cost-limit': 'budgetReached',
  'contract-broken': 'simulatorBrokeContract',
  'storage-failed': 'storageFailed',
  'internal-fault': 'internalFault',
};

const STOPPED: Ending = { reason: 'stopped', message: 'stopped by the operator' };

/** Ends the load. With an exit status, it also seals the run. */
function endRun(state: NodeState, effects: Effects, { term }: LeaderState, { reason, message }: Ending, exit?: ExitName): void {
  const end = { phase: exit === undefined ? 'draining' : 'sealed', atSwarmMs: swarmNow(state), reason, message } as const;
  append(state, effects, 'phase', { term, previous: state.chain.tip, ...end, exit: exit ?? null });
}

function admit(state: NodeState, effects: Effects, leader: LeaderState, roster: Omit<EntryBodies['roster'], 'term' | 'previous'>): void {
  append(state, effects, 'roster', { term: leader.term, previous: state.chain.tip, ...roster });
  const nodes = roster.add.map(({ node }) => node);
  noteAdmitted(state, leader, nodes);
}

function advanceForming(state: NodeState, effects: Effects, leader: LeaderState): void {
  const submitted = firstManifest(state);
  if (submitted !== null && operatorCommandsOf(state, submitted.manifest.runId).stop !== 'no')
    return endRun(state, effects, leader, STOPPED, 'stoppedByOperator');
  const members = applicants(state);
  const obstacle = formingBlocker(state, leader, members);
  // An observer leaves the roster to its successor, which then has no earlier leases to wait for.
  if (obstacle === null && submitted !== null && !isHandingOver(state, leader))
    return admit(state, effects, leader, { manifest: submitted.ref, add: members, movableFromMs: 0 });
  const message = submitted === null ? 'no scenario was submitted' : obstacle;
  if (message === null || state.nowMs - state.bootedMs <= state.config.timing.formMsMax) return;
  endRun(state, effects, leader, { reason: 'capacity-never-reached', message }, 'capacityNeverReached');
}

const usableLoadNodes = (state: NodeState): NodeId[] =>
  [...state.chain.roster.values()]
    .filter((member) => member.role === 'load' && !state.chain.down.has(member.node) && member.exclusion?.work !== 'all')
    .map((member) => member.node);

/**
 * Checks the end conditions that apply in every phase before draining: operator stop, time limit, abort, node loss
 * under a strict policy, and work that no node can do.
 */
function commonEndCondition(state: NodeState, leader: LeaderState): Ending | null {
  const { manifest } = state.chain;
  if (manifest === null) return null;
  if (leader.abort !== null) return leader.abort;
  if (operatorCommandsOf(state, manifest.runId).stop !== 'no') return STOPPED;
  if (state.nowMs - state.manifestSeenMs > manifest.wallMsMax) {
    return { reason: 'wall-limit', message: `the time limit is ${Math.round(manifest.wallMsMax / 1000)} s` };
  }
  const lossProblem = nodeLossProblem(state, manifest.onNodeLoss);
  if (lossProblem !== null) return { reason: 'node-lost', message: lossProblem };
  return strandedWorkProblem(state);
}

/** Returns null once every live load node is ready for the latest decision, otherwise 'waiting' or a reason to end the run. */
function readinessObstacle(state: NodeState, leader: LeaderState): Ending | 'waiting' | null {
  const { plan, assignment } = state;
  if (state.planFailed !== null) return { reason: 'setup-failed', message: state.planFailed };
  if (plan === null || assignment === null) return 'waiting';
  const [unplaced, ...otherUnplaced] = assignment.unplaceable;
  if (unplaced !== undefined) {
    const countSuffix = otherUnplaced.length > 0 ? ` (and ${otherUnplaced.length} more)` : '';
    return { reason: 'unplaceable', message: `shard ${unplaced.shard} cannot be placed: ${unplaced.reason}${countSuffix}` };
  }
  const message = setupProblem(state);
  if (message !== null) return { reason: 'setup-failed', message };
  const tip = lastOwnershipDecision(state);
  if (tip === null) return 'waiting';
  let waiting = state.startBlocker !== null || provisionedMeetings(state).facts.size < plan.meetingCount;
  const key = refKey(tip);
  for (const node of usableLoadNodes(state)) {
    const problem = state.facts.ready.get(node)?.get(key);
    const reported = node === state.config.self ? state.owner.reportedReadyFor : (leader.readyFor.get(node) ?? null);
    if (problem === undefined) waiting ||= reported === null || refKey(reported) !== key;
    else if (problem !== null) return problem;
  }
  return waiting ? 'waiting' : null;
}

/** Decides T0. No node may start load before the leases of earlier terms expire, so an earlier T0 would make every node start late. */
function startRun(state: NodeState, effects: Effects, leader: LeaderState, leadMs: number, message: string): void {
  // Nodes learn that the leases have expired from their next status acknowledgment.
  const unsettledMs = Math.max(
    0,
    leader.settledAtMs - state.nowMs + (leader.settledAtMs > leader.sinceMs ? state.config.timing.statusReportMs : 0),
  );
  const start = { phase: 'running', atSwarmMs: swarmNow(state) + unsettledMs + leadMs, reason: null, message, exit: null } as const;
  append(state, effects, 'phase', { term: leader.term, previous: state.chain.tip, ...start });
}

/** A node whose workers hang at startup never finishes its preflight. Its latest incident may name the group that hangs. */
function checkingSuffix(state: NodeState, { checking }: LeaderState): string {
  const nodes = usableLoadNodes(state).filter((node) => checking.has(node));
  if (nodes.length === 0) return '';
  const names = nodeList(nodes.map((node) => nodeName(state, node)));
  const [incident = ''] = nodes.flatMap((node) => {
    const message = state.facts.troubles.get(node)?.incidents.at(-1);
    return message === undefined ? [] : `; ${nodeName(state, node)} ${message}`;
  });
  return `: ${names} did not finish loading the scenario and starting workers${incident}`;
}

function advanceClaiming(state: NodeState, effects: Effects, leader: LeaderState): void {
  const endCondition = commonEndCondition(state, leader);
  if (endCondition !== null) return endRun(state, effects, leader, endCondition);
  const obstacle = readinessObstacle(state, leader);
  const { manifest } = state.chain;
  if (obstacle === null) {
    // The lead is measured while the committee is still being chosen, so that the two waits do not add up.
    const leadMs = leader.probe?.leadMs ?? measureStartLeadMs(state, effects, leader);
    if (leadMs === null) return;
    if (leader.probe !== null) leader.probe.leadMs = leadMs;
    if (!isCommitteeChanging(state, leader) && assessBeforeStart(state, effects, leader))
      startRun(state, effects, leader, leadMs, 'all nodes are ready');
    return;
  }
  leader.probe = null;
  if (obstacle !== 'waiting') return endRun(state, effects, leader, obstacle);
  leader.claimingSinceMs = Math.min(leader.claimingSinceMs, state.nowMs);
  const setupMs = state.nowMs - leader.claimingSinceMs;
  if (manifest !== null && setupMs > manifest.setupMsMax) {
    const blockerSuffix = state.startBlocker === null ? checkingSuffix(state, leader) : `: ${state.startBlocker}`;
    const limit = `within ${Math.round(manifest.setupMsMax / 1000)} s`;
    const message = isSetUp(state)
      ? `the nodes were not ready ${limit}${blockerSuffix}`
      : `the setup did not finish ${limit} (setupTimeout)`;
    endRun(state, effects, leader, { reason: 'setup-failed', message });
  }
}

/** Admits joiners. They receive only shards that start far enough in the future that no lease under an older decision can cover them. */
function admitJoiners(state: NodeState, effects: Effects, leader: LeaderState): void {
  // Before the start, each admission makes all nodes confirm their readiness again.
  if (isLargeSwarm(state.config) && (state.chain.phase === 'claiming' || state.nowMs < leader.admittedMs + ADMISSION_INTERVAL_MS)) return;
  const joiners = applicants(state).filter(
    ({ node }) => node !== state.config.self && isResponsive(state, leader, node) && !leader.checking.has(node),
  );
  if (joiners.length === 0) return;
  const { ownerLeaseMs, stopMs, downMarginMs, startLeadMs } = state.config.timing;
  const t0SwarmMs = state.chain.t0SwarmMs;
  const aheadMs = (ownerLeaseMs + stopMs + downMarginMs) * 2 + startLeadMs;
  const movableFromMs = t0SwarmMs === null ? 0 : Math.max(0, swarmNow(state) - t0SwarmMs + aheadMs);
  leader.admittedMs = state.nowMs;
  admit(state, effects, leader, { manifest: null, add: joiners, movableFromMs });
}

function advanceRunning(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { chain, plan } = state;
  const lost = lostTerm(state);
  const endCondition = lost === null ? commonEndCondition(state, leader) : coordinatorLossEnd(state, lost);
  if (endCondition !== null) return endRun(state, effects, leader, endCondition);
  // A coordinator that cannot load the plan resigns, and must not move T0 before it does.
  if (plan === null || chain.t0SwarmMs === null) return;
  // T0 refers to the clock of a coordinator that was lost before this node synchronized with it. On this node's clock,
  // it could be hours off.
  if (chain.startTerm !== null && chain.startTerm < leader.term && chain.startTerm > leader.clockTerm) {
    const message = 'T0 was reset because the coordinator whose clock defined it was lost';
    return startRun(state, effects, leader, state.config.timing.startLeadMs, message);
  }
  if (swarmNow(state) >= chain.t0SwarmMs + plan.durationMs) {
    endRun(state, effects, leader, { reason: 'completed', message: 'the planned load is complete' });
  } else if (isLoadComplete(state, plan)) endRun(state, effects, leader, { reason: 'completed', message: 'every endpoint has finished' });
  else moveYieldedShards(state, effects, leader);
}

const awaitsTeardown = (state: NodeState): boolean =>
  isTeardownDue(state) &&
  state.chain.teardownNode !== null &&
  state.nowMs - state.drainingSinceMs <= drainMsMax(state) + teardownWaitMs(state);

function advanceDraining(state: NodeState, effects: Effects, leader: LeaderState): void {
  const reason = state.chain.endReason ?? 'completed';
  // A coordinator that disappeared shortly before the planned end still gets its full timeout to return.
  if (reason === 'completed' && leader.evaluation === 'no' && absentTerms(state).length > 0) {
    const lost = lostTerm(state);
    if (lost !== null) endRun(state, effects, leader, { ...coordinatorLossEnd(state, lost), reason: 'coordinator-lost' });
    return;
  }
  if (leader.evaluation === 'no') {
    const missing = finalMissingWindows(state, leader);
    if (missing === null || awaitsTeardown(state)) return;
    leader.evaluation = 'requested';
    effects.start.push({ what: 'evaluate', reason, message: state.chain.endMessage, missing });
  }
  if (leader.verdict !== null && leader.evaluation !== 'done') {
    leader.evaluation = 'done';
    endRun(state, effects, leader, { reason, message: leader.verdict.message }, leader.verdict.exit);
  }
}

/**
 * Advances the run while this node is the acting coordinator, one decision at a time so that each builds on the
 * previous one. Returns the time of the next wakeup.
 */
export function lifecycleTick(state: NodeState, effects: Effects): number {
  const { leader } = state;
  if (leader === null || !isActingLeader(state) || !state.chainComplete) return Number.POSITIVE_INFINITY;
  if (state.nowMs < leader.nextReviewMs) return leader.nextReviewMs;
  leader.nextReviewMs = state.nowMs + (isLargeSwarm(state.config) ? REVIEW_MS.large : REVIEW_MS.small);
  if (state.chain.phase !== 'sealed') reviewCommittee(state, effects, leader);
  if (!isActingLeader(state)) return Number.POSITIVE_INFINITY;
  confirmExclusions(state, effects, leader);
  declareDown(state, effects, leader);
  noteDepartures(state, leader);
  if (state.leave === 'no') advancePhase(state, effects, leader);
  return Math.max(leader.nextReviewMs, plannedEndMs(state));
}

/** Returns the local time at which the plan or the time limit ends the run, whichever is earlier. */
function plannedEndMs({ chain, plan, clock, manifestSeenMs, leave }: NodeState): number {
  if (chain.phase !== 'running' || chain.t0SwarmMs === null || plan === null || leave !== 'no') return Number.POSITIVE_INFINITY;
  const limitMs = manifestSeenMs + (chain.manifest?.wallMsMax ?? Number.POSITIVE_INFINITY);
  return Math.min(chain.t0SwarmMs - clock.offsetMs + plan.durationMs, limitMs);
}

function advancePhase(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { phase } = state.chain;
  if (phase === 'forming') advanceForming(state, effects, leader);
  else if (phase === 'claiming') advanceClaiming(state, effects, leader);
  else if (phase === 'running') advanceRunning(state, effects, leader);
  else if (phase === 'draining') advanceDraining(state, effects, leader);
  const admitsJoiners = state.chain.phase === 'claiming' || state.chain.phase === 'running';
  if (admitsJoiners && state.nowMs >= leader.settledAtMs) admitJoiners(state, effects, leader);
}
