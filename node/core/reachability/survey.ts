// The coordinator's side of the reachability survey. It asks the voters, the nodes that could become voters (together,
// the targets) and the load nodes to connect to each target. In a healthy swarm the targets are the committee, to which
// every node connects anyway, so the survey costs a few messages per node and no log entry.

import type { Effects } from '../events.ts';
import { hasLeft, isResponsive } from '../leader.ts';
import type { NodeId, ProbeResult } from '../messages.ts';
import type { LeaderState, NodeState } from '../state.ts';
import { advanceProbes, onProbeRequest, surveyorOf } from './probe.ts';
import { createSurvey, type Respondent, type Survey } from './state.ts';

/** A larger swarm is sampled, because its nodes share their firewall rules by region. */
const LOAD_NODES_MAX = 50;
/** An unanswered request is repeated at doubling intervals, and a failed one rarely, in case a port has been opened. */
const REPEAT_MS = { min: 1000, max: 10_000 } as const;

/** Returns the survey of this coordinator's term. */
export function surveyOf({ reachability }: NodeState, { term }: LeaderState): Survey {
  if (reachability.survey?.term !== term) reachability.survey = createSurvey(term);
  return reachability.survey;
}

export const isPresent = (state: NodeState, node: NodeId): boolean => !state.chain.down.has(node) && !hasLeft(state, node);

export const isAnswering = (state: NodeState, leader: LeaderState, node: NodeId): boolean =>
  node === state.config.self || isResponsive(state, leader, node);

/** Takes load nodes from each region in turn, in the order of their arrival, so that the start need not wait for the last ones. */
function sampleLoadNodes(state: NodeState): NodeId[] {
  const countByRegion = new Map<string, number>();
  const turns: { node: NodeId; turn: number }[] = [];
  for (const [node, { body }] of state.facts.hellos) {
    const isMember = state.chain.phase === 'forming' || state.chain.roster.has(node);
    if (body.role !== 'load' || !isMember || !isPresent(state, node)) continue;
    const region = `${body.capabilities.labels.vendor}/${body.capabilities.labels.region}`;
    const turn = countByRegion.get(region) ?? 0;
    countByRegion.set(region, turn + 1);
    turns.push({ node, turn });
  }
  turns.sort((a, b) => a.turn - b.turn);
  return turns.slice(0, LOAD_NODES_MAX).map(({ node }) => node);
}

/** Keeps the results of nodes that remain in the survey, unless they have restarted. */
function chooseRespondents(state: NodeState, survey: Survey): void {
  const respondents = new Map<NodeId, Respondent>();
  for (const node of survey.targets.length < 2 ? [] : [...survey.targets, ...sampleLoadNodes(state)]) {
    const incarnation = state.facts.hellos.get(node)?.body.incarnation ?? 0;
    const known = survey.respondents.get(node);
    const isCurrent = known?.incarnation === incarnation;
    respondents.set(node, isCurrent ? known : { incarnation, askedFor: [], firstAskedMs: 0, askedMs: 0, reached: [], unreachable: [] });
  }
  survey.respondents = respondents;
  survey.factsVersion = state.facts.version;
}

function isRequestDue({ nowMs }: NodeState, { firstAskedMs, askedMs, unreachable }: Respondent, isUnanswered: boolean): boolean {
  if (!isUnanswered) return unreachable.length > 0 && nowMs - askedMs >= REPEAT_MS.max;
  return nowMs - askedMs >= Math.min(REPEAT_MS.max, REPEAT_MS.min + askedMs - firstAskedMs);
}

function ask(state: NodeState, effects: Effects, peers: readonly NodeId[], node: NodeId, respondent: Respondent): void {
  if (respondent.askedFor !== peers) respondent.firstAskedMs = state.nowMs;
  respondent.askedFor = peers;
  respondent.askedMs = state.nowMs;
  if (node === state.config.self) onProbeRequest(state, effects, node, peers);
  else effects.send.push({ to: node, message: { type: 'probe-request', peers } });
}

