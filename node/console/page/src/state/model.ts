// The page's global state: session, swarm state, events, report and connection status. Components read it with
// `useModel`. Charts subscribe to the timeline store directly, because Preact does not draw them.

import { useLayoutEffect, useState } from 'preact/hooks';
import { withoutRoutineSwarmEvents } from '../../../../results/present/view/run.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import { isMoreComplete } from '../../../completeness.ts';
import { EVENTS_MAX } from '../../../limits.ts';
import type { EventRow, LiveMessage, LiveState, SessionView, StartedProcessView, UnreachableMessage } from '../../../protocol.ts';
import { annotationsOf } from './annotations.ts';
import { applyTimeline, finalThresholdState, storedSummary, watchedRun } from './charted-run.ts';

export { chartWindow, currentAnnotations, history } from './charted-run.ts';

export type ConnectionState =
  | { readonly is: 'connecting' }
  | { readonly is: 'open' }
  /** The console responds, but the swarm does not. */
  | (Omit<UnreachableMessage, 'type'> & { readonly is: 'away' })
  | { readonly is: 'lost'; readonly retryMs: number };

export interface PageModel {
  readonly session: SessionView | null;
  readonly live: LiveState | null;
  readonly events: readonly EventRow[];
  readonly report: Summary | null;
  readonly connection: ConnectionState;
  /** The most recently started process. */
  readonly started: StartedProcessView | null;
  /** The run that was still in progress when another run replaced it on the page, if any. */
  readonly replacedRun: { readonly runId: string; readonly scenario: string } | null;
  /** A label for the browser tab while the user views something other than the watched run. */
  readonly viewingLabel: string | null;
}

let model: PageModel = {
  session: null,
  live: null,
  events: [],
  report: null,
  connection: { is: 'connecting' },
  started: null,
  replacedRun: null,
  viewingLabel: null,
};
const listeners = new Set<() => void>();

export const currentModel = (): PageModel => model;

/** Returns the summary of the charted run, or null while it lasts. */
export const chartedSummary = (): Summary | null => storedSummary() ?? model.report;

export function updateModel(changes: Partial<PageModel>): void {
  model = { ...model, ...changes };
  for (const listener of listeners) listener();
}

export function useModel(): PageModel {
  const [, setRenderCount] = useState(0);
  // An ordinary effect runs a frame later, and would miss a change in between.
  useLayoutEffect(() => {
    const listener = (): void => setRenderCount((count) => count + 1);
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }, []);
  return model;
}

/** Records whether a full timeline or event list has arrived that no state or report has yet attributed to a run. */
const unattributed = { hasTimeline: false, hasEvents: false };

function markAttributed(): void {
  unattributed.hasTimeline = false;
  unattributed.hasEvents = false;
}

/** Handles a new connection. The console may be watching a different run than before. */
export function onConnected(): void {
  markAttributed();
  updateModel({ connection: { is: 'open' } });
}

/** Handles a switch of runs that the user requested, which needs no notice. */
export function leaveRun(): void {
  clearRun();
  updateModel({ connection: { is: 'connecting' }, replacedRun: null, started: null });
}

/** Returns the run to mention in the notice when the page switches to another run. */
function replacedRunOf(): PageModel['replacedRun'] {
  const { live, report, connection, replacedRun } = model;
  // No data has arrived since the previous switch.
  if (live === null && report === null) return replacedRun;
  const isOver = report !== null || live?.board.phase === 'sealed' || (connection.is === 'away' && connection.isOver);
  return live === null || live.runId === null || isOver ? null : { runId: live.runId, scenario: live.scenario };
}

/** Clears all data of the current run, so that it is never shown as part of the next run, which may not have an ID yet. */
function clearRun(): void {
  watchedRun.history.clear();
  watchedRun.annotations = [];
  watchedRun.window.setDataRange(0, 0);
  watchedRun.window.follow();
  updateModel({ live: null, report: null, events: [], replacedRun: replacedRunOf() });
}

/** Returns whether `runId` belongs to a different run. Null means a run that is still forming; a run never loses its ID. */
function isOtherRun(runId: string | null): boolean {
  const currentRunId = model.live?.runId ?? model.report?.run.runId ?? null;
  return currentRunId !== null && currentRunId !== runId;
}

/** Recomputes the annotations from the events and the threshold states. */
function updateAnnotations(): void {
  const { live, report, events } = model;
  // If the run ended before the page was opened, only the report has its events.
  const rows = events.length === 0 && report !== null ? report.events : events;
  const snapshot = live === null || live.sinceT0Ms === null ? undefined : { thresholds: live.thresholds, atMs: live.sinceT0Ms };
  watchedRun.annotations = annotationsOf(rows, report === null ? snapshot : finalThresholdState(report));
}

/** Applies a message from the live socket. */
export function applyMessage(message: LiveMessage): void {
  if (message.type === 'away') {
    const { message: reason, heardWallMs, isOver, isForming } = message;
    if (isForming) clearRun();
    updateModel({ connection: { is: 'away', message: reason, heardWallMs, isOver, isForming } });
  } else if (message.type === 'started') updateModel({ started: message.started });
  else if (message.type === 'report') {
    const { isOneMachine } = message;
    const summary = isOneMachine ? { ...message.summary, events: withoutRoutineSwarmEvents(message.summary.events) } : message.summary;
    if (isOtherRun(summary.run.runId)) {
      // A new connection delivers the timeline and events first, and the report that identifies their run last.
      const { events } = model;
      const replacedRun = replacedRunOf();
      if (!unattributed.hasTimeline) clearRun();
      updateModel({ live: null, report: null, events: unattributed.hasEvents ? events : [], replacedRun });
    }
    markAttributed();
    updateModel({ connection: { is: 'open' } });
    // A restarted console may have a less complete report than the page.
    if (model.report !== null && !isMoreComplete(summary, model.report)) return;
    updateModel({ report: summary });
    updateAnnotations();
  } else if (message.type === 'events') {
    const newEvents = model.live?.isOneMachine === true ? withoutRoutineSwarmEvents(message.events) : message.events;
    unattributed.hasEvents ||= message.isWhole;
    const events = message.isWhole ? newEvents : [...model.events, ...newEvents].slice(-EVENTS_MAX);
    updateModel({ events });
    updateAnnotations();
    watchedRun.window.notify();
  } else if (message.type === 'timeline') {
    unattributed.hasTimeline ||= message.isWhole;
    applyTimeline(watchedRun, message);
  } else {
    if (isOtherRun(message.state.runId)) clearRun();
    markAttributed();
    updateModel({ live: message.state, connection: { is: 'open' } });
    updateAnnotations();
  }
}
