// Selects the hosts of a fault, decides whether the load must still wait for scouts, and describes a node's peers.
// Selection depends on the run's seed and the host names, never on node IDs, which change with each run. A larger pick
// always contains the smaller one.

import { isRelayedAddress } from '../../base/multiaddr.ts';
import { hashString } from '../../base/rng.ts';
import type { PeerContext } from '../../core/fault-injection.ts';
import type { NodeId, RosterMember } from '../../core/messages.ts';
import { presentMembers } from '../../core/rebalance.ts';
import type { NodeState } from '../../core/state.ts';
import { areDispensable, canElectSuccessor, hasLostFaultLease, nodeName } from '../../core/view.ts';
import { labelsText } from '../../plan/fault-format.ts';
import { type Fault, type FaultSchedule, type Labels, matchesWhere, mayMatchWhere, pickCount } from '../../plan/fault-types.ts';
import { faultStateOf, type InjectionRecord } from './fault-state.ts';
import { type OutcomeReport, truncateForLog } from './log-messages.ts';

const liveMembers = (state: NodeState): RosterMember[] => presentMembers(state).filter(({ node }) => !hasLostFaultLease(state, node));

type Host = Pick<RosterMember, 'node' | 'role' | 'capabilities'>;
type LabelRequestState = InjectionRecord['labelRequest'];

export const ownHost = ({ config: { self, role, capabilities } }: NodeState): Host => ({ node: self, role, capabilities });

const commandLabelsOf = (state: NodeState, node: NodeId): readonly string[] => faultStateOf(state).commandLabels.get(node) ?? [];

/** Without a `request`, a label from a command may have any value. With one, it has only the value that was read for it. */
export function isFaultTarget(state: NodeState, { actor, where }: Fault, host: Host, request: LabelRequestState = null): boolean {
  const { node, role, capabilities } = host;
  if (actor !== role) return false;
  if (request === null) return mayMatchWhere(capabilities.labels, commandLabelsOf(state, node), where);
  return matchesWhere({ ...request.readings.get(node)?.labels, ...capabilities.labels }, where);
}

/** Returns the scheduled and manual faults that may select a scout on the machine with this boot ID. */
export function faultsOnMachine(state: NodeState, bootId: string): Fault[] {
  const { bootIds, injections } = faultStateOf(state);
  const scouts = [...bootIds].flatMap(([node, id]) => (id === bootId ? (state.chain.roster.get(node) ?? []) : []));
  return [...injections.values()].map(({ fault }) => fault).filter((fault) => scouts.some((scout) => isFaultTarget(state, fault, scout)));
}

/** Returns the scouts that must run their label commands before the hosts of this fault can be selected. */
export const labelReadersOf = (state: NodeState, fault: Fault): NodeId[] =>
  liveMembers(state)
    .filter(({ node }) => commandLabelsOf(state, node).some((name) => fault.where.some((labels) => Object.hasOwn(labels, name))))
    .filter((member) => isFaultTarget(state, fault, member))
    .map(({ node }) => node);

/** Explains why no host matches, with the label commands that failed. */
export function noHostText(state: NodeState, { fault, labelRequest }: InjectionRecord): string {
  const failures = (labelRequest === null ? [] : labelReadersOf(state, fault)).flatMap((node) =>
    (labelRequest?.readings.get(node)?.failures ?? ['it did not report its labels in time']).map(
      (why) => `${nodeName(state, node)}: ${why}`,
    ),
  );
  return truncateForLog([`there is no ${formatFaultHosts(fault, fault.where)}`, ...failures].join('; '));
}

/** Returns the matching nodes in selection order. Called on the coordinator. */
export function matchingNodes(state: NodeState, fault: Fault, seed: number, request: LabelRequestState = null): NodeId[] {
  const { self } = state.config;
  if (fault.actor === 'coordinator') return [self];
  // The coordinator comes last, because it has a fault type of its own. Voters are lost only after the other nodes.
  const isProtected = (node: NodeId): boolean => fault.type === 'lose-node' && state.chain.voters.has(node);
  const rank = (node: NodeId): number =>
    node === self ? 2 ** 33 : hashString(nodeName(state, node), seed) + (isProtected(node) ? 2 ** 32 : 0);
  return liveMembers(state)
    .filter((member) => isFaultTarget(state, fault, member, request))
    .map(({ node }) => node)
    .sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
}

export const rejectionBy = (state: NodeState, node: NodeId, { name }: Fault): string | undefined =>
  faultStateOf(state)
    .preflightReports.get(node)
    ?.refusals.find((rejection) => rejection.name === name)?.why;

/** Returns true if the swarm survives the loss of all nodes dispatched for this injection. */
export const canSwarmSurvive = (state: NodeState, id: string): boolean =>
  areDispensable(state, [...(faultStateOf(state).injections.get(id)?.nodes.keys() ?? [])]);

/**
 * Nodes that announced their exit for a `lose-node` fault and have been silent since. The coordinator need not wait for
 * their leases, so the length of the fault does not depend on the coordinator timeout.
 */
