// Derives the status of the watched run from the page's model, so that the header, the cards and the footer always
// agree. After a run has ended, a closed connection is not an error.

import { outcomeOf } from '../../../../results/present/view/outcome.ts';
import type { PageModel } from './model.ts';
import { displayText } from './text.ts';

const PRODUCT_NAME = 'quilt-swarm';

export type RunStatus =
  | 'connecting'
  /** No run has taken place here, or no data of it remains. */
  | 'none'
  /** The run has started, but not all nodes have joined. */
  | 'forming'
  | 'live'
  | 'over'
  /** The console responds, but the swarm does not. */
  | 'away'
  /** The console does not respond. */
  | 'lost';

/** Returns true if the connection closed because the node that served the page exited at the end of the run. */
export const isServedByNode = ({ connection, report, session }: PageModel): boolean =>
  connection.is === 'lost' && report !== null && session?.mode === 'watch';

export function runStatusOf(model: PageModel): RunStatus {
  const { connection, live, report } = model;
  if (connection.is === 'lost') return isServedByNode(model) ? 'over' : 'lost';
  if (report !== null || (connection.is === 'away' && connection.isOver)) return 'over';
  if (connection.is === 'connecting') return 'connecting';
  if (connection.is === 'away' && connection.isForming) return 'forming';
  if (live === null) return 'none';
  if (connection.is === 'away') return 'away';
  return live.board.phase === 'forming' ? 'forming' : 'live';
}

export const RUN_STATUS_LABELS: Readonly<Record<RunStatus, string>> = {
  connecting: 'connecting',
  none: 'no active run',
  forming: 'forming',
  live: 'live',
  over: 'run over',
  away: 'swarm unreachable',
  lost: 'disconnected',
};

/** Returns the title of the browser tab. */
export function titleOf(model: PageModel): string {
  const { live, report, viewingLabel } = model;
  if (viewingLabel !== null) return `${viewingLabel} · ${PRODUCT_NAME}`;
  const status = runStatusOf(model);
  if (status === 'none' || status === 'connecting') return PRODUCT_NAME;
  const detail =
    status === 'live' && live !== null ? live.board.phase : status === 'over' && report !== null ? outcomeOf(report.verdict) : null;
  return `${detail ?? RUN_STATUS_LABELS[status]} · ${PRODUCT_NAME}`;
}

/** Returns the view to open if the URL names none, or null if that is not yet known. Catapult opens if there is no run to show. */
export function initialViewOf({ connection, live, report }: PageModel): 'live' | 'catapult' | null {
  if (live !== null || report !== null) return 'live';
  if (connection.is !== 'away') return null;
  return connection.isForming ? 'live' : 'catapult';
}

/** Returns the name of the swarm or run for the page footer. */
export function footerTextOf(model: PageModel): string {
  const { session, live, report } = model;
  const status = runStatusOf(model);
  const runId = live?.runId ?? report?.run.runId ?? null;
  const swarm = session === null || session.swarmId === null ? null : `swarm ${displayText(session.swarmId)}`;
  if (status === 'forming') return swarm ?? 'a swarm is forming';
  const subject = swarm ?? (runId === null ? 'no swarm' : `run ${displayText(runId)}`);
  return status === 'over' ? `${subject} · ${RUN_STATUS_LABELS.over}` : subject;
}
