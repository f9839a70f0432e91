// Derives the status of the watched run from the page's model, so that the header, the cards and the footer always
// agree. After a run has ended, a closed connection is not an error.

import { outcomeOf } from '../../../../node/report/view/outcome.ts';
import type { Model } from './model.ts';
import { shown } from './text.ts';

const NAME = 'quilt-swarm';

export type Stand =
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
export const isServedByNode = ({ line, report, session }: Model): boolean =>
  line.is === 'lost' && report !== null && session?.mode === 'watch';

export function standOf(model: Model): Stand {
  const { line, live, report } = model;
  if (line.is === 'lost') return isServedByNode(model) ? 'over' : 'lost';
  if (report !== null || (line.is === 'away' && line.isOver)) return 'over';
  if (line.is === 'connecting') return 'connecting';
  if (line.is === 'away' && line.isForming) return 'forming';
  if (live === null) return 'none';
  if (line.is === 'away') return 'away';
  return live.board.phase === 'forming' ? 'forming' : 'live';
}

export const standNames: Readonly<Record<Stand, string>> = {
  connecting: 'connecting',
  none: 'no active run',
  forming: 'forming',
  live: 'live',
  over: 'run over',
  away: 'swarm unreachable',
  lost: 'disconnected',
};

/** Returns the title of the browser tab. */
export function titleOf(model: Model): string {
  const { live, report, reading } = model;
  if (reading !== null) return `${reading} · ${NAME}`;
  const stand = standOf(model);
  if (stand === 'none' || stand === 'connecting') return NAME;
  const now = stand === 'live' && live !== null ? live.board.phase : stand === 'over' && report !== null ? outcomeOf(report.verdict) : null;
  return `${now ?? standNames[stand]} · ${NAME}`;
}

/** Returns the view to open if the URL names none, or null if that is not yet known. Catapult opens if there is no run to show. */
export function landingOf({ line, live, report }: Model): 'live' | 'catapult' | null {
  if (live !== null || report !== null) return 'live';
  if (line.is !== 'away') return null;
  return line.isForming ? 'live' : 'catapult';
}

/** Returns the name of the swarm or run for the page footer. */
export function subjectOf(model: Model): string {
  const { session, live, report } = model;
  const stand = standOf(model);
  const runId = live?.runId ?? report?.run.runId ?? null;
  const swarm = session === null || session.swarmId === null ? null : `swarm ${shown(session.swarmId)}`;
  if (stand === 'forming') return swarm ?? 'a swarm is forming';
  const subject = swarm ?? (runId === null ? 'no swarm' : `run ${shown(runId)}`);
  return stand === 'over' ? `${subject} · ${standNames.over}` : subject;
}
