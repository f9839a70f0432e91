// The watchdog: a process in its own session that owns one fault. It both applies and undoes the changes, in sequence,
// so an undo cannot overtake an apply. It heals without outside help when the fault's time is up, the lease expires,
// the scout's pipe closes, a signal arrives, or its own time to live ends. It does not depend on fault types or
// packages.

import { writeFileSync } from 'node:fs';
import { messageOf } from '../../base/errors.ts';
import { succeeds } from '../../base/results.ts';
import { type FaultHits, type FaultOutcome, WITHDRAWALS } from '../../core/fault-injection.ts';
import type { HostAction, HostChange } from '../fault.ts';
import { performAction } from './actions.ts';
import { preparePodRemoval } from './containers/pod-actions.ts';
import { HitTally } from './hit-tally.ts';
import { prepareHog } from './hog.ts';
import { type HostRuntime, withFaultTag, withUndoTag } from './host-runtime.ts';
import type { FaultJournal } from './journal.ts';
import { describeProcesses } from './process-selection.ts';
import { isProcessRunning, readTextOrEmpty } from './processes.ts';
import { Overlaps } from './recovery/overlaps.ts';
import type { HealResult } from './recovery/service-recovery.ts';
import { hasOwnerStopped } from './recovery/service-state.ts';
import { SignalLog } from './signal-log.ts';
import { confirmAll, undoAll } from './undo.ts';

/**
 * One on-period of a fault, whose changes are already in the journal. Times are on the monotonic clock, which all
 * processes of a host share.
 */
export interface FaultCycle {
  readonly changes: readonly HostChange[];
  readonly atMs: number;
  readonly forMs: number;
  readonly isLast: boolean;
}

export type WatchdogCommand = { readonly turn: FaultCycle } | { readonly leaseUntilMs: number } | { readonly heal: string };

export type FinalOutcome = Exclude<FaultOutcome, { is: 'applied' }>;

export type WatchdogHits = Pick<FaultHits, 'count' | 'isRemoved'>;

/** `idle`: no changes are applied, and the watchdog is waiting for a cycle. */
export type WatchdogMessage =
  | { readonly is: 'idle' }
  | { readonly is: 'made'; readonly atMs: number; readonly touched: readonly string[] }
  | { readonly is: 'over'; readonly ending: FinalOutcome; readonly hits: WatchdogHits; readonly atMs: number };

export interface WatchdogInit {
  readonly tag: string;
  readonly deadlineMs: number;
  readonly journal: FaultJournal;
  readonly runtime: HostRuntime;
  readonly send: (message: WatchdogMessage) => void;
}

interface PreparedAction {
  readonly start: () => void | Promise<void>;
  /** Set for a hog. */
  readonly pid?: number;
}

/** The interval between readings doubles up to the maximum, which is also the error in the time of a removal. */
const READING_INTERVAL_MS = { first: 50, max: 1000 };
/** The last reading delays the healing by at most this long. */
const LAST_READING_MS_MAX = 1000;
const OOM_SCORE = '/proc/self/oom_score_adj';

/** Lowering the score needs a privilege that not every scout has. */
const maybeSetOomScore = (score: string): boolean => succeeds(() => writeFileSync(OOM_SCORE, score));

export class Watchdog {
  readonly #init: WatchdogInit;
  readonly #abortController = new AbortController();
  #onCycle: (cycle: FaultCycle | null) => void = () => undefined;
  #leaseUntilMs = 0;
  #cancelLeaseTimer: () => void = () => undefined;
  readonly #tally = new HitTally();
  #signalLog = new SignalLog();
  /** The latest cycle that changed something. */
  #lastUndone: { readonly changes: readonly HostChange[]; readonly signalLog: SignalLog } | null = null;
  #isRemoved = false;
  readonly #overlaps: Overlaps;
  /** The end of the last cycle, which is repeated for the rest of its time if its container is replaced. */
  #endMs = Number.POSITIVE_INFINITY;
  /** Why the fault ended early, or null if its time was up. */
  #endReason: string | null = null;

  constructor(init: WatchdogInit) {
    this.#init = init;
    this.#overlaps = new Overlaps(init.journal, init.tag);
  }

  handleCommand(command: WatchdogCommand): void {
    const { clock } = this.#init.runtime;
    if ('turn' in command) this.#onCycle(command.turn);
    else if ('heal' in command) this.end(command.heal);
    else if (!this.#abortController.signal.aborted) {
      this.#leaseUntilMs = command.leaseUntilMs;
      this.#cancelLeaseTimer();
      this.#cancelLeaseTimer = clock.at(command.leaseUntilMs, () => this.end(WITHDRAWALS.leaseExpired));
    }
  }

