// The node as a deterministic state machine: step(state, event) -> effects. Each step first advances time, so that a
// lease that expired during a pause is handled before any input is trusted. It then applies the event, and then runs
// election, coordination, run lifecycle, shard ownership and exit conditions. State is mutated in place, and the only
// outputs are the effects, which the runtime performs in order.

import { unreachable } from '../base/assert.ts';
import type { ExitName } from '../base/errors.ts';
import { createRng } from '../base/rng.ts';
import { onHave, onWant, peerDown, peerUp, requestMore, syncTick } from './anti-entropy.ts';
import { append, appendHello, receiveEntries, refreshDerived } from './append.ts';
import { emptyChain } from './chain.ts';
import { reportChanges } from './change-events.ts';
import { onTimeMessage, requestTimeIfLost } from './clock-recovery.ts';
import { committeeTick } from './committee.ts';
import type { NodeConfig } from './config.ts';
import { noteOwnStall, supersededTermsTick } from './coordinator-loss.ts';
import { leaveSwarm, needsHandover } from './drain.ts';
import { electionTick, onVoteRequest, onVoteResponse } from './election.ts';
import { type Departure, type Effects, type NodeEvent, noEffects, type RestoredState, type SignalMode } from './events.ts';
import { discountSuspension, exitConditionsTick } from './exit-conditions.ts';
import { applyEntry, createLogFacts } from './facts.ts';
import { leaderTick, noteExit, onStatusReport } from './leader.ts';
import { lifecycleTick } from './lifecycle.ts';
import { createLog, ingest } from './log.ts';
import type { Gossip, Message, NodeId, SignedCommand } from './messages.ts';
import { expireLeaseIfDue } from './owned-shards.ts';
import { onLocalEvent, ownerTick } from './owner.ts';
import { onPeerCheckpoints, onWorkerCheckpoints } from './progress/checkpoints.ts';
import { createProgressState } from './progress/records.ts';
import { onHookFinished } from './provisioning.ts';
import { announceAddressesIfDue, onAddressesChanged } from './reachability/announce.ts';
import { noteConnection, noteUnreachable, onProbeRequest } from './reachability/probe.ts';
import { createReachabilityState } from './reachability/state.ts';
import { onProbeResult } from './reachability/survey.ts';
import {
  countRejected,
  createClockState,
  createElection,
  createOwnerState,
  createReportedState,
  createSyncState,
  createWindowsState,
  firstManifest,
  type NodeState,
} from './state.ts';
import { onHeartbeat, onStatusAck, statusReportTick } from './status-report.ts';
import { finishPreflight, reportIncident } from './trouble/own-troubles.ts';
import { onStorageDegraded, onStorageFailed } from './trouble/storage.ts';
import { onWindowsHeld, restoreRunAge } from './window-tracking.ts';

/** Maximum sleep between steps. Limits how late a deadline without a scheduled wakeup is noticed. */
const TICK_MS_MAX = 250;
/** A step that is this late means that the process was suspended. */
const SUSPENSION_MS = 1000;

function restore(state: NodeState, restored: RestoredState): void {
  const entries = [...restored.entries].sort((a, b) => (a.author === b.author ? a.seq - b.seq : a.author < b.author ? -1 : 1));
  for (const entry of entries) {
    const accepted: typeof entries = [];
    const rejection = ingest(state.log, entry, accepted);
    if (rejection !== null) countRejected(state, rejection);
    for (const acceptedEntry of accepted) applyEntry(state.facts, acceptedEntry, state.config.verifyCommand);
  }
  for (const [term, votes] of state.facts.votes)
    if (votes.has(state.config.self)) state.election.votedTerm = Math.max(state.election.votedTerm, term);
}

