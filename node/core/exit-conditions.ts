// The exit conditions that each node enforces independently (P5): no coordinator for the grace period, the run's time
// limit, a swarm that never formed, and a sealed run. Every deadline uses only the local clock, and none waits for the
// network.

import type { ExitName } from '../base/errors.ts';
import { append } from './append.ts';
import { isObserver } from './config.ts';
import { lostTerm } from './coordinator-loss.ts';
import { LINGER_MS } from './drain.ts';
import type { Effects } from './events.ts';
import { hasCoordinatorContact } from './leader.ts';
import { EXIT_OF_REASON } from './lifecycle.ts';
import { drainMsMax, isTeardownDue, provisionedMeetings, teardownWaitMs } from './provisioning.ts';
import { hasQuorum } from './quorum.ts';
import { isPresent } from './reachability/survey.ts';
import { firstManifest, type LeaderState, type NodeState } from './state.ts';

export const WALL_LIMIT_MESSAGE = 'the time limit of the run was reached';

/** Returns how long a node waits for the run to be sealed before it exits anyway: the longest possible drain plus the grace period. */
const hardLimitMs = (state: NodeState): number => drainMsMax(state) + teardownWaitMs(state) + state.config.timing.graceMs;

/**
 * Extends deadlines after this process was suspended (laptop sleep, live migration), so that the pause does not count
 * as the silence of its peers.
 */
export function discountSuspension(state: NodeState, suspendedMs: number): void {
  state.orphanSinceMs += suspendedMs;
  state.drainingSinceMs += suspendedMs;
  for (const [term, atMs] of state.supersededMs) state.supersededMs.set(term, atMs + suspendedMs);
  const grantedMsByNode = state.leader?.grantedMs;
  if (grantedMsByNode !== undefined) for (const [node, atMs] of grantedMsByNode) grantedMsByNode.set(node, atMs + suspendedMs);
}

/** Witnesses that were responsive within this time are waited for, because operators look there for the verdict. */
const WITNESS_RECENT_MS = 60_000;
export const WITNESS_WAIT_MS = 24_000;

/** Returns whether a disconnected witness may return for the verdict, which it can get only from a node that is still running. */
function awaitsWitness({ chain, config, facts, nowMs }: NodeState, leader: LeaderState): boolean {
  for (const { node, role } of chain.roster.values()) {
    if (role !== 'witness' || node === config.self || facts.byes.has(node) || facts.leaving.has(node)) continue;
    if ((leader.ackedMs.get(node) ?? leader.sinceMs) > nowMs - WITNESS_RECENT_MS) return true;
  }
  return false;
}

/** The operator's computer may have been asleep for the whole run. It appends `bye` as soon as it receives the verdict. */
const awaitsObserver = ({ config, facts }: NodeState): boolean =>
  facts.hellos.get(config.founder)?.body.voter === false && !facts.byes.has(config.founder) && !facts.leaving.has(config.founder);

function scheduleExit(state: NodeState, exit: ExitName, message: string, atMs: number): void {
  if (state.pendingExit !== null && state.exitAtMs <= atMs) return;
  state.pendingExit = { exit, message };
  state.exitAtMs = atMs;
}

/**
 * A console on another machine polls once a second and must still find the swarm to get its report. The console of a
 * seed-led run is served from the seed's process or its run folder, so that run need not wait.
 */
const REMOTE_CONSOLE_LINGER_MS = 1300;

function exitAfterSeal(state: NodeState, effects: Effects): void {
  const { chain, facts, config, leader, nowMs, coordinator } = state;
  if (state.pendingExit !== null) return;
  const exit = chain.exit ?? 'internalFault';
  const lingerMs = config.isLedBySeed === true ? LINGER_MS : REMOTE_CONSOLE_LINGER_MS;
  if (!facts.byes.has(config.self)) {
    append(state, effects, 'bye', { reason: 'sealed' });
  }
  if (leader === null || coordinator?.node !== config.self) return scheduleExit(state, exit, chain.endMessage, nowMs + lingerMs);
  leader.sealedMs = Math.min(leader.sealedMs, nowMs);
  // The coordinator exits last. It waits for a `bye` from every responsive node.
  const awaitsBye = [...leader.ackedMs].some(([node, ackedAtMs]) => !facts.byes.has(node) && ackedAtMs >= nowMs - config.timing.leaseMs);
  const sealedForMs = nowMs - leader.sealedMs;
  const isOverdue = sealedForMs > config.timing.graceMs / 2;
  if (sealedForMs <= WITNESS_WAIT_MS && awaitsWitness(state, leader)) return;
  if (sealedForMs <= config.timing.observerWaitMs && chain.t0SwarmMs !== null && awaitsObserver(state)) return;
  if (!awaitsBye || isOverdue) scheduleExit(state, exit, chain.endMessage, nowMs + lingerMs);
}

