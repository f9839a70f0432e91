// Checks P1 (one coordinator): at most one node acts per term, no two act at the same true time, and none acts or
// decides without acknowledgments from a majority within the lease. The checker derives the acknowledgments in true
// time, from the heartbeats and vote requests sent and the status reports and votes received, instead of trusting the
// node's computation.

import type { Effects, NodeEvent } from '../../../node/core/events.ts';
import type { NodeId } from '../../../node/core/messages.ts';
import { DRIFT_MAX } from '../clock.ts';
import { isUp, type SimNode, type SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

/** One node's activity in its latest term. */
interface TermActivity {
  term: number;
  /** True time at which the campaign for this term was first sent. */
  campaignMs: number;
  /** True send time by heartbeat number. */
  readonly heartbeatMs: Map<number, number>;
  /** By node index: the true send time of the latest message that the peer has acknowledged. */
  readonly ackedMs: Float64Array;
}

const DECISIONS: ReadonlySet<string> = new Set(['roster', 'down', 'move', 'committee', 'phase']);

function newTerm(size: number, term: number): TermActivity {
  return {
    term,
    campaignMs: Number.NEGATIVE_INFINITY,
    heartbeatMs: new Map(),
    ackedMs: new Float64Array(size).fill(Number.NEGATIVE_INFINITY),
  };
}

export function checkOneCoordinator(world: SimWorld): Checker {
  const { spec, eventQueue, nodes, core } = world;
  const leaseMs = spec.timing.leaseMs * (1 + 2 * DRIFT_MAX) + 5;
  const terms: TermActivity[] = nodes.map(() => newTerm(nodes.length, 0));
  const isActingNow = new Uint8Array(nodes.length);
  const actorOfTerm = new Map<number, NodeId>();

  const termOf = (node: SimNode, term: number): TermActivity => {
    const existing = terms[node.index]!;
    if (existing.term >= term) return existing;
    const fresh = newTerm(nodes.length, term);
    terms[node.index] = fresh;
    return fresh;
  };
  const recordAck = (node: SimNode, by: NodeId, atMs: number | undefined): void => {
    const peer = world.nodeById.get(by);
    if (peer === undefined || atMs === undefined) return;
    const { ackedMs } = terms[node.index]!;
    if (atMs > ackedMs[peer.index]!) ackedMs[peer.index] = atMs;
  };
  const recordSends = (node: SimNode, effects: Effects): void => {
    for (const gossip of effects.publish) {
      if (gossip.type === 'heartbeat') termOf(node, gossip.term).heartbeatMs.set(gossip.heartbeat, eventQueue.nowMs);
    }
    for (const { message } of effects.send) if (message.type === 'vote-request' && !message.pre) recordCampaign(node, message.term);
  };
  const recordCampaign = (node: SimNode, term: number): void => {
    const activity = termOf(node, term);
    if (activity.campaignMs === Number.NEGATIVE_INFINITY) activity.campaignMs = eventQueue.nowMs;
  };
  const recordAcks = (node: SimNode, event: NodeEvent, effects: Effects): void => {
    const activity = terms[node.index]!;
    if (event.type === 'message') {
      const { message, from } = event;
      if (message.type === 'status-report' && message.term === activity.term)
        recordAck(node, from, activity.heartbeatMs.get(message.heartbeat));
      if (message.type === 'vote-response' && message.granted && !message.pre && message.term === activity.term)
        recordAck(node, from, activity.campaignMs);
    }
    for (const entry of effects.keep) {
      if (entry.kind === 'vote' && entry.body.candidate === node.id && entry.body.term === activity.term)
        recordAck(node, entry.author, activity.campaignMs);
    }
  };
  /** Only the committee in force is read from the node. If it were wrong, two nodes would act concurrently, which is also checked. */
  const assertMajority = (node: SimNode, action: string): void => {
    const { ackedMs } = terms[node.index]!;
    const { voters, outgoing } = node.state!.chain.committee;
    for (const half of outgoing.length === 0 ? [voters] : [voters, outgoing]) {
      let count = 0;
      for (const voter of half)
        if (voter === node.id || eventQueue.nowMs - ackedMs[world.nodeById.get(voter)!.index]! <= leaseMs) count += 1;
      if (count * 2 <= half.length)
        failGuarantee('P1', `${node.id} ${action} with ${count} of ${half.length} acknowledgements within the lease`);
    }
  };
  const onBeginActing = (node: SimNode): void => {
    const claimed = node.state!.coordinator;
    if (claimed === null || claimed.node !== node.id)
      failGuarantee('P1', `${node.id} acts but names ${claimed?.node ?? 'nobody'} as coordinator`);
    const actor = actorOfTerm.get(claimed.term);
    if (actor !== undefined && actor !== node.id) failGuarantee('P1', `${node.id} and ${actor} both act in term ${claimed.term}`);
    actorOfTerm.set(claimed.term, node.id);
    for (const other of nodes) {
      if (other === node || isActingNow[other.index] === 0 || !isUp(other) || other.state === null) continue;
      if (core.isActing(other.state, other.clock.offsetMs + eventQueue.nowMs * other.clock.rate))
        failGuarantee('P1', `${node.id} and ${other.id} act at the same time`);
      isActingNow[other.index] = 0;
    }
  };
  return {
    afterStep(node, event, effects) {
      recordSends(node, effects);
      recordAcks(node, event, effects);
      const isActing = core.isActing(node.state!, event.nowMs);
      if (isActing) {
        assertMajority(node, 'acts');
        node.ghost.contactMs = eventQueue.nowMs;
        node.ghost.grantBaseMs = eventQueue.nowMs;
        if (isActingNow[node.index] === 0) onBeginActing(node);
      }
      isActingNow[node.index] = isActing ? 1 : 0;
      for (const entry of effects.persist) if (DECISIONS.has(entry.kind)) assertMajority(node, `writes ${entry.kind}`);
    },
    restarted(node) {
      isActingNow[node.index] = 0;
      terms[node.index] = newTerm(nodes.length, 0);
    },
  };
}
