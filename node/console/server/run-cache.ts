// Caches the latest state, the full timeline and the report of the watched run, so that a page gets them immediately
// when it opens, even after the swarm has exited. It holds one run at a time.

import type { StatusView } from '../../runtime/control-handler.ts';
import type { LiveTimeline, RunReport } from '../../runtime/statistics/collector.ts';
import { coversWholeSwarm, isMoreComplete } from '../completeness.ts';
import type { LiveMessage, LiveState, UnreachableMessage } from '../protocol.ts';
import { mergeTimeline } from './merge-timeline.ts';
import { liveStateOf } from './state.ts';

export interface RunCache {
  /** Stores a status. Returns false, after clearing the cache, if it belongs to a different run. */
  setStatus(status: StatusView, wallMs: number, isOneMachine: boolean): boolean;
  /** Merges a timeline part, or replaces the timeline if `isWhole` is true. */
  add(part: LiveTimeline, isWhole: boolean): void;
  /** Stores a report. Returns false if it belongs to another run or is no more complete than the cached one. */
  setReport(report: RunReport, isOneMachine: boolean): boolean;
  /** Returns the report as a live message, or null if there is none. */
  reportMessage(): LiveMessage | null;
  readonly swarmId: string | null;
  readonly state: LiveState | null;
  readonly report: RunReport | null;
  readonly timeline: LiveTimeline | null;
  /** Returns whether a more complete report may still arrive. */
  needsReport(): boolean;
  /** Returns whether the run has a report or was ending at its last status. */
  isEnding(): boolean;
  /** Builds the message for an unreachable swarm. `isStarted` means that a started process is still running. */
  unreachableMessage(reason: string, isStarted: boolean): UnreachableMessage;
  clear(): void;
}

export function createRunCache(): RunCache {
  let swarmId: string | null = null;
  let state: LiveState | null = null;
  let report: RunReport | null = null;
  let timeline: LiveTimeline | null = null;
  let isReportOneMachine = false;
  const clear = (): void => {
    swarmId = null;
    state = null;
    report = null;
    timeline = null;
  };
  const isEnding = (): boolean => report !== null || state?.board.phase === 'draining' || state?.board.phase === 'sealed';
  return {
    setStatus(status, wallMs, isOneMachine) {
      const cachedRunId = state?.runId ?? report?.summary.run.runId ?? null;
      const isSameRun = cachedRunId === null || cachedRunId === status.runId;
      if (!isSameRun) clear();
      swarmId = status.swarmId;
      state = liveStateOf(status, wallMs, isOneMachine);
      return isSameRun;
    },
    add(part, isWhole) {
      if (isWhole || timeline === null) timeline = part;
      else mergeTimeline(timeline, part);
    },
    setReport(received, isOneMachine) {
      const runId = state?.runId ?? null;
      const isOtherRun = runId !== null && runId !== received.summary.run.runId;
      if (isOtherRun || (report !== null && !isMoreComplete(received.summary, report.summary))) return false;
      report = received;
      isReportOneMachine = isOneMachine;
      return true;
    },
    reportMessage: () => (report === null ? null : { type: 'report', summary: report.summary, isOneMachine: isReportOneMachine }),
    get swarmId() {
      return swarmId;
    },
    get state() {
      return state;
    },
    get report() {
      return report;
    },
    get timeline() {
      return timeline;
    },
    isEnding,
    needsReport: () => report === null || !coversWholeSwarm(report.summary),
    unreachableMessage: (message, isStarted) => ({
      type: 'away',
      message,
      heardWallMs: state?.atWallMs ?? null,
      isOver: isEnding(),
      isForming: isStarted && state === null && report === null,
    }),
    clear,
  };
}
