// The coordinator's response to the troubles of nodes. It records in the roster what each member cannot do, which moves
// that work to other members, and it explains why a run must end when no member is left for some of its work.

import { troubleSentences } from '../../stats/trouble-sentences.ts';
import { append } from '../append.ts';
import { canRun } from '../assign.ts';
import { isLargeSwarm } from '../config.ts';
import type { Effects } from '../events.ts';
import type { RosterMember } from '../messages.ts';
import { sinceT0Ms } from '../owned-shards.ts';
import type { Ending, LeaderState, NodeState } from '../state.ts';
import { nodeName } from '../view.ts';
import { combinedWork, HOOK_WORK, includesWork, isExcluded, TROUBLE_LIMITS } from './work.ts';

/** Before the start, each decision costs a `ready` entry from every node, so a large swarm confirms troubles in batches. */
const BATCH_MS = 2000;

/** Adds the result of the member's latest preflight. */
export function withExclusion({ facts }: NodeState, member: RosterMember): RosterMember {
  const preflight = facts.troubles.get(member.node)?.preflight ?? null;
  if (preflight === null || member.role !== 'load') return member;
  const hasStartedSetup = facts.setups.some(({ author }) => author === member.node);
  return { ...member, exclusion: { seq: preflight.seq, work: combinedWork(preflight.body.troubles), hasStartedSetup } };
}

const troubledMembers = ({ facts, chain }: NodeState): RosterMember[] =>
  [...facts.troubles.keys()]
    .flatMap((node) => chain.roster.get(node) ?? [])
    .filter(({ node, role }) => role === 'load' && !chain.down.has(node));

/** Adds members to the roster again if their preflight has a newer result. */
export function confirmExclusions(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { term, settledAtMs, admittedMs } = leader;
  const { facts, chain, nowMs } = state;
  if (nowMs < settledAtMs || chain.phase === 'sealed') return;
  if (isLargeSwarm(state.config) && nowMs < admittedMs + BATCH_MS) return;
  const add = troubledMembers(state)
    .filter(({ node, exclusion }) => (facts.troubles.get(node)?.preflight?.seq ?? 0) > (exclusion?.seq ?? 0))
    .map((member) => withExclusion(state, member));
  // Before the start, a member gets shards that it can run in exchange for those that it loses.
  const movableFromMs = chain.phase === 'claiming' ? 0 : -1;
  if (add.length === 0) return;
  leader.admittedMs = nowMs;
  append(state, effects, 'roster', { term, previous: chain.tip, manifest: null, add, movableFromMs });
}

function explain(state: NodeState, members: readonly RosterMember[], part: number): Ending | null {
  const nodes = members
    .filter((member) => isExcluded(member, part))
    .map(({ node }) => {
      const found = state.facts.troubles.get(node)?.preflight?.body.troubles ?? [];
      return { name: nodeName(state, node), causes: found.filter(({ work }) => includesWork(work, part)) };
    });
  const sentences = troubleSentences(nodes.map(({ name, causes }) => ({ name, troubles: causes.map(({ message }) => message) })));
  if (sentences.length === 0) return null;
  const message = `no usable node: ${sentences.join('; ')}`.slice(0, TROUBLE_LIMITS.messageLengthMax).toWellFormed();
  if (state.chain.phase !== 'claiming') return { reason: 'node-lost', message };
  const isResolvedNowhere = nodes.every(({ causes }) => causes.some(({ isUnresolvedTarget }) => isUnresolvedTarget));
  return { reason: isResolvedNowhere ? 'target-unresolved' : 'setup-failed', message };
}

/** Returns why the run must end if troubles leave remaining work without a node, and otherwise null. */
export function strandedWorkProblem(state: NodeState): Ending | null {
  const { plan, assignment, chain, facts } = state;
  if (plan === null || assignment === null || facts.troubles.size === 0) return null;
  const members = troubledMembers(state);
  const elapsedMs = sinceT0Ms(state);
  const isCompleted = (id: number): boolean => facts.completions.values().some((key) => key.startsWith(`${id}.`));
  const examinedGroups = new Set<number>();
  for (const { shard: id } of assignment.unplaceable) {
    const shard = plan.shards[id]!;
    if (examinedGroups.has(shard.groupIndex)) continue;
    if (elapsedMs !== null && (shard.kind === 'meetings' || shard.stopMs <= elapsedMs || isCompleted(id))) continue;
    examinedGroups.add(shard.groupIndex);
    const candidates = members.filter(({ capabilities }) => canRun(shard, capabilities));
    const problem = explain(state, candidates, shard.groupIndex);
    if (problem !== null) return problem;
  }
  return plan.setup !== undefined && chain.setupNode === null ? explain(state, members, HOOK_WORK) : null;
}
