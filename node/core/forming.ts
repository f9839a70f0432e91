// Decides when the swarm is complete enough for its first roster: either every expected node has joined, or the minimum
// has joined, those nodes can run every shard, and joins have paused. Nodes that arrive later are admitted as joiners.

import { overloadWarning } from '../plan/overload.ts';
import { nodeList } from '../stats/trouble-sentences.ts';
import { assign, nodeLoadsOf } from './assign.ts';
import { hasLeft, isResponsive } from './leader.ts';
import type { Manifest, RosterMember } from './messages.ts';
import { firstManifest, type LeaderState, type NodeState } from './state.ts';
import { withExclusion } from './trouble/exclusions.ts';

/** How long the load nodes wait for expected seeds and optional scouts. One that was lost must not hold up the run. */
const OPTIONAL_WAIT_MS = 30_000;
/** Instances boot in waves. Starting in the middle of one would leave its last nodes without load. */
const JOIN_PAUSE_MS = 5000;
/** Nodes that the load would probably overload wait longer for the others. */
const OVERLOADED_JOIN_PAUSE_MS = 60_000;

/** Returns the nodes whose hello is in the log and that have neither left nor are live members of the roster. */
export function applicants(state: NodeState): RosterMember[] {
  const members: RosterMember[] = [];
  for (const [node, { body }] of state.facts.hellos) {
    if (hasLeft(state, node) || (state.chain.roster.has(node) && !state.chain.down.has(node))) continue;
    members.push(withExclusion(state, { node, voter: body.voter, role: body.role, capabilities: body.capabilities }));
  }
  return members.sort((a, b) => (a.node < b.node ? -1 : 1));
}

/** Returns the names of the invited hosts whose scouts are not among the members. */
export function missingEnrolledHosts({ enrolledHosts }: Manifest, members: readonly RosterMember[]): string[] {
  if (enrolledHosts === undefined) return [];
  const joined = new Set(members.filter(({ role }) => role === 'scout').map(({ capabilities }) => capabilities.labels.host));
  return enrolledHosts.invited.filter((host) => !joined.has(host));
}

/** Returns why the run cannot start on these members yet, or null if it can. */
export function formingBlocker(state: NodeState, leader: LeaderState, members: readonly RosterMember[]): string | null {
  const { config, nowMs, plan } = state;
  const { expectNodes, expectWitnesses, minNodes = expectNodes } = config;
  const loadNodeCount = members.filter(({ role }) => role === 'load').length;
  if (loadNodeCount !== leader.joined.count) leader.joined = { count: loadNodeCount, sinceMs: nowMs, assignment: null };
  const { joined } = leader;
  const isPastDeadline = nowMs - state.bootedMs > config.timing.formMsMax;
  const shortfall = `${loadNodeCount} of ${expectNodes} expected nodes joined`;
  if (loadNodeCount < minNodes) return minNodes < expectNodes ? `${shortfall}, and the minimum is ${minNodes}` : shortfall;
  if (loadNodeCount < expectNodes) {
    if (plan === null || (nowMs - joined.sinceMs < JOIN_PAUSE_MS && !isPastDeadline)) return shortfall;
    joined.assignment ??= assign(plan, members);
    const [unplaced] = joined.assignment.unplaceable;
    if (unplaced !== undefined) return `${shortfall}, and the load does not fit on them: ${unplaced.reason}`;
    const mayWaitLonger = nowMs - joined.sinceMs < OVERLOADED_JOIN_PAUSE_MS && !isPastDeadline;
    if (mayWaitLonger && overloadWarning(nodeLoadsOf(plan, joined.assignment, members)) !== null) return shortfall;
  }
  // Only a responsive node can become a voter. Without this wait, a load node would take a seed's seat and keep it.
  const isReady = ({ node, voter }: RosterMember): boolean => !voter || state.chain.voters.has(node) || isResponsive(state, leader, node);
  const seedCount = members.filter((member) => member.role === 'witness' && isReady(member)).length;
  const hasWaited = nowMs - joined.sinceMs > OPTIONAL_WAIT_MS || isPastDeadline;
  if (seedCount < expectWitnesses && !hasWaited) return `${seedCount} of ${expectWitnesses} expected seeds joined`;
  const manifest = firstManifest(state)?.manifest;
  if (manifest === undefined || (hasWaited && manifest.enrolledHosts?.areRequired !== true)) return null;
  const missing = missingEnrolledHosts(manifest, members);
  return missing.length === 0 ? null : `no scout joined from ${nodeList(missing)}; enrolled hosts must be able to reach the voters`;
}
