// How a merged window (merge-windows.ts) is recognized. Its first series is a marker with its position in its group and
// the size of that group, so that a reader of stored windows can tell whether a group is complete. The marker is no
// metric: the aggregate and the outputs skip it.

import { isMachineRow } from './machine-rows.ts';
import { SESSION_ROW } from './session-rows.ts';
import type { Series, Window } from './stats-types.ts';

const MARKER = 'merged:';

export interface GroupPosition {
  /** The window at position 0 carries the sums. */
  readonly position: number;
  readonly size: number;
}

export const mergeMarker = ({ position, size }: GroupPosition): Series => ({
  metric: MARKER,
  tags: {},
  data: { kind: 'rate', pass: position, total: size },
});

export const isMergeMarker = ({ metric }: Series): boolean => metric === MARKER;

/** Null for a raw window. */
export function groupPositionOf({ series: [first] }: Window): GroupPosition | null {
  if (first === undefined || !isMergeMarker(first) || first.data.kind !== 'rate') return null;
  return { position: first.data.pass, size: first.data.total };
}

export const isMerged = (window: Window): boolean => groupPositionOf(window) !== null;

/** In a merged window, such a series is the sum over the group and says nothing about the window's own node. */
export const isAdditive = (series: Series): boolean =>
  series.data.kind !== 'gauge' && !isMachineRow(series) && series.metric !== SESSION_ROW.meetings;
