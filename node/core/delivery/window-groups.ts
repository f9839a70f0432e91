// Reconstructs the groups of merged windows (merge-windows.ts) from a sequence of stored windows. A file may be
// truncated or damaged within a group. A partial group must not count, because its sums would be missing or belong to
// other windows.

import { groupPositionOf } from '../../stats/merged-rows.ts';
import type { Window } from '../../stats/stats-types.ts';
import { decodeWindow } from '../../stats/window-codec.ts';
import type { NodeWindow } from './merge-windows.ts';

export interface DecodedWindow extends NodeWindow {
  readonly window: Window;
}

export interface GroupReadOptions {
  /** Called before a window is decoded. A group with an unwanted window is skipped entirely. */
  readonly isWanted?: (node: string, number: number) => boolean;
  readonly onUnreadable?: (window: NodeWindow) => void;
}

/** Yields the complete groups in order. A raw window is a group of one. */
export function* completeGroups(
  stored: Iterable<NodeWindow>,
  { isWanted, onUnreadable }: GroupReadOptions = {},
): Generator<DecodedWindow[]> {
  let currentGroup: DecodedWindow[] = [];
  let currentGroupSize = 0;
  for (const { node, frame } of stored) {
    const decoded = isWanted?.(node, frame.number) === false ? null : decodeWindow(frame.payload);
    if (!decoded?.ok) {
      if (decoded !== null) onUnreadable?.({ node, frame });
      currentGroup = [];
      continue;
    }
    const { position, size } = groupPositionOf(decoded.value) ?? { position: 0, size: 1 };
    if (position === 0) [currentGroup, currentGroupSize] = [[], size];
    if (position !== currentGroup.length || size !== currentGroupSize) {
      currentGroup = [];
      continue;
    }
    // Use the frame's number, which is the one that was acknowledged. A node that misnumbers its windows affects only
    // its own.
    currentGroup.push({ node, frame, window: { ...decoded.value, number: frame.number } });
    if (currentGroup.length === size) yield currentGroup.splice(0);
  }
}
