// Maintains each node's ghost state (the simulator's own record of the node) from its events and effects, and counts
// what the run exercised. It runs before all checkers and reports no violations.

import type { Effects, NodeEvent } from '../../../node/core/events.ts';
import type { Entry } from '../../../node/core/messages.ts';
import type { NodeGhost, SimNode, SimWorld } from '../world.ts';
import type { Checker } from './checker.ts';

export const createGhost = (): NodeGhost => ({
  held: new Map(),
  manifestMs: -1,
  rosterMs: -1,
  doneMs: -1,
  doneWindowLast: 0,
  sealedMs: -1,
  sealedExit: null,
  contactMs: 0,
  grantBaseMs: -1,
  loadEndedMs: -1,
  idleWindowLast: 0,
  windows: [],
  lostAtMs: new Map(),
  pausedMs: 0,
});

/** `nowMs` is true time. */
function recordEntry(node: SimNode, entry: Entry, nowMs: number, isMember: boolean): void {
  const { ghost } = node;
  ghost.held.set(entry.author, Math.max(ghost.held.get(entry.author) ?? 0, entry.seq));
  if (entry.kind === 'manifest' && ghost.manifestMs < 0) ghost.manifestMs = nowMs;
  if (entry.kind === 'roster' && ghost.rosterMs < 0 && isMember) ghost.rosterMs = nowMs;
  if (entry.kind === 'hello' && entry.author === node.id) ghost.doneMs = -1;
  if (entry.kind === 'done' && entry.author === node.id) {
    ghost.doneMs = nowMs;
    ghost.doneWindowLast = entry.body.windowLast;
  }
  if (entry.kind === 'phase' && entry.body.phase === 'sealed' && ghost.sealedMs < 0 && isMember) {
    ghost.sealedMs = nowMs;
    ghost.sealedExit = entry.body.exit;
  }
}

function rebuildFromDisk(world: SimWorld, node: SimNode): void {
  const { ghost } = node;
  ghost.held.clear();
  ghost.lostAtMs.clear();
  ghost.manifestMs = ghost.rosterMs = ghost.doneMs = ghost.sealedMs = -1;
  for (const entry of node.disk.own) recordEntry(node, entry, world.eventQueue.nowMs, world.nodeById.has(entry.author));
  for (const kept of node.disk.kept) recordEntry(node, kept.entry, world.eventQueue.nowMs, world.nodeById.has(kept.entry.author));
}

function recordContact(world: SimWorld, node: SimNode, event: NodeEvent): void {
  const { ghost } = node;
  const nowMs = world.eventQueue.nowMs;
  if (event.type === 'gossip' && event.gossip.type === 'heartbeat') ghost.contactMs = nowMs;
  if (event.type === 'message' && event.message.type === 'heartbeat') ghost.contactMs = nowMs;
  if (event.type !== 'message' || event.message.type !== 'status-ack') return;
  ghost.contactMs = nowMs;
  const sentTrueMs = (event.message.reportSentMs - node.clock.offsetMs) / node.clock.rate;
  if (sentTrueMs <= nowMs + 1) ghost.grantBaseMs = Math.max(ghost.grantBaseMs, sentTrueMs);
}

function countEffects(world: SimWorld, node: SimNode, nowMs: number, effects: Effects): void {
  for (const report of effects.report) {
    if (report.event === 'down') node.ghost.lostAtMs.set(report.node, nowMs);
    if (report.event === 'became-coordinator') world.counts.elections += 1;
    else if (report.event === 'moved') world.counts.moves += 1;
  }
  for (const entry of effects.persist) {
    if (entry.kind === 'yield') world.counts.yields += 1;
    if (entry.kind === 'down') world.counts.downs += 1;
    if (entry.kind === 'committee' && entry.body.outgoing.length === 0) world.counts.committees += 1;
  }
}

export function watchGhosts(world: SimWorld): Checker {
  return {
    afterStep(node, event, effects) {
      recordContact(world, node, event);
      if (effects.persist.length > 0)
        for (const entry of effects.persist) recordEntry(node, entry, world.eventQueue.nowMs, world.nodeById.has(entry.author));
      if (effects.keep.length > 0)
        for (const entry of effects.keep) recordEntry(node, entry, world.eventQueue.nowMs, world.nodeById.has(entry.author));
      if (effects.report.length > 0 || effects.persist.length > 0) countEffects(world, node, event.nowMs, effects);
    },
    restarted: (node) => rebuildFromDisk(world, node),
  };
}
