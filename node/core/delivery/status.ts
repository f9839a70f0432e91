// Builds the status that a replica reports to the core. It contains only window numbers and flags, and is reported only
// on change.

import type { NumberSet } from '../../base/number-set.ts';
import type { HeldWindows } from '../events.ts';
import type { NodeId } from '../messages.ts';
import type { ReplicaState } from './replica-state.ts';
import { isCaughtUp, isHandedOver } from './replication.ts';

export interface StatusTracker {
  /** The caller adds the author of each window that it counts. */
  readonly changed: Set<NodeId>;
  /** Null before the first report. */
  reported: Omit<HeldWindows, 'held'> | null;
}

export const createStatusTracker = (): StatusTracker => ({ changed: new Set(), reported: null });

/** Returns null when nothing has changed since the last call. */
export function takeStatus(state: ReplicaState, tracker: StatusTracker): HeldWindows | null {
  const { changed, reported } = tracker;
  const flags = { isCaughtUp: isCaughtUp(state), handedOverTo: isHandedOver(state) ? state.view.coordinator : null };
  if (changed.size === 0 && flags.isCaughtUp === reported?.isCaughtUp && flags.handedOverTo === reported.handedOverTo) return null;
  const held = new Map<NodeId, NumberSet>();
  for (const node of changed) held.set(node, { intervals: state.held.get(node)?.intervals.map((range) => ({ ...range })) ?? [] });
  changed.clear();
  tracker.reported = flags;
  return { held, ...flags };
}
