// Runs the load of one claim: starts each session of its shard when due, and stops it as planned. A single timer waits
// for the next start, and a session that needs its meeting's facts starts when they arrive. A claim that is taken over
// in mid-run (fromMs > 0) skips the sessions that have ended, and restarts the active ones through the worker's ramp
// limiter instead of in a burst.
//
// The claim is finished when no session is pending or running. If a scale command has reduced the load, it lasts until
// its planned end, because a paused load may be resumed.

import type { LeaveReason } from '../../api/endpoint.ts';
import type { TimerEntry, TimerKind } from '../../base/clock.ts';
import type { PlannedSession, Shard } from '../../plan/plan-types.ts';
import type { OnSessionEnd, RunningSession } from './endpoint-session.ts';
import { SLICE_SIZE } from './start-slices.ts';
import type { Timers } from './timers.ts';

export interface ClaimInit {
  readonly id: string;
  readonly shard: Shard;
  /** Ordered by startMs. */
  readonly sessions: readonly PlannedSession[];
  /** Whether a scale command has reduced the load below the plan. A later one may raise it again. */
  readonly isReduced: boolean;
  readonly t0Ms: number;
  readonly fromMs: number;
  /** Returns whether a session ended before the shard restarted. */
  readonly hasEnded: (session: PlannedSession) => boolean;
  /** Sessions that keep their whole stay when they restart. */
  readonly postponed: ReadonlySet<PlannedSession>;
  /** The starts, from T0, of the postponed sessions that are spread over time instead of going through the ramp limiter. */
  readonly catchUp: ReadonlyMap<PlannedSession, number>;
  readonly onSessionEnd: OnSessionEnd;
  /** Called for a session whose planned time ran out while it waited to restart. */
  readonly onExpired: (session: PlannedSession) => void;
  readonly timers: Timers;
  /** Reserves and returns the next time at which a restart is allowed. */
  readonly takeRestart: () => number;
  /** Returns the delay for the next endpoint of the step at `startMs` (start-slices.ts). */
  readonly sliceDelayMs: (startMs: number) => number;
  readonly isMeetingKnown: (meeting: number) => boolean;
  readonly start: (session: PlannedSession, dueMs: number, onEnd: OnSessionEnd) => RunningSession;
  readonly gracefulStopMs: number;
  /** Called once, when all planned sessions have ended (`finished`) or stop() has completed. */
  readonly onEnd: (finished: boolean) => void;
}

/** Past sessions are dropped once they are this fraction of the list. A smaller one copies the list more often. */
const PAST_FRACTION_MAX = 1 / 16;

/** Packs slot and session index into one number, which identifies a running session across replanning. */
const keyOf = (session: PlannedSession): number => session.sessionIndex * 2 ** 32 + session.endpointIndex;

/** Nothing starts before begin(), so that the owner can register the claim first. */
export class ClaimLoad {
  readonly id: string;
  readonly shard: Shard;
  readonly #init: Omit<ClaimInit, 'sessions'>;
  readonly #active = new Map<number, RunningSession>();
  /** Sessions whose meeting is not yet known, by meeting. */
  readonly #waiting = new Map<number, PlannedSession[]>();
  /** The highest session index started in each slot, so that replanning does not start it again. */
  readonly #startedSession = new Map<number, number>();
  #sessions: readonly PlannedSession[];
  #stopsMs: Float64Array;
  #next = 0;
  /** When the next session starts, once it has been assigned a slice. */
  #nextDueMs: number | null = null;
  /** Endpoints that a scale command adds do not count as late for the time before that command. */
  #replannedMs = Number.NEGATIVE_INFINITY;
  /** Sessions that were removed from the start of the list, all of them counted as started. */
  #dropped = 0;
  #ownedStarts = 0;
  #ownedStops = 0;
  /** Sessions waiting for their turn to restart. */
  readonly #restarting = new Set<number>();
  /** Postponed sessions, whose end is no longer that of the plan. */
  readonly #late = new Set<number>();
  #timer: TimerEntry | null = null;
  #isStopping = false;
  #hasEnded = false;
  #isReduced: boolean;

  constructor({ sessions, ...init }: ClaimInit) {
    this.#init = init;
    this.id = init.id;
    this.shard = init.shard;
    this.#sessions = sessions;
    this.#isReduced = init.isReduced;
    this.#stopsMs = sortedStops(sessions);
  }

