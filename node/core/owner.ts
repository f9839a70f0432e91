// Manages the shards that a node owns: it claims what the assignment gives it, prepares, provisions meetings, starts
// load when the phase and its lease allow, and stops load when a shard moves. Running load may continue under a new
// coordinator, but load STARTS only after that coordinator confirms that all leases of earlier terms have expired (P3).
// Leases are in status-report.ts, and ending is in drain.ts.

import type { MeetingFacts, Plan } from '../plan/plan-types.ts';
import { append } from './append.ts';
import { announceCompletion } from './completion.ts';
import { CORE_LIMITS, isLargeSwarm } from './config.ts';
import { drain, leaveSwarm, stopLoad, undoDrain } from './drain.ts';
import type { Effects, NodeEvent } from './events.ts';
import { claimKey, refKey } from './facts.ts';
import { hasCoordinatorContact } from './leader.ts';
import type { Claim, DecisionRef } from './messages.ts';
import { isAssignedToSelf, lastOwnershipDecision, meetingsOf, runningShards, stopShards } from './owned-shards.ts';
import { sendCheckpoints } from './progress/checkpoints.ts';
import { takeCheckpoint } from './progress/resume.ts';
import { awaitsCommittee, isSetUp, provisionedMeetings, setupTick } from './provisioning.ts';
import { MOVED_STARTS_PER_S, wasYielded, yieldTick } from './rebalance.ts';
import { type NodeState, type OwnedShard, operatorCommandsOf } from './state.ts';
import { reportStatusSoon } from './status-report.ts';
import { mayTakeWork, reportIncident } from './trouble/own-troubles.ts';

/** A first start that is later than this counts as a restart, so its endpoints go through the ramp limiter instead of starting together. */
const LATE_START_MS = 2000;
/**
 * Load is dispatched to the workers this long before T0. It is not sent earlier, because each round trip improves the
 * local estimate of T0, and not later, because a worker may have thousands of endpoints to schedule.
 */
const DISPATCH_LEAD_MS = 500;

/** Reconciles the owned shards with the assignment: drops those that moved away and claims new ones. */
function reconcile(state: NodeState, effects: Effects): void {
  const { owner, assignment, config } = state;
  if (assignment === null || !state.chainComplete || !owner.isChecked) return;
  const last = owner.reconciledFor;
  const releases = state.facts.releases.size;
  if (last?.chain === state.chain && last.assignment === assignment && last.releases === releases) return;
  owner.reconciledFor = { chain: state.chain, assignment, releases };
  const moved = [...owner.owned.values()].filter((shard) => !isAssignedToSelf(state, shard.claim));
  for (const shard of moved) {
    owner.owned.delete(shard.claim.shard);
    if (shard.stage === 'running' || shard.stage === 'stopping') owner.leaving.add(claimKey(shard.claim.shard, shard.claim.epoch));
  }
  const running = moved.filter((shard) => shard.stage === 'running');
  stopShards(state, effects, running, 0, 'the shard moved to another node');
  if (!mayTakeWork(state) || (state.chain.phase !== 'claiming' && state.chain.phase !== 'running')) return;
  const newClaims: Claim[] = [];
  assignment.owners.forEach((node, shard) => {
    const claim = { shard, epoch: assignment.epochs[shard] ?? 0 };
    if (node === config.self && !owner.owned.has(shard) && isAssignedToSelf(state, claim)) newClaims.push(claim);
  });
  const tip = lastOwnershipDecision(state);
  if (newClaims.length === 0 || tip === null) return;
  for (const claim of newClaims)
    owner.owned.set(claim.shard, { claim, stage: 'claimed', provisioning: false, torndown: false, started: false });
  append(state, effects, 'claim', { decision: tip, claims: newClaims });
  effects.start.push({ what: 'prepare', claims: newClaims });
}

const unprovisionedMeetings = (state: NodeState, plan: Plan, claim: Claim): number[] =>
  meetingsOf(plan, claim).filter((meeting) => !provisionedMeetings(state).facts.has(meeting));

function provision(state: NodeState, effects: Effects, plan: Plan): void {
  if (plan.meetingCount === 0 || !isSetUp(state) || awaitsCommittee(state)) return;
  for (const shard of state.owner.owned.values()) {
    if (shard.stage !== 'ready' || shard.provisioning || plan.shards[shard.claim.shard]?.kind !== 'meetings') continue;
    const meetings = unprovisionedMeetings(state, plan, shard.claim);
    if (meetings.length === 0) continue;
    shard.provisioning = true;
    effects.start.push({ what: 'provision', claim: shard.claim, meetings });
  }
}

