// A member's side of the reachability survey. The coordinator names a few peers, and this node dials them and reports
// which ones it is connected to directly and which ones it cannot reach. A peer that is merely slow is in neither list,
// so that a busy machine is not mistaken for a firewall.

import { isRelayedAddress } from '../../base/multiaddr.ts';
import type { Effects } from '../events.ts';
import type { NodeId, ProbeResult } from '../messages.ts';
import { countRejected, type NodeState } from '../state.ts';
import { addressesOf } from './addresses.ts';
import { newProbe, type Probe } from './state.ts';

/** A failure counts only after this time, in which the peer can dial this node or announce a better address. */
const FAILURE_DELAY_MS = 3000;
/** However often the coordinator asks, the same addresses are dialed at most once in this time. */
const REDIAL_MS_MIN = 900;
const CHECK_MS = 200;

export function noteConnection({ reachability, nowMs }: NodeState, peer: NodeId, isDirect: boolean): void {
  if (isDirect) reachability.direct.add(peer);
  else reachability.direct.delete(peer);
  const probe = reachability.probes.get(peer);
  if (probe === undefined) return;
  if (isDirect) [probe.sinceMs, probe.hasFailed] = [Number.POSITIVE_INFINITY, false];
  reachability.checkAtMs = nowMs;
}

export function noteUnreachable({ reachability }: NodeState, peer: NodeId): void {
  const probe = reachability.probes.get(peer);
  if (probe !== undefined && !reachability.direct.has(peer)) probe.hasFailed = true;
}

/** A node that has just joined knows only the founder, from its ticket. */
export const surveyorOf = ({ coordinator, config }: NodeState): NodeId => coordinator?.node ?? config.founder;

export function onProbeRequest(state: NodeState, effects: Effects, from: NodeId, peers: readonly NodeId[]): void {
  const { reachability, config, facts } = state;
  if (from !== surveyorOf(state)) return countRejected(state, 'probe-request-of-no-coordinator');
  const others = peers.filter((peer) => peer !== config.self);
  reachability.probes = new Map(others.map((peer) => [peer, reachability.probes.get(peer) ?? newProbe()]));
  reachability.sentResult = null;
  reachability.checkAtMs = state.nowMs;
  // The start waits for the result, so the addresses of a node that has just joined cannot wait for anti-entropy.
  const unknown = others.filter((peer) => !facts.hellos.has(peer)).map((peer) => [peer, 0]);
  if (unknown.length > 0) effects.send.push({ to: from, message: { type: 'want', after: Object.fromEntries(unknown), full: false } });
}

/** Dials when the coordinator has asked, and when the peer has announced other addresses. */
function dialIfDue(state: NodeState, effects: Effects, peer: NodeId, probe: Probe): void {
  const { facts, nowMs, reachability } = state;
  if (!facts.hellos.has(peer) || facts.byes.has(peer)) return;
  const addresses = addressesOf(state, peer);
  const directAddresses = addresses.filter((address) => !isRelayedAddress(address)).join();
  const isRequested = reachability.sentResult === null && nowMs - probe.dialedMs >= REDIAL_MS_MIN;
  if (directAddresses !== probe.dialedAddresses) probe.hasFailed = false;
  else if (!isRequested) return;
  probe.sinceMs = Math.min(probe.sinceMs, nowMs);
  probe.dialedMs = nowMs;
  probe.dialedAddresses = directAddresses;
  effects.dial.push({ peer, addresses, connect: true });
}

/** Advances the probes. Returns their result if it was requested or has changed. */
export function advanceProbes(state: NodeState, effects: Effects): ProbeResult | null {
  const { reachability, nowMs } = state;
  if (nowMs < reachability.checkAtMs || state.chain.phase === 'sealed') return null;
  const reached: NodeId[] = [];
  const unreachable: NodeId[] = [];
  for (const [peer, probe] of reachability.probes) {
    if (reachability.direct.has(peer)) reached.push(peer);
    else dialIfDue(state, effects, peer, probe);
    if (probe.hasFailed && nowMs - probe.sinceMs >= FAILURE_DELAY_MS) unreachable.push(peer);
  }
  reachability.checkAtMs = reached.length < reachability.probes.size ? nowMs + CHECK_MS : Number.POSITIVE_INFINITY;
  const result = `${reached}/${unreachable}`;
  if (result === reachability.sentResult) return null;
  reachability.sentResult = result;
  return { type: 'probe-result', reached, unreachable };
}
