// What a replica reports to the core: numbers only, and only when they change.

import type { NodeId } from '../core/messages.ts';
import type { Range } from './messages.ts';
import type { ReplicaState } from './replica-state.ts';
import { isCaughtUp, isHandedOver } from './replication.ts';

export interface ReplicaStatus {
  /** For each node whose windows changed, all of them that count. */
  readonly held: ReadonlyMap<NodeId, readonly Range[]>;
  readonly isCaughtUp: boolean;
  readonly isHandedOver: boolean;
}

export interface StatusTracker {
  /** The caller adds the author of each window that it counts. */
  readonly changed: Set<NodeId>;
  isCaughtUp: boolean;
  isHandedOver: boolean | null;
}

export const createStatusTracker = (): StatusTracker => ({ changed: new Set(), isCaughtUp: true, isHandedOver: null });

/** Returns null when nothing has changed since the last call. */
export function takeStatus(state: ReplicaState, tracker: StatusTracker): ReplicaStatus | null {
  const flags = { isCaughtUp: isCaughtUp(state), isHandedOver: isHandedOver(state) };
  if (tracker.changed.size === 0 && flags.isCaughtUp === tracker.isCaughtUp && flags.isHandedOver === tracker.isHandedOver) return null;
  const held = new Map<NodeId, readonly Range[]>();
  for (const node of tracker.changed) held.set(node, state.held.get(node)?.intervals.map(({ first, last }) => ({ first, last })) ?? []);
  tracker.changed.clear();
  Object.assign(tracker, flags);
  return { held, ...flags };
}