function declareReady(state: NodeState, effects: Effects, decision: DecisionRef, problem: string | null): void {
  state.owner.readyFor = refKey(decision);
  // Only the coordinator needs to know, but every node would have to receive and verify an entry.
  if (problem === null && isLargeSwarm(state.config)) {
    state.owner.reportedReadyFor = decision;
    return reportStatusSoon(state);
  }
  append(state, effects, 'ready', { decision, problem: problem === null ? null : { reason: 'setup-failed', message: problem } });
}

function announceReady(state: NodeState, effects: Effects): void {
  const { plan, owner, chain } = state;
  if (!chain.roster.has(state.config.self) || chain.phase !== 'claiming' || !mayTakeWork(state)) return;
  const tip = lastOwnershipDecision(state);
  if (tip === null || owner.readyFor === refKey(tip)) return;
  if (owner.problem !== null) return declareReady(state, effects, tip, owner.problem);
  // Without a lease this node could not start at T0.
  if (plan === null || state.assignment === null || owner.isLeaseExpired || !isSetUp(state)) return;
  for (const shard of owner.owned.values()) {
    if (shard.stage === 'claimed' || unprovisionedMeetings(state, plan, shard.claim).length > 0) return;
  }
  declareReady(state, effects, tip, null);
}

function mayStart(state: NodeState): boolean {
  const { owner, chain } = state;
  return chain.phase === 'running' && state.chainComplete && state.leave === 'no' && state.nowMs < owner.grantUntilMs && owner.isSettled;
}

function startLoad(state: NodeState, effects: Effects, plan: Plan): void {
  const { owner, chain, clock } = state;
  // A start decision that arrives while the coordinator is silent may be void under a successor that is being elected.
  if (hasCoordinatorContact(state)) owner.confirmedT0SwarmMs = chain.t0SwarmMs;
  if (!mayStart(state) || !isSetUp(state) || chain.t0SwarmMs === null || owner.confirmedT0SwarmMs !== chain.t0SwarmMs) return;
  const t0Ms = chain.t0SwarmMs - clock.offsetMs;
  const lateMs = state.nowMs - t0Ms;
  if (lateMs < -DISPATCH_LEAD_MS) return;
  const dueShards: OwnedShard[] = [];
  for (const shard of owner.owned.values())
    if (shard.stage === 'ready' && plan.shards[shard.claim.shard]?.kind === 'endpoints') dueShards.push(shard);
  if (dueShards.length === 0) return;
  const loadNodeCount = [...chain.roster.values()].filter((member) => member.role === 'load' && !chain.down.has(member.node)).length;
  for (const shard of dueShards) {
    if (owner.leaving.size > 0 && [...owner.leaving].some((key) => key.startsWith(`${shard.claim.shard}.`))) continue;
    const checkpoint = takeCheckpoint(state, effects, shard.claim);
    if (checkpoint === null) continue;
    const mayHaveRun = !checkpoint.isFinal || checkpoint.atMs > 0;
    // A shard that moved away from a node that could not run it has not been claimed before.
    const wasClaimed = state.facts.claims.has(claimKey(shard.claim.shard, shard.claim.epoch - 1));
    const isRestart = mayHaveRun || shard.started || wasClaimed || lateMs > LATE_START_MS;
    shard.stage = 'running';
    shard.started = true;
    owner.startedT0SwarmMs = chain.t0SwarmMs;
    const rateMinPerS = wasYielded(state, shard.claim) ? MOVED_STARTS_PER_S : 1;
    const restartRatePerS = Math.max(rateMinPerS, plan.restartRatePerS / Math.max(1, loadNodeCount));
    effects.start.push({
      what: 'load',
      claim: shard.claim,
      t0Ms,
      fromMs: isRestart ? Math.max(0, lateMs) : 0,
      restartRatePerS,
      checkpoint,
    });
  }
}

function forwardScaleCommands(state: NodeState, effects: Effects): void {
  const runId = state.chain.manifest?.runId;
  if (runId === undefined) return;
  const { scales } = operatorCommandsOf(state, runId);
  for (const scale of scales.slice(state.owner.scalesForwarded)) effects.start.push({ what: 'scale', scale });
  state.owner.scalesForwarded = scales.length;
}

