// Determines from the survey whether the run would survive the loss of any one node or machine. If not, the coordinator appends a
// warning that says what to change. The start waits for this assessment, so the warning precedes the load in every
// node's log, but the run starts either way.

import { hostPortOf, isRelayedAddress } from '../../base/multiaddr.ts';
import { append } from '../append.ts';
import type { Effects } from '../events.ts';
import { hasSpareEntries } from '../log.ts';
import type { NodeId } from '../messages.ts';
import { hasQuorum } from '../quorum.ts';
import type { LeaderState, NodeState } from '../state.ts';
import { nodeName } from '../view.ts';
import { addressesOf } from './addresses.ts';
import { machineOf } from './machines.ts';
import type { Survey } from './state.ts';
import { areSeparated, hasFailures, hasResult, isAnswering, isPresent, surveyOf } from './survey.ts';
import { redundancyWarning } from './warning.ts';

/** During the run, a new warning must hold for this long, so that nodes can reconnect after an outage. */
const CONFIRMATION_MS = 15_000;
/** Both limits keep the warning readable, and within the size of its entry. */
const NODES_LISTED_MAX = 4;
const ITEM_LENGTH_MAX = 200;

function listOf(items: readonly string[]): string {
  const listed = items.slice(0, NODES_LISTED_MAX).map((item) => item.slice(0, ITEM_LENGTH_MAX).toWellFormed());
  return `${listed.join(', ')}${items.length > listed.length ? ` and ${items.length - listed.length} more` : ''}`;
}

function portAdvice(state: NodeState, nodes: readonly NodeId[]): string {
  const hosts = nodes.map((node) => {
    const address = addressesOf(state, node).find((each) => !isRelayedAddress(each));
    return `${nodeName(state, node)} (${address === undefined ? 'not listening' : hostPortOf(address)})`;
  });
  return `Open or forward the TCP port of ${listOf(hosts.sort())} to the other nodes`;
}

const namesOf = (state: NodeState, nodes: readonly NodeId[]): string => listOf(nodes.map((node) => nodeName(state, node)).sort());

const lossOf = (state: NodeState, node: NodeId): string => `would not survive the loss of ${nodeName(state, node)}`;

/** Explains what missing connections would cause after the loss of one voter. Returns null if they would be harmless. */
function connectionWarning(state: NodeState, survey: Survey, lost: NodeId): string | null {
  const { chain, config } = state;
  const survivors = chain.committee.voters.filter((voter) => voter !== lost && survey.targets.includes(voter));
  const hasMajority = (node: NodeId): boolean =>
    hasQuorum(chain.committee, (voter) => survivors.includes(voter) && !areSeparated(survey, node, voter));
  const coordinator = lost !== config.self && hasMajority(config.self) ? config.self : survivors.find(hasMajority);
  if (coordinator === undefined) {
    const others = survey.targets.filter((node) => node !== lost);
    const closed = others.filter((node) => survey.targets.some((other) => areSeparated(survey, node, other)));
    if (closed.length === 0) return null;
    return `the run ${lossOf(state, lost)}: the nodes that could elect a coordinator cannot reach each other. ${portAdvice(state, closed)}`;
  }
  // A node that reaches the present coordinator through a relay can use any other voter instead. A failover must not
  // also wait for a dead relay to time out, so it needs a direct connection.
  const contacts = coordinator === config.self ? survivors : [coordinator];
  const isStranded = (node: NodeId): boolean =>
    node !== lost && chain.roster.get(node)?.role === 'load' && contacts.every((voter) => areSeparated(survey, node, voter));
  const stranded = [...survey.respondents.keys()].filter(isStranded);
  if (stranded.length === 0) return null;
  const names = namesOf(state, stranded);
  return `the load of ${names} ${lossOf(state, lost)}: there is no other path to ${nodeName(state, coordinator)}, which would coordinate. ${portAdvice(state, [coordinator])}`;
}