/** Creates the state of a starting node. `restored` comes from its data folder. The first step announces the node. */
export function createNode(config: NodeConfig, nowMs: number, restored?: RestoredState): NodeState {
  const facts = createLogFacts();
  const known = restored !== undefined && restored.entries.length > 0;
  const state: NodeState = {
    config,
    rng: createRng(config.randomSeed),
    nowMs,
    wakeAtMs: nowMs,
    log: createLog(),
    facts,
    sync: createSyncState(),
    reachability: createReachabilityState(config.addresses),
    election: createElection(nowMs, known, config.timing.leaseMs),
    owner: createOwnerState(restored?.windowLast ?? 0),
    progress: createProgressState(nowMs),
    clock: createClockState(),
    leader: null,
    derivedVersion: -1,
    coordinators: new Map(),
    coordinator: null,
    chain: emptyChain(config.founder),
    chainComplete: true,
    assignment: null,
    assignmentFor: '',
    assignmentState: null,
    plan: null,
    planRequestedHash: '',
    planFailed: null,
    startBlocker: null,
    hasActiveFault: false,
    isAwaitingHealing: false,
    bootedMs: nowMs,
    manifestSeenMs: Number.POSITIVE_INFINITY,
    drainingSinceMs: Number.POSITIVE_INFINITY,
    orphanSinceMs: nowMs,
    supersededMs: new Map(),
    windows: createWindowsState(),
    meetings: null,
    setup: null,
    leave: 'no',
    departure: null,
    exitAtMs: Number.POSITIVE_INFINITY,
    pendingExit: null,
    exited: false,
    refused: new Map(),
    reported: createReportedState(),
  };
  if (restored !== undefined) restore(state, restored);
  refreshDerived(state);
  // The run's time limit counts from the manifest, and a restart must not reset it.
  if (restored !== undefined && firstManifest(state) !== null) restoreRunAge(state, restored.windowLast);
  return state;
}

function onCommand(state: NodeState, effects: Effects, command: SignedCommand): void {
  if (!state.config.verifyCommand(command)) return countRejected(state, 'order-without-operator-signature');
  append(state, effects, command.order.order, command);
}

function onGossip(state: NodeState, effects: Effects, from: NodeId, gossip: Gossip): void {
  if (gossip.type === 'entries') receiveEntries(state, effects, gossip.entries, null);
  else onHeartbeat(state, effects, from, gossip, false);
}

function onMessage(state: NodeState, effects: Effects, from: NodeId, message: Message): void {
  switch (message.type) {
    case 'have':
      return onHave(state, effects, from, message);
    case 'want':
      return onWant(state, effects, from, message);
    case 'entries':
      return requestMore(state, effects, from, receiveEntries(state, effects, message.entries, from), message.entries.length);
    case 'heartbeat':
      return onHeartbeat(state, effects, from, message, true);
    case 'vote-request':
      return onVoteRequest(state, effects, from, message);
    case 'vote-response':
      return onVoteResponse(state, effects, from, message);
    case 'time-request':
    case 'time-response':
      return onTimeMessage(state, effects, from, message);
    case 'probe-request':
      return onProbeRequest(state, effects, from, message.peers);
    case 'probe-result':
      return onProbeResult(state, from, message);
    case 'status-report':
      requestTimeIfLost(state, effects, from);
      return onStatusReport(state, effects, from, message);
    case 'checkpoints':
      return onPeerCheckpoints(state, from, message.checkpoints);
    case 'status-ack':
      return onStatusAck(state, effects, from, message);
    default:
      unreachable(message);
  }
}

export function exitOfSignal(mode: SignalMode, departure: Departure | undefined): { exit: ExitName; message: string } {
  if (departure?.exit !== undefined) return { exit: departure.exit, message: departure.reason };
  return mode === 'orphaned'
    ? { exit: 'quorumLost', message: 'the process that started this node has exited' }
    : { exit: 'stoppedByOperator', message: 'stopped by a signal' };
}

function onSignal(state: NodeState, mode: SignalMode, departure: Departure | undefined): void {
  if (mode === 'leave' && needsHandover(state) && state.leave === 'no' && state.pendingExit === null) {
    state.leave = 'requested';
    state.departure = departure ?? null;
    return;
  }
  state.leave = 'now';
  state.pendingExit = exitOfSignal(mode, departure);
  state.exitAtMs = state.nowMs;
}

