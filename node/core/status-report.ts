// The member's side of status reports and owner leases. A lease runs from the time when the acknowledged report was
// SENT, so it always expires before the coordinator may reassign a shard (P3). Workers receive the same deadline and
// enforce it even while this process is paused. A lease is renewed only if the node has the coordinator's last
// decision.

import { requestElection, requestFromAuthor } from './anti-entropy.ts';
import { addClockSample } from './clock.ts';
import { isLargeSwarm } from './config.ts';
import { acceptHeartbeat } from './election.ts';
import type { Effects } from './events.ts';
import { refKey } from './facts.ts';
import { isActingLeader, isLeading } from './leader.ts';
import type { DecisionRef, Heartbeat, Message, NodeId } from './messages.ts';
import { countRejected, type NodeState } from './state.ts';

/** A grant is passed to the workers only if it advanced by this much, so about once per heartbeat instead of once per event. */
const GRANT_STEP_MS = 400;

/** Sufficient clock accuracy for the start, because timers are no more precise. */
const CLOCK_ERROR_TARGET_MS = 0.5;

const sameRef = (a: DecisionRef | null, b: DecisionRef | null): boolean =>
  a === null ? b === null : b !== null && a.author === b.author && a.seq === b.seq;

/**
 * Returns whether to take extra clock samples. The swarm is idle between the start decision and T0, and nodes start
 * only as simultaneously as their clocks agree.
 */
function isSyncingClock({ chain, clock, config, nowMs }: NodeState): boolean {
  // A large swarm took many samples while it formed, and extra reports from every node would delay them all.
  if (isLargeSwarm(config) || chain.phase !== 'running' || chain.t0SwarmMs === null) return false;
  return nowMs + clock.offsetMs < chain.t0SwarmMs && clock.errorMs > CLOCK_ERROR_TARGET_MS;
}

/**
 * Returns 100 to 200 ms, varying by node. Reports triggered by the same heartbeat queue behind each other, which
 * distorts their round-trip times.
 */
const clockReportMs = ({ config }: NodeState): number => config.timing.syncMs * (1 + (config.randomSeed % 97) / 97);

/** In a small swarm each heartbeat triggers the report, and the timer only covers a lost heartbeat. */
const reportPeriodMs = ({ config }: NodeState): number => config.timing.statusReportMs * (isLargeSwarm(config) ? 1 : 1.2);

const isMember = ({ chain, config }: NodeState): boolean => chain.roster.has(config.self) && !chain.down.has(config.self);

function sendStatusReport(state: NodeState, effects: Effects, to: NodeId, term: number): void {
  const { owner, election, nowMs } = state;
  owner.nextReportMs = nowMs + (isSyncingClock(state) ? clockReportMs(state) : reportPeriodMs(state));
  const heartbeat = election.heartbeatTerm === term ? election.lastHeartbeat : 0;
  election.ackedHeartbeat = heartbeat;
  const isChecking = state.config.role === 'load' && !owner.isChecked;
  const readyFor = state.chain.phase === 'claiming' ? owner.reportedReadyFor : null;
  const preparation = { ...(isChecking && { isChecking }), ...(readyFor !== null && { readyFor }) };
  effects.send.push({ to, message: { type: 'status-report', term, heartbeat, sentMs: nowMs, ...preparation } });
}

function extendGrant(state: NodeState, effects: Effects, untilMs: number): void {
  const { owner } = state;
  if (untilMs < owner.grantUntilMs + GRANT_STEP_MS || untilMs <= state.nowMs) return;
  owner.grantUntilMs = untilMs;
  owner.isLeaseExpired = false;
  if (state.config.role === 'load') effects.start.push({ what: 'grant', untilMs });
}

