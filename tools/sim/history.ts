// Gives a running swarm a long past without simulating it: every node has closed that many more windows, and they are
// wherever the protocol would have put them by now. The added windows take no time and hold no load.

import { heldWindowsOf, storeWindow } from './disk.ts';
import type { SimNode, World } from './world.ts';

export function addHistory(world: World, coordinator: SimNode, windows: number): void {
  for (const node of world.nodes) {
    const last = node.ghost.windows.at(-1);
    if (node.state === null || node.spec.role !== 'load' || last === undefined) continue;
    const empty = { openedMs: last.closedMs, closedMs: last.closedMs, startSwarmMs: last.startSwarmMs + last.durationMs, durationMs: 0 };
    for (let count = 0; count < windows; count++) node.ghost.windows.push(empty);
    node.disk.windowLast += windows;
    node.state.owner.windowLast += windows;
    node.state.owner.windowsAcked += windows;
    const upTo = (coordinator.state!.held.get(node.id) ?? 0) + windows;
    coordinator.state!.held.set(node.id, upTo);
    const held = heldWindowsOf(coordinator.disk, node.id);
    for (let number = held.contiguous + 1; number <= upTo; number++) storeWindow(held, number, true);
  }
}
