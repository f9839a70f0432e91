// The watchdog: a process in its own session that owns one fault. It both applies and undoes the changes, in sequence,
// so an undo cannot overtake an apply. It heals without outside help when the fault's time is up, the lease expires,
// the scout's pipe closes, a signal arrives, or its own time to live ends. It does not depend on fault types or
// packages.

import { writeFileSync } from 'node:fs';
import type { FaultOutcome } from '../../core/fault-injection.ts';
import type { HostAction, HostChange } from '../fault.ts';
import { performAction } from './actions.ts';
import { prepareHog } from './hog.ts';
import { type HostRuntime, messageOf, withFaultTag } from './host-runtime.ts';
import type { FaultJournal } from './journal.ts';
import { isProcessRunning, readTextOrEmpty } from './processes.ts';
import { type HealResult, undoAll } from './undo.ts';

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

/** `idle`: no changes are applied, and the watchdog is waiting for a cycle. */
export type WatchdogMessage =
  | { readonly is: 'idle' }
  | { readonly is: 'made'; readonly atMs: number }
  | { readonly is: 'over'; readonly ending: FinalOutcome; readonly atMs: number };

export interface WatchdogInit {
  readonly tag: string;
  readonly deadlineMs: number;
  readonly journal: FaultJournal;
  readonly runtime: HostRuntime;
  readonly send: (message: WatchdogMessage) => void;
}

const LEASE_EXPIRED = "the scout's lease was not renewed";
const OOM_SCORE = '/proc/self/oom_score_adj';

/** Lowering the score needs a privilege that not every scout has. */
function maybeSetOomScore(score: string): boolean {
  try {
    writeFileSync(OOM_SCORE, score);
    return true;
  } catch {
    return false;
  }
}

export class Watchdog {
  readonly #init: WatchdogInit;
  readonly #abortController = new AbortController();
  #onCycle: (cycle: FaultCycle | null) => void = () => undefined;
  #leaseUntilMs = 0;
  #cancelLeaseTimer: () => void = () => undefined;
  #wasApplied = false;
  /** Why the fault ended early, or null if its time was up. */
  #endReason: string | null = null;

  constructor(init: WatchdogInit) {
    this.#init = init;
  }

  handleCommand(command: WatchdogCommand): void {
    const { clock } = this.#init.runtime;
    if ('turn' in command) this.#onCycle(command.turn);
    else if ('heal' in command) this.end(command.heal);
    else if (!this.#abortController.signal.aborted) {
      this.#leaseUntilMs = command.leaseUntilMs;
      this.#cancelLeaseTimer();
      this.#cancelLeaseTimer = clock.at(command.leaseUntilMs, () => this.end(LEASE_EXPIRED));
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
    if (healResult.is === 'healed') journal.remove(tag);
    const why = this.#endReason;
    const ending: FinalOutcome =
      healResult.is === 'stuck' || why === null ? healResult : { is: this.#wasApplied ? 'healed' : 'refused', why };
    send({ is: 'over', ending, atMs: runtime.clock.nowMs() });
  }

  async #runCycle({ changes, atMs, forMs, isLast }: FaultCycle): Promise<HealResult> {
    const { tag, journal, runtime, send } = this.#init;
    const { clock } = runtime;
    const { signal } = this.#abortController;
    const begunChanges: HostChange[] = [];
    try {
      const prepared = await Promise.all(
        changes.map(async (change) => ({ change, steps: await Promise.all(change.make.map((action) => this.#prepare(action))) })),
      );
      await clock.until(atMs, signal);
      const fromMs = clock.nowMs();
      if (fromMs >= this.#leaseUntilMs) this.end(LEASE_EXPIRED);
      signal.throwIfAborted();
      journal.setBegun(tag, true);
      for (const { change, steps } of prepared) {
        if (change.on !== undefined && !isProcessRunning(change.on)) continue;
        begunChanges.push(change);
        for (const step of steps) {
          await step();
          signal.throwIfAborted();
        }
      }
      if (begunChanges.length === 0) throw new Error('all target processes have already exited');
      this.#wasApplied = true;
      send({ is: 'made', atMs: clock.nowMs() });
      await this.#hold(fromMs + forMs);
      if (isLast) this.end(null);
    } catch (error) {
      this.end(messageOf(error));
    }
    return undoAll(begunChanges, runtime);
  }

  async #prepare(action: HostAction): Promise<() => void | Promise<void>> {
    const runtime = { ...withFaultTag(this.#init.runtime, this.#init.tag), signal: this.#abortController.signal };
    if ('hog' in action) return prepareHog(action, runtime, () => this.end('the hog process was killed, possibly by the OOM killer'));
    return () => performAction(action, runtime);
  }

  /** The watchdog is exempt from the OOM killer only while it starts nothing, because a restarted service would inherit the exemption. */
  async #hold(untilMs: number): Promise<void> {
    const score = readTextOrEmpty(OOM_SCORE);
    const isExempt = maybeSetOomScore('-1000');
    await this.#init.runtime.clock.until(untilMs, this.#abortController.signal);
    if (isExempt) maybeSetOomScore(score);
  }
}
