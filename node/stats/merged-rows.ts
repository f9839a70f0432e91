// Identifies merged windows (core/delivery/merge-windows.ts). The first series of a merged window is a marker with its position in
// its group and the group's size, so that a reader of stored windows can check that a group is complete. The marker is
// not a metric; the aggregate and the outputs skip it.

import { ATTEMPT_ROW } from './attempt-rows.ts';
import { isMachineRow } from './machine-rows.ts';
import { METRIC } from './metrics/builtin-metrics.ts';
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

/** Returns null for a raw window. */
export function groupPositionOf({ series: [first] }: Window): GroupPosition | null {
  if (first === undefined || !isMergeMarker(first) || first.data.kind !== 'rate') return null;
  return { position: first.data.pass, size: first.data.total };
}

export const isMerged = (window: Window): boolean => groupPositionOf(window) !== null;

/** The summary compares the nodes by these. */
const PER_NODE_METRICS: ReadonlySet<string> = new Set([SESSION_ROW.meetings, ATTEMPT_ROW.all, METRIC.handshakes]);

/** In a merged window, an additive series is the sum over the group and does not describe the window's own node. */
export const isAdditive = (series: Series): boolean =>
  series.data.kind !== 'gauge' && !isMachineRow(series) && !PER_NODE_METRICS.has(series.metric);