  begin(): void {
    const { fromMs, t0Ms } = this.#init;
    const isTakenOver = fromMs > 0;
    for (; isTakenOver && this.#next < this.#sessions.length; this.#next++) {
      const session = this.#sessions[this.#next] as PlannedSession;
      if (session.startMs >= fromMs) break;
      if (!this.#init.hasEnded(session)) this.#restart(session, t0Ms);
    }
    this.#startDue();
  }

  /** Returns the number of sessions planned to be active now. `onChange` receives each change since the last call. */
  owned(nowMs: number, onChange?: (atMs: number, by: 1 | -1) => void): number {
    const atMs = nowMs - this.#init.t0Ms;
    for (; this.#ownedStarts < this.#sessions.length; this.#ownedStarts++) {
      const { startMs } = this.#sessions[this.#ownedStarts] as PlannedSession;
      if (startMs > atMs) break;
      onChange?.(startMs, 1);
    }
    for (; this.#ownedStops < this.#stopsMs.length; this.#ownedStops++) {
      const stopMs = this.#stopsMs[this.#ownedStops] as number;
      if (stopMs > atMs) break;
      onChange?.(stopMs, -1);
    }
    this.#dropPastSessions();
    return this.#dropped + this.#ownedStarts - this.#ownedStops;
  }

  /** Without this, a claim would retain an object for each session that it has run. The last start is needed to detect a step. */
  #dropPastSessions(): void {
    const count = Math.min(this.#ownedStarts, this.#next - 1);
    if (count <= this.#sessions.length * PAST_FRACTION_MAX) return;
    this.#sessions = this.#sessions.slice(count);
    this.#next -= count;
    this.#ownedStarts -= count;
    this.#dropped += count;
  }

  /** Returns whether all planned sessions have ended. */
  isOver(nowMs: number): boolean {
    return (this.#stopsMs.at(-1) ?? 0) <= nowMs - this.#init.t0Ms;
  }

  /** Returns whether the claim was stopped early, in which case another node may continue it. */
  isStopping(): boolean {
    return this.#isStopping;
  }

  running(): RunningSession[] {
    return [...this.#active.values()];
  }

  /** Call when the facts of these meetings have arrived. */
  meetingsKnown(meetings: ReadonlySet<number>): void {
    for (const meeting of meetings) {
      const sessions = this.#waiting.get(meeting) ?? [];
      this.#waiting.delete(meeting);
      for (const session of sessions) this.#startSession(session, this.#init.t0Ms + session.startMs);
    }
  }

  /**
   * Replaces the planned sessions after a scale command. Running sessions that are no longer planned leave, and newly
   * planned ones start.
   */
  replan(sessions: readonly PlannedSession[], isReduced: boolean): void {
    if (this.#isStopping) return;
    this.#isReduced = isReduced;
    const { timers, t0Ms, gracefulStopMs } = this.#init;
    this.#replannedMs = timers.nowMs();
    const atMs = this.#replannedMs - t0Ms;
    const plannedByKey = new Map(sessions.map((session) => [keyOf(session), session]));
    for (const [key, running] of this.#active) {
      if (this.#late.has(key)) continue;
      const session = plannedByKey.get(key);
      if (session === undefined || session.stopMs <= atMs) running.leave('leave', gracefulStopMs);
      else running.leaveAt(t0Ms + session.stopMs);
    }
    this.#waiting.clear();
    this.#sessions = sessions.filter((session) => session.stopMs > atMs || this.#active.has(keyOf(session)));
    this.#stopsMs = sortedStops(this.#sessions);
    this.#next = 0;
    this.#nextDueMs = null;
    this.#dropped = 0;
    this.#ownedStarts = 0;
    this.#ownedStops = 0;
    this.#startDue();
  }

  /** Starts no more sessions, and asks the running ones to leave. */
  stop(reason: LeaveReason, graceMs: number): void {
    this.#stopWith((running) => running.leave(reason, graceMs));
  }

  /** Like `stop`, but work in flight may finish first. */
  handOver(graceMs: number): void {
    this.#stopWith((running) => running.handOver(graceMs));
  }

  #stopWith(stopSession: (running: RunningSession) => void): void {
    if (this.#hasEnded) return;
    this.#isStopping = true;
    this.#setTimer(null);
    this.#waiting.clear();
    for (const running of [...this.#active.values()]) stopSession(running);
    this.#endWhenDone();
  }

  /** Starts the due sessions and sleeps until the next start. After each slice, the worker serves its sockets first. */
  #startDue(): void {
    const { timers, t0Ms } = this.#init;
    const sleepUntil = (atMs: number, kind?: TimerKind): void =>
      this.#setTimer(timers.at(Math.max(atMs, this.#replannedMs), () => this.#startDue(), kind));
    this.#setTimer(null);
    for (let started = 0; !this.#isStopping && this.#next < this.#sessions.length; this.#next++) {
      const session = this.#sessions[this.#next] as PlannedSession;
      if (t0Ms + session.startMs > timers.nowMs()) return sleepUntil(t0Ms + session.startMs, 'load');
      if (!this.#isNew(session)) continue;
      const dueMs = this.#nextDueMs ?? this.#scheduledMs(session);
      const mayStart = timers.mayStart(dueMs);
      const mustWait = !mayStart || started++ >= SLICE_SIZE;
      this.#nextDueMs = mustWait ? dueMs : null;
      // A plain timer reports all the lateness of a worker that cannot start sessions fast enough.
      if (mustWait) return sleepUntil(dueMs, mayStart ? undefined : 'load');
      this.#startSession(session, dueMs);
    }
    this.#endWhenDone();
  }

  /**
   * Returns the planned start of the next session, or its slice if it is part of a step. A short session keeps at least
   * half its length.
   */
  #scheduledMs({ startMs, stopMs }: PlannedSession): number {
    const isInStep = this.#sessions[this.#next - 1]?.startMs === startMs;
    return this.#init.t0Ms + startMs + (isInStep ? Math.min(this.#init.sliceDelayMs(startMs), (stopMs - startMs) / 2) : 0);
  }

  #isNew(session: PlannedSession): boolean {
    if (this.#init.hasEnded(session)) return false;
    return (this.#startedSession.get(session.endpointIndex) ?? -1) < session.sessionIndex && !this.#restarting.has(keyOf(session));
  }

  #restart(planned: PlannedSession, t0Ms: number): void {
    const { timers, takeRestart, postponed, catchUp } = this.#init;
    const catchUpMs = catchUp.get(planned);
    const atMs = catchUpMs === undefined ? takeRestart() : t0Ms + catchUpMs;
    const session = postponed.has(planned) ? { ...planned, stopMs: atMs - t0Ms + planned.stopMs - planned.startMs } : planned;
    if (session !== planned) this.#late.add(keyOf(session));
    this.#restarting.add(keyOf(session));
    timers.at(atMs, () => {
      this.#restarting.delete(keyOf(session));
      // An operator who pauses or reduces the load does not want the backlog of a higher one.
      const isDropped = catchUpMs !== undefined && this.#isReduced;
      if (!isDropped && t0Ms + session.stopMs > timers.nowMs()) this.#startSession(session, atMs);
      else if (!this.#isStopping) this.#init.onExpired(session);
      this.#endWhenDone();
    });
  }

  #startSession(session: PlannedSession, dueMs: number): void {
    const { timers, t0Ms, shard, isMeetingKnown, start } = this.#init;
    if (this.#isStopping || t0Ms + session.stopMs <= timers.nowMs()) return this.#endWhenDone();
    if (shard.needsMeetings && session.meetingIndex >= 0 && !isMeetingKnown(session.meetingIndex)) {
      const waitingSessions = this.#waiting.get(session.meetingIndex) ?? [];
      this.#waiting.set(session.meetingIndex, [...waitingSessions, session]);
      return;
    }
    this.#startedSession.set(session.endpointIndex, session.sessionIndex);
    this.#active.set(keyOf(session), start(session, dueMs, this.#onSessionEnd));
  }

  readonly #onSessionEnd: OnSessionEnd = (session, end) => {
    this.#init.onSessionEnd(session, end);
    this.#active.delete(keyOf(session));
    this.#endWhenDone();
  };

  #setTimer(entry: TimerEntry | null): void {
    if (this.#timer !== null) this.#init.timers.cancel(this.#timer);
    this.#timer = entry;
  }

  #endWhenDone(): void {
    const isDone = this.#isStopping || (this.#next >= this.#sessions.length && this.#waiting.size === 0 && this.#restarting.size === 0);
    if (!isDone || this.#active.size > 0 || this.#hasEnded) return;
    const { timers, t0Ms } = this.#init;
    const endMs = t0Ms + this.shard.stopMs;
    if (this.#isReduced && !this.#isStopping && timers.nowMs() < endMs) return this.#setTimer(timers.at(endMs, () => this.#endWhenDone()));
    this.#hasEnded = true;
    this.#init.onEnd(!this.#isStopping);
  }
}

const sortedStops = (sessions: readonly PlannedSession[]): Float64Array => Float64Array.from(sessions, (session) => session.stopMs).sort();