/** A swarm that is entirely on one machine is a local trial, and gets no warning. */
function machineWarning(state: NodeState, loadNodes: readonly NodeId[]): string | null {
  const { committee } = state.chain;
  const byMachine = Map.groupBy(new Set([...committee.voters, ...loadNodes]), (node) => machineOf(state, node));
  if (byMachine.size < 2) return null;
  for (const nodes of byMachine.values().filter(({ length }) => length > 1)) {
    const loss = `the run would not survive the loss of the machine of ${namesOf(state, nodes)}`;
    if (hasQuorum(committee, (voter) => nodes.includes(voter)))
      return `${loss}: it has a majority of the voters. Use at least three machines, with at most one seed on each`;
    if (loadNodes.length > 0 && loadNodes.every((node) => nodes.includes(node)))
      return `${loss}: it has all load nodes. Add one on another machine`;
  }
  return null;
}

/** A small swarm is no surprise under `terminate`, where a lost coordinator ends the run anyway. */
function sizeWarning(state: NodeState): string | null {
  const { chain, config } = state;
  if (chain.manifest?.onCoordinatorLoss !== 'reelect') return null;
  if (!hasQuorum(chain.committee, (voter) => voter !== config.self && isPresent(state, voter)))
    return `the run ${lossOf(state, config.self)}: reelect needs three voters. Start the run with more nodes or seeds`;
  const loadNodes = [...chain.roster.values()].flatMap(({ node, role }) => (role === 'load' && isPresent(state, node) ? node : []));
  const [first, second] = loadNodes;
  if (first === undefined || second !== undefined) return machineWarning(state, loadNodes);
  return `the run ${lossOf(state, first)}: it is the only load node. Add a second one`;
}

function assess(state: NodeState, survey: Survey): string | null {
  const { chain, config } = state;
  for (const lost of hasFailures(survey, survey.targets) ? new Set([config.self, ...chain.voters]) : []) {
    const warning = connectionWarning(state, survey, lost);
    if (warning !== null) return warning;
  }
  // A loss during the run has its own event, so the size matters then only until an earlier warning is resolved.
  return chain.phase === 'claiming' || redundancyWarning(state) !== null ? sizeWarning(state) : null;
}

function publish(state: NodeState, effects: Effects, { term }: LeaderState, warning: string | null): void {
  if (warning !== redundancyWarning(state) && hasSpareEntries(state.log, state.config.self))
    append(state, effects, 'redundancy', { term, warning });
}

/** Returns whether a silent node could still change the assessment. */
function awaitsSilentNode(state: NodeState, leader: LeaderState, hasWarning: boolean): boolean {
  const { respondents, targets } = surveyOf(state, leader);
  for (const [node, respondent] of respondents)
    if (targets.some((target) => target !== node && !hasResult(respondent, target))) return true;
  if (!hasWarning) return false;
  return [...state.chain.roster.values()].some(({ node, voter }) => voter && isPresent(state, node) && !isAnswering(state, leader, node));
}

/** Called while every node is ready. Appends the warning if one is due, and returns false while the start must wait. */
export function assessBeforeStart(state: NodeState, effects: Effects, leader: LeaderState): boolean {
  const { config, nowMs } = state;
  // The nodes of a seed-led run exit with the seed by design.
  if (config.isLedBySeed === true) return true;
  const survey = surveyOf(state, leader);
  const warning = assess(state, survey);
  survey.startHeldMs = Math.min(survey.startHeldMs, nowMs);
  // The survey of the shortlist and that of its extension each take at most one owner lease.
  const mayWait = nowMs - survey.startHeldMs < 2 * config.timing.ownerLeaseMs;
  if (mayWait && (survey.isChoosing || awaitsSilentNode(state, leader, warning !== null))) return false;
  publish(state, effects, leader, warning);
  return true;
}

/** Keeps the warning current while the load runs. A silent voter is a loss, not a closed port, so it postpones the assessment. */
export function reassess(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { chain, config, nowMs } = state;
  if (chain.phase !== 'running' || config.isLedBySeed === true) return;
  const survey = surveyOf(state, leader);
  const isMeasured = survey.isComplete && survey.targets.every((node) => isAnswering(state, leader, node));
  const published = redundancyWarning(state);
  const warning = isMeasured ? assess(state, survey) : published;
  survey.changedSinceMs = warning === published ? Number.POSITIVE_INFINITY : Math.min(survey.changedSinceMs, nowMs);
  if (nowMs - survey.changedSinceMs < (warning === null ? config.timing.leaseMs : CONFIRMATION_MS)) return;
  survey.changedSinceMs = Number.POSITIVE_INFINITY;
  publish(state, effects, leader, warning);
}
