// Tracks what a run creates on the target before its load: the result of the setup, and the meetings. Both are derived
// from the log and the chain, and are recomputed when either changes. The setup runs at most once, because it need not
// be idempotent. The teardown runs at least once, and moves to another node if its node is lost.

import type { MeetingFacts } from '../plan/plan-types.ts';
import { append } from './append.ts';
import { CORE_LIMITS } from './config.ts';
import type { Effects, NodeEvent } from './events.ts';
import type { NodeId } from './messages.ts';
import { isJoint } from './quorum.ts';
import type { Meetings, NodeState, SetupProgress } from './state.ts';
import { mayTakeWork } from './trouble/own-troubles.ts';
import { HOOK_WORK, isExcluded } from './trouble/work.ts';

/** Longer messages would not fit into a log entry. */
const PROBLEM_LENGTH_MAX = 1000;
/** Fewer voters cannot elect a coordinator after losing one. */
const REELECTING_VOTERS_MIN = 3;
/** Firewalls can keep a committee from ever growing, so the wait for it is limited, and takes little of `setupTimeout`. */
const COMMITTEE_WAIT_MAX = { leases: 2, setupFraction: 0.25 } as const;

/** If a meeting has several entries because its provisioning moved to another node, the latest by (lamport, author) counts. */
function collectMeetings(state: NodeState): Meetings {
  const facts = new Map<number, { facts: MeetingFacts; lamport: number; author: NodeId }>();
  const torndown = new Set<number>();
  const incomplete = new Set<number>();
  for (const { author, lamport, body } of state.facts.meetings) {
    if (!state.chain.roster.has(author)) continue;
    for (const fact of body.facts) {
      const existing = facts.get(fact.meeting);
      const isLater = existing === undefined || lamport > existing.lamport || (lamport === existing.lamport && author > existing.author);
      if (isLater) facts.set(fact.meeting, { facts: fact, lamport, author });
    }
    for (const meeting of body.torndown) torndown.add(meeting);
    for (const meeting of body.incomplete ?? []) incomplete.add(meeting);
  }
  return { facts, torndown, incomplete, entries: state.facts.meetings.length, roster: state.chain.roster };
}

/** Returns the meetings by index, each with the node that provisioned it, and the set of those torn down. */
export function provisionedMeetings(state: NodeState): Meetings {
  const existing = state.meetings;
  if (existing !== null && existing.entries === state.facts.meetings.length && existing.roster === state.chain.roster) return existing;
  state.meetings = collectMeetings(state);
  return state.meetings;
}

function collectSetup({ facts, chain }: NodeState): SetupProgress {
  const entries = facts.setups.toSorted((a, b) => a.lamport - b.lamport || (a.author < b.author ? -1 : 1));
  const own = entries.filter(({ author }) => author === chain.setupNode);
  const finished = own.find(({ body }) => body.stage === 'finished');
  const parts = own.filter(({ seq, body }) => body.stage === 'part' && seq < (finished?.seq ?? 0));
  const teardowns = entries.filter(({ author, body }) => body.stage === 'torn-down' && chain.roster.has(author));
  return {
    isStarted: own.length > 0,
    result: finished ? { id: finished.hash, data: parts.map(({ body }) => body.data).join(''), problem: finished.body.problem } : null,
    teardown: (teardowns.find(({ body }) => body.problem === null) ?? teardowns[0])?.body ?? null,
  };
}

export function setupProgress(state: NodeState): SetupProgress {
  const { setup, facts, chain } = state;
  if (setup !== null && setup.entries === facts.setups.length && setup.chain === chain) return setup;
  state.setup = { ...collectSetup(state), entries: facts.setups.length, chain };
  return state.setup;
}

/** Returns whether this node may provision meetings and start load: the plan has no setup, or the node holds its result. */
export const isSetUp = (state: NodeState): boolean => state.plan?.setup === undefined || setupProgress(state).result?.problem === null;

/**
 * Under `reelect`, nothing is created on the target while the seed is about to share its vote. If the seed were lost then,
 * no coordinator could order the teardown.
 */
export function awaitsCommittee({ chain, config, nowMs, owner }: NodeState): boolean {
  const { committee, manifest, phase, roster } = chain;
  if (phase !== 'claiming' || manifest?.onCoordinatorLoss !== 'reelect' || config.isLedBySeed === true) return false;
  if (committee.voters.length >= REELECTING_VOTERS_MIN && !isJoint(committee)) return false;
  const waitMsMax = Math.min(COMMITTEE_WAIT_MAX.leases * config.timing.leaseMs, COMMITTEE_WAIT_MAX.setupFraction * manifest.setupMsMax);
  if (nowMs - owner.formedMs >= waitMsMax) return false;
  const candidates = [...roster.values()].filter(({ node, voter }) => voter && !chain.voters.has(node));
  return chain.voters.size + candidates.length >= REELECTING_VOTERS_MIN;
}

