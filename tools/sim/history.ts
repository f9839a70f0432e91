// Gives a running swarm a long synthetic history without simulating it. Every node gains the given number of windows,
// stored wherever the protocol would have put them by now. These windows have no duration and no load. The batch logs
// get one realistically sized batch per second, so a new voter takes a realistic time to copy them.

import type { WindowBatch } from '../../node/core/delivery/messages.ts';
import { applyBatch } from '../../node/core/delivery/replica.ts';
import type { NodeId } from '../../node/core/messages.ts';
import { CARRIER_BYTES, REGIONS, REMAINDER_BYTES, WINDOW_BYTES } from './costs.ts';
import { countGroups, HISTORY_AUTHOR, isMerging, runSender, SIGNED } from './delivery.ts';
import { storeBatch } from './disk.ts';
import type { SimWorld } from './world.ts';

/** Each aggregator produces a carrier window for some of the regions. */
const CARRIERS_PER_SECOND = 2 * REGIONS.length;

export function addHistory(world: SimWorld, windows: number): void {
  const ranges = new Map<NodeId, { first: number; last: number }>();
  for (const node of world.nodes) {
    const last = node.ghost.windows.at(-1);
    if (node.state === null || node.delivery === null || node.spec.role !== 'load' || last === undefined) continue;
    const empty = { openedMs: last.closedMs, closedMs: last.closedMs, startSwarmMs: last.startSwarmMs + last.durationMs, durationMs: 0 };
    for (let count = 0; count < windows; count++) node.ghost.windows.push(empty);
    ranges.set(node.id, { first: node.disk.windowLast + 1, last: node.disk.windowLast + windows });
    node.disk.windowLast += windows;
    node.state.owner.windowLast += windows;
    node.delivery.sender.last += windows;
    runSender(world, node, { type: 'tick' });
  }
  world.history = { seconds: windows, ranges };
  const bytes = isMerging(world.spec) ? ranges.size * REMAINDER_BYTES + CARRIERS_PER_SECOND * CARRIER_BYTES : ranges.size * WINDOW_BYTES;
  const payload = new Uint8Array(bytes);
  const batches = Array.from({ length: windows }, (_, index): WindowBatch => {
    const frame = { number: index + 1, payload, proof: SIGNED };
    return { origin: HISTORY_AUTHOR, seq: index + 1, groups: [[{ node: HISTORY_AUTHOR, frame }]], signature: SIGNED };
  });
  for (const node of world.nodes) {
    const replica = node.state === null ? null : node.delivery?.replica;
    if (!replica?.view.replicas.includes(node.id)) continue;
    for (const batch of batches) {
      storeBatch(node.disk, batch);
      countGroups(world, node, applyBatch(replica, batch));
    }
    for (const peer of replica.peers.values())
      if (peer.progress !== null) peer.progress = { ...peer.progress, have: { ...peer.progress.have, [HISTORY_AUTHOR]: windows } };
  }
}