  /** Ends the fault. Only the first reason is kept. */
  end(why: string | null): void {
    if (this.#abortController.signal.aborted) return;
    this.#endReason = why;
    this.#cancelLeaseTimer();
    this.#abortController.abort();
    this.#onCycle(null);
  }

  async run(): Promise<void> {
    const { tag, deadlineMs, journal, runtime, send } = this.#init;
    void runtime.clock.until(deadlineMs, this.#abortController.signal).then(() => this.end("the watchdog's time to live expired"));
    let healResult: HealResult = { is: 'healed' };
    while (healResult.is === 'healed' && !this.#abortController.signal.aborted) {
      journal.setBegun(tag, false);
      const cycle = await new Promise<FaultCycle | null>((resolve) => {
        this.#onCycle = resolve;
        send({ is: 'idle' });
      });
      if (cycle !== null) healResult = await this.#runCycle(cycle);
    }
    const { changes = [], signalLog = this.#signalLog } = this.#lastUndone ?? {};
    const confirmMs = Math.max(0, ...changes.map((change) => change.confirmMs ?? 0));
    let atMs = runtime.clock.nowMs();
    const [first] = changes;
    if (this.#isRemoved && first !== undefined && (await hasOwnerStopped(first, runtime))) {
      this.#isRemoved = false;
      this.#endReason = 'it ended early, because the service stopped';
    } else if (first?.cgroupOwner !== undefined && first.oomKills === undefined && !isProcessRunning(first.cgroupOwner)) {
      // The healing can overtake the reading that would have noticed the stop.
      this.#endReason = [this.#endReason, 'the service stopped during the fault'].filter(Boolean).join('; ');
    }
    if (healResult.is === 'healed') {
      // A later cycle may have emptied the log, from which another healer would continue.
      if (confirmMs > 0 || first?.services !== undefined) journal.signalLogOf(tag).tryRecord(signalLog.state);
      healResult = await confirmAll(healResult, changes, { ...withUndoTag(runtime, tag), signalLog, overlaps: this.#overlaps });
      // The time for which a service was only watched is not part of the fault.
      if (confirmMs > 0) atMs = Math.max(atMs, runtime.clock.nowMs() - confirmMs);
    }
    if (healResult.is === 'healed') journal.remove(tag);
    const why = [this.#endReason ?? signalLog.state.partial?.why, healResult.why].filter(Boolean).join('; ');
    const isRefused = this.#lastUndone === null;
    const ending: FinalOutcome =
      healResult.is === 'stuck' || why === '' ? healResult : isRefused ? { is: 'refused', why } : { ...healResult, why };
    const hits = { count: this.#tally.total(), ...(this.#isRemoved ? { isRemoved: true } : {}) };
    send({ is: 'over', ending, hits, atMs });
  }

  async #runCycle({ changes, atMs, forMs, isLast }: FaultCycle): Promise<HealResult> {
    const { tag, journal, runtime, send } = this.#init;
    const { clock } = runtime;
    const { signal } = this.#abortController;
    const begunChanges: HostChange[] = [];
    let wasMade = false;
    this.#signalLog = journal.signalLogOf(tag);
    try {
      const prepared = await Promise.all(
        changes.map(async (change) => ({ change, steps: await Promise.all(change.make.map((action) => this.#prepare(action))) })),
      );
      await clock.until(atMs, signal);
      const fromMs = clock.nowMs();
      if (fromMs >= this.#leaseUntilMs) this.end(WITHDRAWALS.leaseExpired);
      signal.throwIfAborted();
      // The next cycle finds the container that has replaced this one.
      const hasTimeLeft = !isLast || (Number.isFinite(this.#endMs) && fromMs < this.#endMs);
      if (hasTimeLeft && this.#lastUndone !== null && changes.every(hasTargetExited)) return { is: 'healed' };
      journal.setBegun(tag, true);
      const madeChanges: HostChange[] = [];
      for (const { change, steps } of prepared) {
        if (hasTargetExited(change)) continue;
        begunChanges.push(change);
        if (change.kills !== undefined) this.#overlaps.announceKill(change.kills);
        this.#tally.add(change, steps[0]?.pid);
        if (await this.#make(change, steps)) madeChanges.push(change);
        else this.#tally.remove(change);
        signal.throwIfAborted();
      }
      if (madeChanges.length === 0) throw new Error('all target processes have already exited');
      wasMade = true;
      send({ is: 'made', atMs: clock.nowMs(), touched: madeChanges.map((change) => this.#describe(change)) });
      const untilMs = Math.min(this.#endMs, fromMs + forMs);
      if (isLast) this.#endMs = untilMs;
      await this.#hold(untilMs);
      await this.#takeLastReading();
      if (isLast && !(this.#tally.isAllLost && clock.nowMs() < untilMs)) this.end(null);
    } catch (error) {
      this.end(messageOf(error));
    }
    this.#tally.countLogged(this.#signalLog);
    const { signaled, workloads = [] } = this.#signalLog.state;
    if (wasMade || signaled.length + workloads.length > 0) this.#lastUndone = { changes: begunChanges, signalLog: this.#signalLog };
    const healResult = await undoAll(begunChanges, { ...withUndoTag(runtime, tag), signalLog: this.#signalLog });
    await this.#tally.countReleased(clock);
    this.#tally.endCycle();
    return healResult;
  }

  /** Returns false if a step failed because its process has just exited, as the short-lived workers of a database do. */
  async #make(change: HostChange, steps: readonly PreparedAction[]): Promise<boolean> {
    for (const step of steps) {
      this.#abortController.signal.throwIfAborted();
      try {
        await step.start();
      } catch (error) {
        if (hasTargetExited(change)) return false;
        throw error;
      }
    }
    return true;
  }

  /** Names the processes that were signaled, which may differ from those that the scout saw. */
  #describe({ what, make: [first] }: HostChange): string {
    const { state } = this.#signalLog;
    if (first === undefined || !('target' in first)) return state.partial?.what ?? what;
    const processes = `${first.target.name} (${describeProcesses(state.signaled)})`;
    return 'leaveDescriptors' in first ? `the limit of open files of ${processes}` : processes;
  }

  async #prepare(action: HostAction): Promise<PreparedAction> {
    const runtime = {
      ...withFaultTag(this.#init.runtime, this.#init.tag),
      signal: this.#abortController.signal,
      signalLog: this.#signalLog,
    };
    if ('removePods' in action) return { start: await preparePodRemoval(action.removePods, runtime) };
    if (!('hog' in action)) return { start: () => performAction(action, runtime) };
    // The OOM killer is the natural end of a memory leak.
    return prepareHog(action, runtime, () =>
      'bytes' in action.hog ? this.end('the hog process was killed, possibly by the OOM killer') : this.#endAsRemoved('the hog process'),
    );
  }

  #endAsRemoved(what: string): void {
    if (this.#abortController.signal.aborted) return;
    this.#isRemoved = true;
    this.end(`something else undid the fault on ${what}; check for a firewall reload, a supervisor or a cleanup job on that host`);
  }

  async #takeReading(signal: AbortSignal): Promise<void> {
    const removed = await this.#tally.read({ ...this.#init.runtime, signal, signalLog: this.#signalLog });
    if (removed !== null) this.#endAsRemoved(this.#describe(removed));
  }

  async #takeLastReading(): Promise<void> {
    const { clock } = this.#init.runtime;
    const timeout = new AbortController();
    const cancel = clock.at(clock.nowMs() + LAST_READING_MS_MAX, () => timeout.abort());
    await this.#takeReading(timeout.signal).finally(cancel);
  }

  /** The watchdog is exempt from the OOM killer only while it waits, because a restarted service would inherit the exemption. */
  async #hold(untilMs: number): Promise<void> {
    const score = readTextOrEmpty(OOM_SCORE);
    const isExempt = maybeSetOomScore('-1000');
    const { clock } = this.#init.runtime;
    const timeUp = new AbortController();
    const cancel = clock.at(untilMs, () => timeUp.abort());
    const signal = AbortSignal.any([timeUp.signal, this.#abortController.signal]);
    for (
      let stepMs = READING_INTERVAL_MS.first;
      !signal.aborted && !this.#tally.isAllLost;
      stepMs = Math.min(READING_INTERVAL_MS.max, 2 * stepMs)
    ) {
      await clock.until(clock.nowMs() + stepMs, signal);
      if (!signal.aborted) await this.#takeReading(signal);
    }
    cancel();
    if (isExempt) maybeSetOomScore(score);
  }
}

function hasTargetExited({ on }: HostChange): boolean {
  return on !== undefined && !isProcessRunning(on);
}
