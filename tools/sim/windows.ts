// From the time it has the manifest until it writes its `done` entry, a node closes one window per second of its own
// clock. Numbering continues from the spool. As in the runtime, a window is written to disk before the core is
// notified.

import { followingSpan } from '../../node/stats/window-span.ts';
import { toNodeMs } from './clock.ts';
import { runSender } from './delivery.ts';
import { isUp, type SimNode, type SimWorld } from './world.ts';

const WINDOW_MS = 1000;
const PAYLOAD = new Uint8Array(0);

export function closeWindows(world: SimWorld, node: SimNode): void {
  const { incarnation } = node;
  const stepMs = WINDOW_MS / node.clock.rate;
  let openedMs = world.eventQueue.nowMs;
  let endedSwarmMs: number | null = null;
  const close = (): void => {
    const closedMs = world.eventQueue.nowMs;
    if (node.incarnation !== incarnation || node.status !== 'live' || node.ghost.doneMs >= 0 || closedMs <= openedMs) return;
    const toSwarmMs = (trueMs: number): number => toNodeMs(node.clock, trueMs) + node.state!.clock.offsetMs;
    const { startMs: startSwarmMs, durationMs } = followingSpan(endedSwarmMs, toSwarmMs(openedMs), toSwarmMs(closedMs));
    endedSwarmMs = startSwarmMs + durationMs;
    const window = { openedMs, closedMs, startSwarmMs, durationMs };
    openedMs = closedMs;
    if (node.ghost.manifestMs < 0) return;
    node.disk.windowLast += 1;
    node.ghost.windows[node.disk.windowLast] = window;
    if (node.state!.chain.t0SwarmMs === null) node.ghost.idleWindowLast = node.disk.windowLast;
    world.counts.windows += 1;
    runSender(world, node, { type: 'window-closed', number: node.disk.windowLast });
    world.deliver(node, { type: 'window-closed', nowMs: 0, window: { number: node.disk.windowLast, payload: PAYLOAD } });
  };
  const closeEachSecond = (): void => {
    if (node.incarnation !== incarnation || !isUp(node)) return;
    world.eventQueue.after(stepMs, closeEachSecond);
    close();
  };
  node.closeWindow = close;
  world.eventQueue.after(stepMs * world.random.nodes.between(0.1, 1), closeEachSecond);
}
