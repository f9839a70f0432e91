// Checks P2 (convergence): nodes with the same set of entries have the same view, and after the network heals, all live
// nodes reach the same set. Views are compared between nodes that hold the same set, periodically during the run and
// again at the end.

import type { NodeId } from '../../../node/core/messages.ts';
import { toNodeMs } from '../clock.ts';
import { pairKey } from '../network/wan.ts';
import type { SimNode, SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

/** Computing a view digest costs more than a thousand steps, so views are compared only at this interval. */
const COMPARE_EVERY_S = 12;
const COMPARED_MAX = 4;

/** Time allowed after healing, for redialing and two rounds of anti-entropy. */
const settleMs = (world: SimWorld): number => 3000 + 2 * world.spec.timing.syncIdleMs;

function compareViews(world: SimWorld, nodes: readonly SimNode[]): void {
  const bySet = new Map<string, SimNode[]>();
  for (const node of nodes) {
    const set = world.core.entrySetDigest(node.state!);
    const group = bySet.get(set);
    if (group === undefined) bySet.set(set, [node]);
    else if (group.length < COMPARED_MAX) group.push(node);
  }
  for (const group of bySet.values()) {
    if (group.length < 2) continue;
    const [first, ...others] = group;
    const expected = world.core.viewDigest(first!.state!);
    for (const other of others) {
      world.counts.viewsCompared += 1;
      if (world.core.viewDigest(other.state!) !== expected)
        failGuarantee('P2', `${first!.id} and ${other.id} hold the same entries and differ in their view`);
    }
  }
}

interface Snapshot {
  readonly atMs: number;
  /** The highest seq by author that each live node held. */
  readonly held: readonly { readonly node: SimNode; readonly life: number; readonly seqs: ReadonlyMap<NodeId, number> }[];
  readonly componentOf: ReturnType<typeof componentsOf>;
}

const isLive = (node: SimNode): boolean => node.status === 'live' && node.state !== null;

function takeSnapshot(world: SimWorld): Snapshot {
  const live = world.nodes.filter(isLive);
  const held = live.map((node) => ({ node, life: node.incarnation, seqs: new Map(node.ghost.held) }));
  return { atMs: world.eventQueue.nowMs, held, componentOf: componentsOf(world) };
}

/** A node whose run is over and whose peers have all gone. It exits within the grace period (P5). */
const isOrphaned = (world: SimWorld, node: SimNode): boolean =>
  node.state!.chain.phase !== 'forming' && world.eventQueue.nowMs - node.ghost.contactMs > 2 * world.spec.timing.leaseMs;

/** Checks that remaining nodes that were connected then and are now hold every entry that any of them held at the snapshot. */
function checkSnapshot(world: SimWorld, snapshot: Snapshot): void {
  const remaining = snapshot.held.filter(({ node, life }) => isLive(node) && node.incarnation === life && !isOrphaned(world, node));
  const unions = new Map<string, Map<NodeId, number>>();
  const currentComponents = componentsOf(world);
  const componentOf = ({ index }: SimNode): string => `${snapshot.componentOf[index]} ${currentComponents[index]}`;
  for (const { node, seqs } of remaining) {
    const component = componentOf(node);
    const union = unions.get(component) ?? new Map<NodeId, number>();
    unions.set(component, union);
    for (const [author, seq] of seqs) if (seq > (union.get(author) ?? 0)) union.set(author, seq);
  }
  for (const { node } of remaining) {
    for (const [author, seq] of unions.get(componentOf(node))!) {
      const held = node.ghost.held.get(author) ?? 0;
      if (held < seq)
        failGuarantee(
          'P2',
          `${node.id} holds ${author}'s entries up to ${held} of ${seq}, which others held ${Math.round(world.eventQueue.nowMs - snapshot.atMs)} ms ago`,
        );
    }
  }
  world.counts.converged += 1;
}

/** Returns each node's connected component, as its lowest node index. Once the seeds have exited, late joiners cannot find each other. */
function componentsOf(world: SimWorld): number[] {
  const { network, nodes } = world;
  const { links, opening, size } = network;
  const component = nodes.map(() => -1);
  for (let first = 0; first < size; first++) {
    if (component[first] !== -1) continue;
    component[first] = first;
    const reached = [first];
    for (const a of reached) {
      for (let b = 0; b < size; b++) {
        // Nothing is delivered while a handshake is queued.
        if (links[a * size + b] === 0 || component[b] !== -1 || opening.has(pairKey(world, nodes[a]!, nodes[b]!))) continue;
        component[b] = first;
        reached.push(b);
      }
    }
  }
  return component;
}

export function checkConvergence(world: SimWorld): Checker {
  let audits = 0;
  let snapshot: Snapshot | null = null;
  return {
    afterStep(node, _event, effects) {
      if (
        effects.exit?.exit !== 'quorumLost' ||
        !world.isHealed ||
        world.eventQueue.nowMs - world.spec.healMs < settleMs(world) + world.spec.timing.graceMs
      )
        return;
      if (world.eventQueue.nowMs - node.ghost.contactMs < world.spec.timing.graceMs) return;
      const acting = world.nodes.find(
        (other) =>
          other !== node && other.status === 'live' && world.core.isActing(other.state!, toNodeMs(other.clock, world.eventQueue.nowMs)),
      );
      if (acting !== undefined && node.bornMs <= world.spec.healMs)
        failGuarantee('P2', `${node.id} gave up long after the heal, although ${acting.id} leads`);
    },
    audit() {
      audits += 1;
      if (audits % COMPARE_EVERY_S === 0) compareViews(world, world.nodes.filter(isLive));
      if (!world.isHealed) return;
      if (snapshot === null) snapshot = takeSnapshot(world);
      else if (world.eventQueue.nowMs - snapshot.atMs >= settleMs(world)) {
        checkSnapshot(world, snapshot);
        snapshot = takeSnapshot(world);
      }
    },
    atEnd() {
      compareViews(
        world,
        world.nodes.filter((node) => node.state !== null),
      );
    },
  };
}