function checkLocalLimits(state: NodeState): void {
  const { chain, config, nowMs } = state;
  const { graceMs, formMsMax } = config.timing;
  if (hasCoordinatorContact(state)) state.orphanSinceMs = nowMs;
  const wallMs = chain.manifest?.wallMsMax ?? Number.POSITIVE_INFINITY;
  const overtimeMs = nowMs - state.manifestSeenMs - wallMs - hardLimitMs(state);
  // An observer costs nothing, and the run continues while it is disconnected. It waits for as long as a report may be
  // kept for it.
  if (isObserver(config) && !chain.voters.has(config.self)) {
    // Without a roster, it cannot distinguish a swarm that never formed from a run whose start it missed.
    const manifest = chain.manifest ?? firstManifest(state)?.manifest;
    const endMs = manifest === undefined ? state.bootedMs + formMsMax : state.manifestSeenMs + manifest.wallMsMax + hardLimitMs(state);
    if (nowMs - endMs > config.timing.observerWaitMs) scheduleExit(state, 'budgetReached', WALL_LIMIT_MESSAGE, nowMs);
    return;
  }
  const isolatedMs = nowMs - state.orphanSinceMs;
  if (chain.phase === 'forming') {
    // The coordinator times out on its own clock, which may have started up to formMsMax later.
    if (nowMs - state.bootedMs > formMsMax * (isolatedMs > graceMs ? 1 : 2) + graceMs) {
      const cause = isolatedMs > graceMs ? ': no coordinator was reached' : '';
      scheduleExit(state, 'capacityNeverReached', `the swarm never formed${cause}`, nowMs);
    }
    return;
  }
  // A run that no coordinator has finalized cannot pass.
  const exitOfReason = EXIT_OF_REASON[chain.endReason ?? 'quorum-lost'];
  const unsealedExit = exitOfReason === 'pass' ? 'quorumLost' : exitOfReason;
  if (isolatedMs > (config.isolatedMsMax ?? graceMs))
    scheduleExit(state, unsealedExit, `no coordinator with a majority for ${Math.round(isolatedMs / 1000)} s`, nowMs);
  if (overtimeMs > 0) scheduleExit(state, 'budgetReached', WALL_LIMIT_MESSAGE, nowMs);
  // A scout does not have the plan, so it does not know how long a drain may take.
  if (config.role === 'scout') return;
  if (lostTerm(state, hardLimitMs(state)) !== null)
    scheduleExit(state, 'quorumLost', 'the coordinator was lost, and no successor finalized the run', nowMs);
  if (chain.phase === 'draining' && nowMs - state.drainingSinceMs > hardLimitMs(state))
    scheduleExit(state, unsealedExit, 'the load ended, but no coordinator finalized the run', nowMs);
}

/**
 * Returns whether a seed that leaves should wait for the load nodes, after which it cleans up the target. A swarm that loses
 * its majority this way is probably being stopped as a whole, and its load nodes must end their sessions first.
 */
function awaitsLoadNodes(state: NodeState): boolean {
  const { chain, config } = state;
  if (config.role !== 'witness' || state.leave !== 'released' || chain.phase === 'sealed') return false;
  if (hasQuorum(chain.committee, (node) => isPresent(state, node))) return false;
  const meetings = provisionedMeetings(state);
  const isCleanupDue = isTeardownDue(state) || meetings.facts.size > meetings.torndown.size;
  return isCleanupDue && chain.roster.values().some(({ node, role }) => role === 'load' && isPresent(state, node));
}

/** Evaluates all local exit conditions. Returns the time of the next wakeup. */
export function exitConditionsTick(state: NodeState, effects: Effects): number {
  // Reset the timer if the drain was decided by a deposed coordinator and is void.
  state.drainingSinceMs = state.chain.phase === 'draining' ? Math.min(state.drainingSinceMs, state.nowMs) : Number.POSITIVE_INFINITY;
  if (state.chain.phase === 'draining' && state.isAwaitingHealing) state.drainingSinceMs = state.nowMs;
  if (state.chain.phase === 'sealed') exitAfterSeal(state, effects);
  else checkLocalLimits(state);
  const exitAtMs = state.exitAtMs + (awaitsLoadNodes(state) ? state.config.timing.flushMs : 0);
  if (state.pendingExit !== null && state.nowMs >= exitAtMs && !state.exited) {
    state.exited = true;
    effects.exit = state.pendingExit;
  }
  return state.pendingExit === null ? Number.POSITIVE_INFINITY : exitAtMs;
}