/** Returns why the setup has failed or can no longer succeed, or null. */
export function setupProblem(state: NodeState): string | null {
  const { plan, chain } = state;
  if (plan?.setup === undefined) return null;
  const { result } = setupProgress(state);
  if (result !== null) return result.problem;
  if (chain.setupNode === null) return null;
  if (isExcluded(chain.roster.get(chain.setupNode), HOOK_WORK)) return interruptedSetup('was restarted');
  return chain.down.has(chain.setupNode) ? interruptedSetup('was lost') : null;
}

const interruptedSetup = (cause: string): string =>
  `the node that ran the setup ${cause}, and a setup is never repeated; what it created may be left on the target`;

/** Returns whether the run owes a teardown that has not finished. */
export function isTeardownDue(state: NodeState): boolean {
  return (state.plan?.setup?.teardownMsMax ?? 0) > 0 && setupProgress(state).isStarted && setupProgress(state).teardown === null;
}

/** Returns why the run's teardown is incomplete when the run ends, or null. */
export const teardownProblem = (state: NodeState): string | null =>
  isTeardownDue(state) ? 'no node finished the teardown' : (setupProgress(state).teardown?.problem ?? null);

/** Returns the time that the load has to stop, and the nodes to deliver their windows, once the run drains. */
export const drainMsMax = ({ plan, config: { timing } }: NodeState): number => (plan?.gracefulStopMs ?? 0) + timing.stopMs + timing.flushMs;

/** Returns the time that a teardown adds to the drain. It includes the wait until a lost node is declared down. */
export function teardownWaitMs({ plan, config: { timing } }: NodeState): number {
  const teardownMsMax = plan?.setup?.teardownMsMax ?? 0;
  return teardownMsMax === 0 ? 0 : teardownMsMax + timing.ownerLeaseMs + timing.stopMs + timing.downMarginMs;
}

/** The samples of a k6 script's teardown count, so its node appends `done` only after it. */
export const isTeardownMeasured = ({ plan }: NodeState): boolean =>
  plan?.setup !== undefined && plan.shards.some(({ isSegment }) => isSegment);

/** A node appends `done` after it has stopped its load and torn down its meetings. */
function isDrained(state: NodeState, isSelfDrained: boolean): boolean {
  const { chain, config, facts, nowMs, drainingSinceMs } = state;
  if (nowMs - drainingSinceMs > drainMsMax(state)) return true;
  const isDone = (node: NodeId): boolean => facts.done.has(node) || (isSelfDrained && node === config.self);
  return [...chain.roster.values()].every(({ node, role }) => role !== 'load' || chain.down.has(node) || isDone(node));
}

/**
 * Starts and stops this node's part in the setup and teardown, and gives the result to its workers. `isSelfDrained` says
 * that only the teardown keeps this node from appending `done`.
 */
export function setupTick(state: NodeState, effects: Effects, isSelfDrained = false): void {
  const { owner, chain, config, plan, nowMs } = state;
  if (plan?.setup === undefined || config.role !== 'load' || !state.chainComplete) return;
  if (owner.setup === 'running' && chain.phase === 'draining') {
    owner.setup = 'stopping';
    effects.start.push({ what: 'stop-setup' });
  }
  const { isStarted, result } = setupProgress(state);
  if (result !== null && result.id !== owner.sharedSetupId) {
    owner.sharedSetupId = result.id;
    effects.start.push({ what: 'share-setup', data: result.data });
  }
  if (owner.setup !== 'idle' || nowMs >= owner.grantUntilMs || !mayTakeWork(state)) return;
  if (chain.setupNode === config.self && result === null) {
    if (isStarted) append(state, effects, 'setup', { stage: 'finished', data: '', problem: interruptedSetup('was restarted') });
    else if (chain.phase === 'claiming' && !awaitsCommittee(state)) {
      owner.setup = 'running';
      append(state, effects, 'setup', { stage: 'started', data: '', problem: null });
      effects.start.push({ what: 'run-hook', hook: 'setup' });
    }
  } else if (chain.phase === 'draining' && chain.teardownNode === config.self && !owner.isTearingDown) {
    owner.isTearingDown = isTeardownDue(state) && isDrained(state, isSelfDrained);
    if (owner.isTearingDown) effects.start.push({ what: 'run-hook', hook: 'teardown' });
  }
}

export function onHookFinished(state: NodeState, effects: Effects, event: Extract<NodeEvent, { type: 'hook-finished' }>): void {
  const { hook, data } = event;
  const problem = event.problem?.slice(0, PROBLEM_LENGTH_MAX).toWellFormed() ?? null;
  for (let at = 0; at < data.length; at += CORE_LIMITS.setupPartLengthMax)
    append(state, effects, 'setup', { stage: 'part', data: data.slice(at, at + CORE_LIMITS.setupPartLengthMax), problem: null });
  append(state, effects, 'setup', { stage: hook === 'setup' ? 'finished' : 'torn-down', data: '', problem });
  if (hook === 'setup') state.owner.setup = 'idle';
  if (problem !== null) effects.report.push({ event: 'problem', message: problem });
}