/** The last node of the roster may not have acknowledged a heartbeat yet, but the choice of voters must consider what it can reach. */
const hasJustJoined = ({ chain, config, nowMs }: NodeState, leader: LeaderState, node: NodeId, respondent: Respondent): boolean =>
  chain.phase === 'claiming' && !leader.ackedMs.has(node) && nowMs - respondent.firstAskedMs < config.timing.leaseMs;

/** Sends the requests that are due, and determines whether the results suffice for a decision. */
export function advanceSurvey(state: NodeState, effects: Effects, leader: LeaderState, targets: readonly NodeId[]): void {
  const { chain, config, facts, nowMs } = state;
  const survey = surveyOf(state, leader);
  const hasOtherTargets = targets.length !== survey.targets.length || targets.some((node) => !survey.targets.includes(node));
  if (hasOtherTargets) survey.targets = targets;
  if (hasOtherTargets || survey.factsVersion !== facts.version) chooseRespondents(state, survey);
  // After a stall of this node, the results may still be in its queue.
  const hasStalled = nowMs - survey.advancedMs > config.timing.leaseMs;
  if (survey.isComplete || hasStalled) survey.waitingSinceMs = nowMs;
  const liveTargets = targets.filter((node) => isAnswering(state, leader, node));
  survey.advancedMs = nowMs;
  survey.isComplete = true;
  for (const [node, respondent] of survey.respondents) {
    // The founder's requests are valid before a node has the log, so the last node to join can dial while it fetches that.
    if (config.self === config.founder && respondent.askedFor !== survey.targets) ask(state, effects, survey.targets, node, respondent);
    if (!isAnswering(state, leader, node) && !hasJustJoined(state, leader, node, respondent)) continue;
    const unanswered = liveTargets.filter((target) => target !== node && !hasResult(respondent, target));
    if (respondent.askedFor !== survey.targets || isRequestDue(state, respondent, unanswered.length > 0))
      ask(state, effects, survey.targets, node, respondent);
    // Load nodes keep arriving while the swarm forms, and the dedicated voters do not wait for them.
    if (unanswered.length === 0 || (chain.phase === 'forming' && !targets.includes(node))) continue;
    // A connection that takes longer than an owner lease would be of no use in a failover.
    const isOverdue = nowMs - Math.max(survey.waitingSinceMs, respondent.firstAskedMs) > config.timing.ownerLeaseMs;
    if (isOverdue) respondent.unreachable = [...respondent.unreachable, ...unanswered];
    else survey.isComplete = false;
  }
}

export const hasResult = ({ reached, unreachable }: Respondent, target: NodeId): boolean =>
  reached.includes(target) || unreachable.includes(target);

/** Returns whether either node has reported that there is no direct connection between them. */
export const areSeparated = ({ respondents }: Survey, a: NodeId, b: NodeId): boolean =>
  respondents.get(a)?.unreachable.includes(b) === true || respondents.get(b)?.unreachable.includes(a) === true;

/** Returns whether any node has failed to reach one of these. */
export function hasFailures({ respondents }: Survey, nodes: readonly NodeId[]): boolean {
  for (const { unreachable } of respondents.values()) if (unreachable.some((node) => nodes.includes(node))) return true;
  return false;
}

/** Ignores nodes that were not asked. */
export function onProbeResult({ reachability: { survey }, nowMs }: NodeState, from: NodeId, { reached, unreachable }: ProbeResult): void {
  const respondent = survey?.respondents.get(from);
  if (survey === null || respondent === undefined) return;
  respondent.reached = reached;
  respondent.unreachable = unreachable.filter((node) => node !== from);
  survey.reviewAtMs = nowMs;
}

/** Periodic work of every node: passes the result of its probes to the coordinator. */
export function probeTick(state: NodeState, effects: Effects): void {
  const result = advanceProbes(state, effects);
  if (result === null) return;
  const to = surveyorOf(state);
  if (to === state.config.self) onProbeResult(state, to, result);
  else effects.send.push({ to, message: result });
}
