// How it stands with the run that is watched, decided once from all that the page knows: header, cards and foot say
// this and nothing of their own. After the end it is nobody's fault that nothing comes. Pure.

import { outcomeOf } from '../../../../node/report/view/outcome.ts';
import type { Model } from './model.ts';
import { shown } from './text.ts';

const NAME = 'quilt-swarm';

export type Stand =
  | 'connecting'
  /** Nothing was run here, or nothing is left of it. */
  | 'none'
  /** Started, and its swarm is not complete. */
  | 'forming'
  | 'live'
  | 'over'
  /** The console answers, the swarm does not. */
  | 'away'
  /** The console does not answer. */
  | 'lost';

/** The line is lost because the run is over: the node that served the page left at the end. */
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
  none: 'no run now',
  forming: 'forming',
  live: 'live',
  over: 'run over',
  away: 'swarm away',
  lost: 'disconnected',
};

/** For the browser's tab, where it is read from afar. */
export function titleOf(model: Model): string {
  const { live, report, reading } = model;
  if (reading !== null) return `${reading} · ${NAME}`;
  const stand = standOf(model);
  if (stand === 'none' || stand === 'connecting') return NAME;
  const now = stand === 'live' && live !== null ? live.board.phase : stand === 'over' && report !== null ? outcomeOf(report.verdict) : null;
  return `${now ?? standNames[stand]} · ${NAME}`;
}

/**
 * Where a page begins whose address names no part of it; null = not known yet. Catapult is for who has nothing to look
 * at.
 */
export function landingOf({ line, live, report }: Model): 'live' | 'catapult' | null {
  if (live !== null || report !== null) return 'live';
  if (line.is !== 'away') return null;
  return line.isForming ? 'live' : 'catapult';
}

/** Of which swarm or run the page tells, for its foot. */
export function subjectOf(model: Model): string {
  const { session, live, report } = model;
  const stand = standOf(model);
  const runId = live?.runId ?? report?.run.runId ?? null;
  const swarm = session === null || session.swarmId === null ? null : `swarm ${shown(session.swarmId)}`;
  if (stand === 'forming') return swarm ?? 'a swarm is forming';
  const subject = swarm ?? (runId === null ? 'no swarm' : `run ${shown(runId)}`);
  return stand === 'over' ? `${subject} · ${standNames.over}` : subject;
}
