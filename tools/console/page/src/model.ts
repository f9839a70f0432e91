// The page's global state: session, swarm state, events, report and connection status. Components read it with
// `useModel`. Charts subscribe to the timeline store directly, because Preact does not draw them.

import { useEffect, useState } from 'preact/hooks';
import type { Summary } from '../../../../node/report/summary-types.ts';
import { EVENTS_MAX } from '../../bounds.ts';
import { isMoreComplete } from '../../completeness.ts';
import type { AwayMessage, EventRow, LiveMessage, LiveState, SessionView, StartedView } from '../../protocol.ts';
import { extend, lastStanding, watchedRun } from './charted-run.ts';
import { marksOf, ofOneMachine } from './marks.ts';

export { chartWindow, currentMarks, history } from './charted-run.ts';

export type Line =
  | { readonly is: 'connecting' }
  | { readonly is: 'open' }
  /** The console responds, but the swarm does not. */
  | (Omit<AwayMessage, 'type'> & { readonly is: 'away' })
  | { readonly is: 'lost'; readonly retryMs: number };

export interface Model {
  readonly session: SessionView | null;
  readonly live: LiveState | null;
  readonly events: readonly EventRow[];
  readonly report: Summary | null;
  readonly line: Line;
  /** The most recently started process. */
  readonly started: StartedView | null;
  /** The run that was still in progress when another run replaced it on the page, if any. */
  readonly left: { readonly runId: string; readonly scenario: string } | null;
  /** A label for the browser tab while the user views something other than the watched run. */
  readonly reading: string | null;
}

let model: Model = {
  session: null,
  live: null,
  events: [],
  report: null,
  line: { is: 'connecting' },
  started: null,
  left: null,
  reading: null,
};
const listeners = new Set<() => void>();

export const currentModel = (): Model => model;

export function change(part: Partial<Model>): void {
  model = { ...model, ...part };
  for (const listener of listeners) listener();
}

export function useModel(): Model {
  const [, show] = useState(0);
  useEffect(() => {
    const listener = (): void => show((count) => count + 1);
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }, []);
  return model;
}

/** Records whether a full timeline or event list has arrived that no state or report has yet attributed to a run. */
const unnamed = { hasSeconds: false, hasEvents: false };

function nameIt(): void {
  unnamed.hasSeconds = false;
  unnamed.hasEvents = false;
}

/** Handles a new connection. The console may be watching a different run than before. */
export function beginLine(): void {
  nameIt();
  change({ line: { is: 'open' } });
}

/** Handles a switch of runs that the user requested, which needs no notice. */
export function leaveRun(): void {
  forgetRun();
  change({ line: { is: 'connecting' }, left: null, started: null });
}

/** Returns the run to mention in the notice when the page switches to another run. */
function leaving(): Model['left'] {
  const { live, report, line, left } = model;
  // No data has arrived since the previous switch.
  if (live === null && report === null) return left;
  const isOver = report !== null || live?.board.phase === 'sealed' || (line.is === 'away' && line.isOver);
  return live === null || live.runId === null || isOver ? null : { runId: live.runId, scenario: live.scenario };
}

/** Clears all data of the current run, so that it is never shown as part of the next run, which may not have an ID yet. */
function forgetRun(): void {
  watchedRun.history.clear();
  watchedRun.marks = [];
  watchedRun.window.extend(0, 0);
  watchedRun.window.follow();
  change({ live: null, report: null, events: [], left: leaving() });
}

/** Returns whether `runId` belongs to a different run. Null means a run that is still forming; a run never loses its ID. */
function isOther(runId: string | null): boolean {
  const before = model.live?.runId ?? model.report?.run.runId ?? null;
  return before !== null && before !== runId;
}

/** Recomputes the annotations from the events and the threshold states. */
function mark(): void {
  const { live, report, events } = model;
  // If the run ended before the page was opened, only the report has its events.
  const rows = events.length === 0 && report !== null ? report.events : events;
  const now = live === null || live.sinceT0Ms === null ? undefined : { thresholds: live.thresholds, atMs: live.sinceT0Ms };
  watchedRun.marks = marksOf(rows, report === null ? now : lastStanding(report));
}

/** Applies a message from the live socket. */
export function take(message: LiveMessage): void {
  if (message.type === 'away') {
    const { message: why, heardWallMs, isOver, isForming } = message;
    if (isForming) forgetRun();
    change({ line: { is: 'away', message: why, heardWallMs, isOver, isForming } });
  } else if (message.type === 'started') change({ started: message.started });
  else if (message.type === 'report') {
    const { isOneMachine } = message;
    const summary = isOneMachine ? { ...message.summary, events: ofOneMachine(message.summary.events) } : message.summary;
    if (isOther(summary.run.runId)) {
      // A new connection delivers the timeline and events first, and the report that identifies their run last.
      const { events } = model;
      const left = leaving();
      if (!unnamed.hasSeconds) forgetRun();
      change({ live: null, report: null, events: unnamed.hasEvents ? events : [], left });
    }
    nameIt();
    change({ line: { is: 'open' } });
    // A restarted console may have a less complete report than the page.
    if (model.report !== null && !isMoreComplete(summary, model.report)) return;
    change({ report: summary });
    mark();
  } else if (message.type === 'events') {
    const news = model.live?.isOneMachine === true ? ofOneMachine(message.events) : message.events;
    unnamed.hasEvents ||= message.isWhole;
    const events = message.isWhole ? news : [...model.events, ...news].slice(-EVENTS_MAX);
    change({ events });
    mark();
    watchedRun.window.changed();
  } else if (message.type === 'timeline') {
    unnamed.hasSeconds ||= message.isWhole;
    extend(watchedRun, message);
  } else {
    if (isOther(message.state.runId)) forgetRun();
    nameIt();
    change({ live: message.state, line: { is: 'open' } });
    mark();
  }
}