function handle(state: NodeState, effects: Effects, event: NodeEvent): void {
  switch (event.type) {
    case 'tick':
      return;
    case 'addresses-changed':
      return onAddressesChanged(state, event.addresses);
    case 'peer-unreachable':
      return noteUnreachable(state, event.peer);
    case 'peer-up':
      noteConnection(state, event.peer, event.isRelayed !== true);
      return peerUp(state, effects, event.peer);
    case 'peer-down':
      noteConnection(state, event.peer, false);
      return peerDown(state, event.peer);
    case 'node-exited':
      return noteExit(state, event.node);
    case 'gossip':
      return onGossip(state, effects, event.from, event.gossip);
    case 'message':
      return onMessage(state, effects, event.from, event.message);
    case 'plan-loaded':
      state.plan = event.plan;
      state.assignmentFor = '';
      return refreshDerived(state);
    case 'plan-failed':
      state.planFailed = event.message;
      return finishPreflight(state, effects, [{ work: 'all', message: `cannot load the scenario: ${event.message}` }]);
    case 'preflight-finished':
      return finishPreflight(state, effects, event.troubles);
    case 'incident':
      return reportIncident(state, effects, event.message);
    case 'order':
      return onCommand(state, effects, event.order);
    case 'word':
      append(state, effects, 'fault-report', { message: event.word });
      return;
    case 'hold':
      state.startBlocker = event.why;
      return;
    case 'breaking':
      state.hasActiveFault = event.hasActiveFault;
      return;
    case 'healing':
      state.isAwaitingHealing = event.isAwaitingHealing;
      return;
    case 'abort-wanted':
      if (state.leader !== null) state.leader.abort = { reason: event.reason, message: event.message };
      return;
    case 'evaluated':
      if (state.leader !== null) state.leader.verdict = { exit: event.exit, message: event.message };
      return;
    case 'signal':
      return onSignal(state, event.mode, event.why);
    case 'storage-degraded':
      return onStorageDegraded(state, effects, event.message);
    case 'storage-failed':
      return onStorageFailed(state, event.message);
    case 'clock-jumped':
      effects.report.push({ event: 'clock-jumped', byMs: event.byMs });
      return;
    case 'windows-held':
      return onWindowsHeld(state, event);
    case 'windows-confirmed':
      state.windows.confirmed = { by: event.by, upTo: event.upTo };
      return;
    case 'checkpointed':
      return onWorkerCheckpoints(state, event.checkpoints);
    case 'hook-finished':
      return onHookFinished(state, effects, event);
    case 'prepared':
    case 'meetings-provisioned':
    case 'provision-failed':
    case 'load-stopped':
    case 'torn-down':
    case 'window-closed':
      return onLocalEvent(state, effects, event);
    default:
      unreachable(event);
  }
}

/** Requests the scenario as soon as a manifest is known: the roster's, or the one that the first roster will use. */
function maybeLoadPlan(state: NodeState, effects: Effects): void {
  const manifest = state.chain.manifest ?? firstManifest(state)?.manifest ?? null;
  if (manifest === null) return;
  state.manifestSeenMs = Math.min(state.manifestSeenMs, state.nowMs);
  if (state.planRequestedHash === manifest.planHash) return;
  state.planRequestedHash = manifest.planHash;
  const author = firstManifest(state)?.ref.author;
  const from = [author, state.coordinator?.node, ...state.sync.peers.keys()].filter(
    (node) => node !== undefined && node !== state.config.self,
  );
  effects.start.push({ what: 'load-plan', manifest, from: [...new Set(from as NodeId[])] });
}

/** Advances the node by one event. Never throws on input from peers, but throws AssertionFailure if an internal invariant is violated. */
export function step(state: NodeState, event: NodeEvent): Effects {
  const effects = noEffects();
  if (state.exited) return effects;
  const lateMs = event.nowMs - state.wakeAtMs;
  if (lateMs > SUSPENSION_MS) {
    discountSuspension(state, lateMs);
    noteOwnStall(state, lateMs);
  }
  state.nowMs = Math.max(state.nowMs, event.nowMs);
  expireLeaseIfDue(state, effects);
  const hello = state.facts.hellos.get(state.config.self);
  if (hello === undefined || hello.body.incarnation < state.config.incarnation) appendHello(state, effects);
  const wasForming = state.chain.phase === 'forming';
  handle(state, effects, event);
  // Forming has its own time limit. If that wait counted toward the grace period, a node would exit on receiving a late roster.
  if (wasForming && state.chain.phase !== 'forming') state.orphanSinceMs = state.nowMs;
  maybeLoadPlan(state, effects);
  announceAddressesIfDue(state, effects);
  const campaignMs = electionTick(state, effects);
  const heartbeatMs = leaderTick(state, effects);
  supersededTermsTick(state, effects);
  const reviewMs = lifecycleTick(state, effects);
  committeeTick(state, effects);
  reportChanges(state, effects);
  const reportMs = statusReportTick(state, effects);
  if (state.config.role !== 'witness') ownerTick(state, effects);
  else if (state.leave === 'requested' || state.leave === 'released') leaveSwarm(state, effects);
  const syncMs = syncTick(state, effects);
  const exitCheckMs = exitConditionsTick(state, effects);
  state.wakeAtMs = Math.max(
    state.nowMs + 1,
    Math.min(state.nowMs + TICK_MS_MAX, campaignMs, heartbeatMs, reviewMs, reportMs, syncMs, exitCheckMs),
  );
  return effects;
}
