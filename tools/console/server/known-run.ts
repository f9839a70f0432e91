// Caches the latest state, the full timeline and the report of the watched run, so that a page gets them immediately
// when it opens, even after the swarm has exited. It holds one run at a time.

import type { LiveTimeline, RunReport } from '../../../node/runtime/collector.ts';
import type { StatusView } from '../../../node/runtime/node-status.ts';
import { isMoreComplete, isWhole } from '../completeness.ts';
import type { AwayMessage, LiveMessage, LiveState } from '../protocol.ts';
import { mergeTimeline } from './merge-timeline.ts';
import { stateOf } from './state.ts';

export interface KnownRun {
  /** Stores a status. Returns false, after clearing the cache, if it belongs to a different run. */
  hear(status: StatusView, wallMs: number, isOneMachine: boolean): boolean;
  /** Merges a timeline part, or replaces the timeline if `isWhole` is true. */
  add(part: LiveTimeline, isWhole: boolean): void;
  /** Stores a report. Returns false if it belongs to another run or is no more complete than the cached one. */
  conclude(report: RunReport, isOneMachine: boolean): boolean;
  /** Returns the report as a live message, or null if there is none. */
  reportMessage(): LiveMessage | null;
  readonly swarmId: string | null;
  readonly state: LiveState | null;
  readonly report: RunReport | null;
  readonly timeline: LiveTimeline | null;
  /** Returns whether a more complete report may still arrive. */
  isWanting(): boolean;
  /** Returns whether the run has a report or was ending at its last status. */
  isEnding(): boolean;
  /** Builds the message for an unreachable swarm. `isStarted` means that a started process is still running. */
  awayMessage(why: string, isStarted: boolean): AwayMessage;
  forget(): void;
}

export function createKnownRun(): KnownRun {
  let swarmId: string | null = null;
  let state: LiveState | null = null;
  let report: RunReport | null = null;
  let timeline: LiveTimeline | null = null;
  let isOfOneMachine = false;
  const forget = (): void => {
    swarmId = null;
    state = null;
    report = null;
    timeline = null;
  };
  const isEnding = (): boolean => report !== null || state?.board.phase === 'draining' || state?.board.phase === 'sealed';
  return {
    hear(status, wallMs, isOneMachine) {
      const before = state?.runId ?? report?.summary.run.runId ?? null;
      const isSame = before === null || before === status.runId;
      if (!isSame) forget();
      swarmId = status.swarmId;
      state = stateOf(status, wallMs, isOneMachine);
      return isSame;
    },
    add(part, isWhole) {
      if (isWhole || timeline === null) timeline = part;
      else mergeTimeline(timeline, part);
    },
    conclude(told, isOneMachine) {
      const runId = state?.runId ?? null;
      const isOther = runId !== null && runId !== told.summary.run.runId;
      if (isOther || (report !== null && !isMoreComplete(told.summary, report.summary))) return false;
      report = told;
      isOfOneMachine = isOneMachine;
      return true;
    },
    reportMessage: () => (report === null ? null : { type: 'report', summary: report.summary, isOneMachine: isOfOneMachine }),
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
    isWanting: () => report === null || !isWhole(report.summary),
    awayMessage: (message, isStarted) => ({
      type: 'away',
      message,
      heardWallMs: state?.atWallMs ?? null,
      isOver: isEnding(),
      isForming: isStarted && state === null && report === null,
    }),
    forget,
  };
}
