// Caches the latest state, the full timeline and the report of the watched run, so that a page gets them immediately
// when it opens, even after the swarm has exited. It holds one run at a time.

import type { StatusView } from '../../runtime/control-handler.ts';
import type { LiveTimeline, RunReport } from '../../runtime/statistics/collector.ts';
import { coversWholeSwarm, isMoreComplete } from '../completeness.ts';
import type { LiveMessage, LiveState, UnreachableMessage } from '../protocol.ts';
import { mergeTimeline } from './merge-timeline.ts';
import { liveStateOf } from './state.ts';

export class RunCache {
  swarmId: string | null = null;
  state: LiveState | null = null;
  report: RunReport | null = null;
  timeline: LiveTimeline | null = null;
  #isReportOneMachine = false;

  /** Stores a status. Returns false, after clearing the cache, if it belongs to a different run. */
  setStatus(status: StatusView, wallMs: number, isOneMachine: boolean): boolean {
    const cachedRunId = this.state?.runId ?? this.report?.summary.run.runId ?? null;
    const isSameRun = cachedRunId === null || cachedRunId === status.runId;
    if (!isSameRun) this.clear();
    this.swarmId = status.swarmId;
    this.state = liveStateOf(status, wallMs, isOneMachine);
    return isSameRun;
  }

  /** Merges a timeline part, or replaces the timeline if `isWhole` is true. */
  add(part: LiveTimeline, isWhole: boolean): void {
    if (isWhole || this.timeline === null) this.timeline = part;
    else mergeTimeline(this.timeline, part);
  }

  /** Stores a report. Returns false if it belongs to another run or is no more complete than the cached one. */
  setReport(received: RunReport, isOneMachine: boolean): boolean {
    const runId = this.state?.runId ?? null;
    const isOtherRun = runId !== null && runId !== received.summary.run.runId;
    if (isOtherRun || (this.report !== null && !isMoreComplete(received.summary, this.report.summary))) return false;
    this.report = received;
    this.#isReportOneMachine = isOneMachine;
    return true;
  }

  /** Returns the report as a live message, or null if there is none. */
  reportMessage(): LiveMessage | null {
    return this.report === null ? null : { type: 'report', summary: this.report.summary, isOneMachine: this.#isReportOneMachine };
  }

  /** Returns whether a more complete report may still arrive. */
  needsReport(): boolean {
    return this.report === null || !coversWholeSwarm(this.report.summary);
  }

  /** Returns whether the run has a report or was ending at its last status. */
  isEnding(): boolean {
    return this.report !== null || this.state?.board.phase === 'draining' || this.state?.board.phase === 'sealed';
  }

  /** Builds the message for an unreachable swarm. `isStarted` means that a started process is still running. */
  unreachableMessage(message: string, isStarted: boolean): UnreachableMessage {
    const isForming = isStarted && this.state === null && this.report === null;
    return { type: 'away', message, heardWallMs: this.state?.atWallMs ?? null, isOver: this.isEnding(), isForming };
  }

  clear(): void {
    this.swarmId = null;
    this.state = null;
    this.report = null;
    this.timeline = null;
  }
}