export function onStatusAck(state: NodeState, effects: Effects, from: NodeId, ack: Extract<Message, { type: 'status-ack' }>): void {
  const { owner, coordinator, nowMs, config } = state;
  if (coordinator === null || coordinator.node !== from || coordinator.term !== ack.term || ack.reportSentMs > nowMs) return;
  const isNewHeartbeat = ack.term > state.election.heartbeatTerm || ack.heartbeat > state.election.lastHeartbeat;
  if (!acceptHeartbeat(state, ack.term, ack.heartbeat)) return;
  addClockSample(state.clock, ack.term, ack.reportSentMs, nowMs, ack.swarmMs);
  const upToDate = state.chainComplete && sameRef(ack.decision, state.chain.tip);
  if (ack.granted && upToDate) {
    extendGrant(state, effects, ack.reportSentMs + config.timing.ownerLeaseMs);
    owner.isSettled ||= ack.settled && !owner.isLeaseExpired;
    if (ack.settled) owner.settledTerm = ack.term;
  }
  const isLarge = isLargeSwarm(config);
  // Gossip may have overtaken the acknowledgment. Requesting an entry that does not exist yet would delay the real
  // request for it.
  const isBehind = !state.chainComplete || (ack.decision !== null && !state.facts.decisions.has(refKey(ack.decision)));
  // Gossip is usually about to deliver the decision. If all nodes requested it, the coordinator would send it to each one.
  if (isBehind && (owner.wasBehind || !isLarge)) requestFromAuthor(state, effects, from);
  owner.wasBehind = isBehind;
  // The acknowledgment names a heartbeat that did not arrive. A voter's report renews the coordinator's lease, so it
  // must not wait.
  if (isNewHeartbeat && (!isLarge || state.chain.voters.has(config.self))) owner.nextReportMs = nowMs;
  else if (!isLarge && isMember(state) && (!ack.granted || !upToDate))
    owner.nextReportMs = Math.min(owner.nextReportMs, nowMs + config.timing.syncMs);
}

/** An acting coordinator has a majority, so it grants itself the same owner lease as every other node. */
function grantSelf(state: NodeState, effects: Effects): void {
  const { leader } = state;
  if (leader === null || !isActingLeader(state) || !isMember(state)) return;
  extendGrant(state, effects, state.nowMs + state.config.timing.ownerLeaseMs);
  if (state.nowMs < leader.settledAtMs) return;
  state.owner.isSettled = true;
  state.owner.settledTerm = leader.term;
}

/**
 * Schedules a report for an event that reaches all nodes together. A large swarm spreads its reports, so that they do
 * not queue at the coordinator.
 */
export function reportStatusSoon(state: NodeState): void {
  const { owner, config, nowMs, rng } = state;
  const delayMs = isLargeSwarm(config) ? rng.float() * config.timing.heartbeatMs : 0;
  owner.nextReportMs = Math.min(owner.nextReportMs, nowMs + delayMs);
}

/** Handles a heartbeat. It arrives directly if the coordinator's lease depends on this node's acknowledgment. */
export function onHeartbeat(state: NodeState, effects: Effects, from: NodeId, { term, heartbeat }: Heartbeat, isDirect: boolean): void {
  const { coordinator, config, election, owner, nowMs } = state;
  // A voter that missed an election compares logs with the sender immediately, instead of at the next idle round.
  if (isDirect && term > (coordinator?.term ?? 0)) requestElection(state, effects, from);
  // Accept heartbeats only from the coordinator that the log's votes elected, whatever term another node claims.
  if (coordinator?.node !== from || coordinator.term !== term) return countRejected(state, 'heartbeat-of-no-coordinator');
  if (!acceptHeartbeat(state, term, heartbeat) || heartbeat <= election.ackedHeartbeat) return;
  const { ownerLeaseMs, statusReportMs } = config.timing;
  const isRenewalOverdue = isMember(state) && owner.grantUntilMs - nowMs < ownerLeaseMs - statusReportMs * 2;
  if (isDirect || !isLargeSwarm(config)) owner.nextReportMs = nowMs;
  else if (isRenewalOverdue) reportStatusSoon(state);
}

/** Sends a status report when due, or renews an acting coordinator's owner lease. Returns the time of the next wakeup. */
export function statusReportTick(state: NodeState, effects: Effects): number {
  const { owner, coordinator, config } = state;
  const leaseExpiryMs = owner.isLeaseExpired ? Number.POSITIVE_INFINITY : owner.grantUntilMs;
  if (isLeading(state)) {
    grantSelf(state, effects);
    return leaseExpiryMs;
  }
  if (coordinator === null || coordinator.node === config.self) return leaseExpiryMs;
  // A new member requests its first lease immediately, because it is not ready without one.
  if (isMember(state) && !owner.wasMember) reportStatusSoon(state);
  owner.wasMember = isMember(state);
  if (state.nowMs >= owner.nextReportMs) sendStatusReport(state, effects, coordinator.node, coordinator.term);
  return Math.min(owner.nextReportMs, leaseExpiryMs);
}
