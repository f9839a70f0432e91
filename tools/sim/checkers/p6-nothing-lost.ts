// Checks P6 (nothing lost). No node acknowledges a window that is not on its disk, and a node's last window closes
// after its last load. At evaluation, every window is either counted or listed as missing, never both. No window of a
// node that appended `done` is missing, and a lost node's windows are counted if a surviving voter holds them.

import { contiguousUpTo, hasNumber, holesUpTo } from '../../../node/base/number-set.ts';
import type { WindowRange } from '../../../node/core/delivery/messages.ts';
import type { MissingWindows } from '../../../node/core/events.ts';
import type { NodeId } from '../../../node/core/messages.ts';
import { isMerging } from '../delivery.ts';
import { numbersOf } from '../disk.ts';
import { isFirewalled } from '../network/network.ts';
import { isUnknownToSwarm, isUp, type SimNode, type SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

/** A holder of a lost node's windows that restarted or was isolated within this time need not have delivered them yet. */
const HANDOVER_MS = 12_000;

const covers = (gaps: readonly MissingWindows[], number: number): boolean =>
  gaps.some((gap) => number >= gap.from && (gap.to === null || number <= gap.to));

const numbersIn = ({ first, last }: WindowRange): number[] => Array.from({ length: last - first + 1 }, (_, index) => first + index);

export function checkNothingLost(world: SimWorld): Checker {
  const { eventQueue } = world;
  /** Nodes that ever claimed a shard. The windows of all others contain no load. */
  const claimers = new Set<NodeId>();

  /** A window that was merged with one already counted by another path. Only its author could supply it again. */
  const isInRejectedGroup = (evaluator: SimNode, node: SimNode, number: number): boolean =>
    isMerging(world.spec) && hasNumber(numbersOf(evaluator.disk.stored, node.id), number);
  /** Returns whether the window is held by another voter that has been up and reachable for long enough. */
  const isHeldElsewhere = (evaluator: SimNode, node: SimNode, number: number): boolean => {
    if (!world.isHealed || eventQueue.nowMs - world.spec.healMs < HANDOVER_MS) return false;
    return world.nodes.some(
      (peer) =>
        peer !== evaluator &&
        peer.status === 'live' &&
        eventQueue.nowMs - peer.bornMs > HANDOVER_MS &&
        evaluator.state!.chain.votersEver.has(peer.id) &&
        hasNumber(numbersOf(peer.disk.stored, node.id), number),
    );
  };
  /** A node that has been up and in contact with a coordinator for long enough that all its windows must have arrived. */
  const isSurvivor = (node: SimNode): boolean =>
    node.status === 'live' &&
    world.isHealed &&
    eventQueue.nowMs - world.spec.healMs > HANDOVER_MS + world.spec.timing.flushMs &&
    node.bornMs <= world.spec.healMs + 1 &&
    eventQueue.nowMs - node.ghost.contactMs < world.spec.timing.leaseMs;
  /** Windows that a node recorded after it returned and received no shards contain no load, and may be missing. */
  const hasLoad = (node: SimNode, number: number): boolean => {
    const openedMs = node.ghost.windows[number]?.openedMs ?? Number.POSITIVE_INFINITY;
    return world.runs.some((runs) => runs.some((run) => run.nodeIndex === node.index && run.endMs > openedMs));
  };
  const checkNode = (evaluator: SimNode, node: SimNode, gaps: readonly MissingWindows[]): void => {
    const counted = numbersOf(evaluator.disk.counted, node.id);
    const isDone = (evaluator.ghost.held.get(node.id) ?? 0) > 0 && node.ghost.doneMs >= 0 && isUp(node) && world.isHealed;
    // Windows after `done` contain no load.
    const last = node.ghost.doneMs >= 0 ? node.ghost.doneWindowLast : node.disk.windowLast;
    // A window that is counted after the core requested the evaluation is in the report, which lists only the remaining
    // gaps.
    for (const { from, to } of evaluator.delivery?.reportsWaiting === 0 ? gaps : []) {
      const overlap = counted.intervals.find(({ first, last }) => last >= from && first <= (to ?? last));
      if (overlap !== undefined)
        failGuarantee('P6', `window ${Math.max(overlap.first, from)} of ${node.id} is in the report and listed as missing`);
    }
    for (const number of holesUpTo(counted, last).flatMap(numbersIn)) {
      const isListed = covers(gaps, number);
      if (!isListed && hasLoad(node, number))
        failGuarantee('P6', `window ${number} of ${node.id} is neither in the report of ${evaluator.id} nor listed as missing`);
      world.counts.windowsOfLostNodes += 1;
      const hadTime = (isDone && eventQueue.nowMs - world.spec.healMs > HANDOVER_MS) || isSurvivor(node);
      if (hadTime && !isFirewalled(world, node, evaluator))
        failGuarantee('P6', `window ${number} of surviving ${node.id} is missing in the report of ${evaluator.id}`);
      if (isHeldElsewhere(evaluator, node, number) && !isInRejectedGroup(evaluator, node, number))
        failGuarantee('P6', `window ${number} of lost ${node.id} is still held, but missing in the report of ${evaluator.id}`);
    }
  };
  return {
    afterStep(node, _event, effects) {
      for (const entry of effects.persist) {
        if (entry.kind === 'claim') claimers.add(node.id);
        if (entry.kind !== 'done') continue;
        const closedMs = node.ghost.windows[entry.body.windowLast]?.closedMs ?? -1;
        if (closedMs < node.ghost.loadEndedMs)
          failGuarantee('P6', `${node.id} is done with window ${entry.body.windowLast}, which closed before its last load stopped`);
      }
    },
    acknowledges(node, to, upTo) {
      const stored = contiguousUpTo(numbersOf(node.disk.stored, to));
      if (upTo > stored) failGuarantee('P6', `${node.id} acknowledges ${to}'s windows up to ${upTo} but has stored them up to ${stored}`);
    },
    judges(evaluator, { missing }) {
      for (const node of world.nodes) {
        if (!evaluator.ghost.held.has(node.id) || !claimers.has(node.id) || isUnknownToSwarm(evaluator, node)) continue;
        const gaps = missing.filter((gap) => gap.node === node.id);
        checkNode(evaluator, node, gaps);
      }
    },
  };
}