export function exitedOnPurpose(state: NodeState, nowSwarmMs: number): { readonly id: string; readonly node: NodeId }[] {
  const isRecentExit = ({ outcome, atSwarmMs }: OutcomeReport): boolean =>
    outcome.is === 'applied' && nowSwarmMs - atSwarmMs < state.config.timing.ownerLeaseMs;
  return [...faultStateOf(state).injections.values()]
    .filter(({ fault }) => fault.type === 'lose-node')
    .flatMap(({ id, nodes }) =>
      [...nodes].flatMap(([node, reports]) => (reports.some(isRecentExit) && hasLostFaultLease(state, node) ? { id, node } : [])),
    );
}

export function formatFaultHosts({ actor }: Fault, where: readonly Labels[]): string {
  const labels = where.map(labelsText);
  const noun = actor === 'scout' ? 'scout' : 'load node';
  return labels.includes('') ? noun : `${noun} with ${labels.join(' or ')}`;
}

export interface StartBlocker {
  readonly text: string;
  /** True if all expected nodes are present and the fault is rejected, so waiting will not help. */
  readonly isRejection: boolean;
}

function rejectionsOf(state: NodeState, fault: Fault): string[] {
  if (fault.actor === 'coordinator') {
    return canElectSuccessor(state) ? [] : [`${fault.name}: electing a successor needs two more voting nodes`];
  }
  const nodes = matchingNodes(state, fault, 0);
  if (nodes.length === 0) return [`${fault.name}: there is no ${formatFaultHosts(fault, fault.where)}`];
  const rejecting = nodes.filter((node) => rejectionBy(state, node, fault) !== undefined);
  const [first] = rejecting;
  if (first === undefined || nodes.length - rejecting.length >= pickCount(fault.pick, nodes.length)) return [];
  const othersSuffix = rejecting.length > 1 ? ` and ${rejecting.length - 1} more` : '';
  return [`${fault.name} is refused by ${nodeName(state, first)}${othersSuffix}: ${rejectionBy(state, first, fault)}`];
}

/** Returns what prevents the load from starting, or null if every fault has enough hosts that accept it. */
export function startBlockerOf(state: NodeState, { faults, scoutsExpected }: FaultSchedule): StartBlocker | null {
  const waiting = (text: string): StartBlocker => ({ text: `waiting for ${text}`, isRejection: false });
  const { preflightReports, planned } = faultStateOf(state);
  const scouts = liveMembers(state).filter(({ role }) => role === 'scout');
  if (state.chain.manifest === null || planned.size < faults.length) return waiting('the swarm');
  if (scouts.length < scoutsExpected) return waiting(`scouts: ${scouts.length} of ${scoutsExpected} have joined`);
  for (const fault of faults.filter(({ actor }) => actor === 'scout')) {
    const absent = fault.where.filter((labels) => !scouts.some((scout) => isFaultTarget(state, { ...fault, where: [labels] }, scout)));
    if (absent.length > 0) return waiting(`a ${formatFaultHosts(fault, absent.slice(0, 1))}, for ${fault.name}`);
    const count = matchingNodes(state, fault, 0).length;
    if ('count' in fault.pick && count < fault.pick.count) return waiting(`scouts: ${fault.name} has ${count} of ${fault.pick.count}`);
  }
  for (const { node } of scouts) {
    const report = preflightReports.get(node);
    const isCurrent = report !== undefined && report.faults === faults.length && report.scouts >= scouts.length - 1;
    if (!isCurrent) return waiting(`${nodeName(state, node)} to report which faults it allows`);
  }
  const unmatched = faults.filter((fault) => matchingNodes(state, fault, 0).length === 0);
  // A node on a busy machine can be silent for seconds while it prepares the run. It either responds or is declared lost.
  const silent = presentMembers(state).find((member) => unmatched.some((fault) => isFaultTarget(state, fault, member)));
  if (silent !== undefined) return waiting(`${nodeName(state, silent.node)} to respond`);
  const rejections = faults.flatMap((fault) => rejectionsOf(state, fault));
  return rejections.length === 0 ? null : { text: rejections.join('; '), isRejection: true };
}

const LISTENER = /^\/(?:ip[46]|dns[46]?)\/([^/]+)\/tcp\/(\d+)/;

function listenersOf(state: NodeState, node: NodeId): PeerContext['swarmListeners'] {
  return (state.facts.hellos.get(node)?.body.addresses ?? []).flatMap((text) => {
    const [, address, port] = isRelayedAddress(text) ? [] : (LISTENER.exec(text) ?? []);
    return address === undefined ? [] : [{ address, port: Number(port) }];
  });
}

const isNonLoopbackIp = (address: string): boolean => /^[\d.]+$|:/.test(address) && !/^127\.|^::1$/.test(address);

/** A host whose scout is lost may still be up, so it remains a peer. */
export function peerContextOf(state: NodeState): PeerContext {
  const { chain, config } = state;
  const { addresses } = faultStateOf(state);
  const others = [...chain.roster.values()].filter(({ node }) => node !== config.self);
  const addressesOf = (node: NodeId): string[] =>
    (addresses.get(node) ?? listenersOf(state, node).map(({ address }) => address)).filter(isNonLoopbackIp);
  return {
    runId: chain.manifest?.runId ?? '',
    labels: config.capabilities.labels,
    peers: others
      .filter(({ role }) => role !== 'witness')
      .map(({ node, capabilities }) => ({ labels: capabilities.labels, addresses: addressesOf(node) })),
    swarmListeners: others.flatMap(({ node }) => listenersOf(state, node)),
  };
}