function ownedShardOf(state: NodeState, claim: Claim): OwnedShard | undefined {
  const shard = state.owner.owned.get(claim.shard);
  return shard?.claim.epoch === claim.epoch ? shard : undefined;
}

function writeMeetings(state: NodeState, effects: Effects, facts: readonly MeetingFacts[]): void {
  for (let first = 0; first < facts.length; first += CORE_LIMITS.meetingFactsPerEntryMax) {
    append(state, effects, 'meeting', { facts: facts.slice(first, first + CORE_LIMITS.meetingFactsPerEntryMax), torndown: [] });
  }
}

/** Handles events from this node's workers and spool. */
export function onLocalEvent(state: NodeState, effects: Effects, event: NodeEvent): void {
  const { owner } = state;
  switch (event.type) {
    case 'prepared':
      for (const claim of event.claims) {
        const shard = ownedShardOf(state, claim);
        if (shard?.stage === 'claimed' && event.problem === null) shard.stage = 'ready';
      }
      if (event.problem === null) return;
      owner.problem = event.problem;
      return reportIncident(state, effects, `cannot prepare the load: ${event.problem}`);
    case 'meetings-provisioned':
      return writeMeetings(state, effects, event.facts);
    case 'provision-failed':
      owner.problem = event.message;
      effects.report.push({ event: 'problem', message: event.message });
      if (event.incomplete?.length) append(state, effects, 'meeting', { facts: [], torndown: [], incomplete: event.incomplete });
      return;
    case 'load-stopped':
      for (const claim of event.claims) {
        owner.leaving.delete(claimKey(claim.shard, claim.epoch));
        const shard = ownedShardOf(state, claim);
        if (shard === undefined) continue;
        shard.stage = event.finished || state.chain.phase === 'draining' ? 'finished' : 'ready';
        if (event.isComplete === true) shard.completion = 'unannounced';
      }
      return;
    case 'torn-down': {
      const shard = ownedShardOf(state, event.claim);
      if (shard !== undefined) shard.torndown = true;
      owner.teardownFailures += event.failures;
      if (event.meetings.length > 0) append(state, effects, 'meeting', { facts: [], torndown: event.meetings });
      return;
    }
    case 'window-closed':
      if (owner.doneWritten) return;
      owner.windowLast = event.window.number;
      if (owner.lastWindowAfter === 0 || event.window.number < owner.lastWindowAfter) return;
      owner.doneWritten = true;
      append(state, effects, 'done', { windowLast: event.window.number, teardownFailures: owner.teardownFailures });
      return;
    default:
      return;
  }
}

/**
 * Stops load that was started under a void T0, which the coordinator's successor never received. Those shards start
 * again with all others.
 */
function stopVoidStart(state: NodeState, effects: Effects): void {
  const { owner, chain } = state;
  if (owner.startedT0SwarmMs === null || owner.startedT0SwarmMs === chain.t0SwarmMs || !state.chainComplete) return;
  owner.startedT0SwarmMs = null;
  stopShards(state, effects, runningShards(state), 0, 'another coordinator is starting the run');
}

/** Periodic work of nodes that produce windows. A scout owns no shards, but drains like the others. */
export function ownerTick(state: NodeState, effects: Effects): void {
  const { phase } = state.chain;
  if (state.leave !== 'no') return leaveSwarm(state, effects);
  if (phase !== 'claiming' && phase !== 'running' && phase !== 'draining') return;
  state.owner.formedMs = Math.min(state.owner.formedMs, state.nowMs);
  stopVoidStart(state, effects);
  reconcile(state, effects);
  setupTick(state, effects);
  if (phase === 'draining') return drain(state, effects);
  if (state.owner.lastWindowAfter > 0) undoDrain(state, effects);
  if (state.plan === null) return;
  if (phase === 'running' && operatorCommandsOf(state, state.chain.manifest?.runId ?? '').stop !== 'no') {
    // No coordinator can overrule a stop command, so the load need not wait for an election.
    if (!hasCoordinatorContact(state)) stopLoad(state, effects, 'stopped by the operator');
    return;
  }
  provision(state, effects, state.plan);
  announceReady(state, effects);
  forwardScaleCommands(state, effects);
  yieldTick(state, effects, state.plan);
  startLoad(state, effects, state.plan);
  announceCompletion(state, effects, state.plan);
  sendCheckpoints(state, effects);
}
