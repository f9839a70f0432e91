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
import { isRunning, readTextOrEmpty } from './processes.ts';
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
  readonly liveUntilMs: number;
  readonly journal: FaultJournal;
  readonly machine: HostRuntime;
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
  readonly #ending = new AbortController();
  #onCycle: (turn: FaultCycle | null) => void = () => undefined;
  #leaseUntilMs = 0;
  #cancelLeaseTimer: () => void = () => undefined;
  #wasMade = false;
  /** Why the fault ended early, or null if its time was up. */
  #why: string | null = null;

  constructor(init: WatchdogInit) {
    this.#init = init;
  }

  handleCommand(command: WatchdogCommand): void {
    const { clock } = this.#init.machine;
    if ('turn' in command) this.#onCycle(command.turn);
    else if ('heal' in command) this.end(command.heal);
    else if (!this.#ending.signal.aborted) {
      this.#leaseUntilMs = command.leaseUntilMs;
      this.#cancelLeaseTimer();
      this.#cancelLeaseTimer = clock.at(command.leaseUntilMs, () => this.end(LEASE_EXPIRED));
    }
  }

  /** Ends the fault. Only the first reason is kept. */
  end(why: string | null): void {
    if (this.#ending.signal.aborted) return;
    this.#why = why;
    this.#cancelLeaseTimer();
    this.#ending.abort();
    this.#onCycle(null);
  }

  async run(): Promise<void> {
    const { tag, liveUntilMs, journal, machine, send } = this.#init;
    void machine.clock.until(liveUntilMs, this.#ending.signal).then(() => this.end("the watchdog's time to live expired"));
    let healing: HealResult = { is: 'healed' };
    while (healing.is === 'healed' && !this.#ending.signal.aborted) {
      journal.setBegun(tag, false);
      const turn = await new Promise<FaultCycle | null>((resolve) => {
        this.#onCycle = resolve;
        send({ is: 'idle' });
      });
      if (turn !== null) healing = await this.#runCycle(turn);
    }
    if (healing.is === 'healed') journal.remove(tag);
    const why = this.#why;
    const ending: FinalOutcome = healing.is === 'stuck' || why === null ? healing : { is: this.#wasMade ? 'healed' : 'refused', why };
    send({ is: 'over', ending, atMs: machine.clock.nowMs() });
  }

  async #runCycle({ changes, atMs, forMs, isLast }: FaultCycle): Promise<HealResult> {
    const { tag, journal, machine, send } = this.#init;
    const { clock } = machine;
    const { signal } = this.#ending;
    const begun: HostChange[] = [];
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
        if (change.on !== undefined && !isRunning(change.on)) continue;
        begun.push(change);
        for (const step of steps) {
          await step();
          signal.throwIfAborted();
        }
      }
      if (begun.length === 0) throw new Error('all target processes have already exited');
      this.#wasMade = true;
      send({ is: 'made', atMs: clock.nowMs() });
      await this.#hold(fromMs + forMs);
      if (isLast) this.end(null);
    } catch (error) {
      this.end(messageOf(error));
    }
    return undoAll(begun, machine);
  }

  async #prepare(action: HostAction): Promise<() => void | Promise<void>> {
    const machine = { ...withFaultTag(this.#init.machine, this.#init.tag), signal: this.#ending.signal };
    if ('hog' in action) return prepareHog(action, machine, () => this.end('the hog process was killed, possibly by the OOM killer'));
    return () => performAction(action, machine);
  }

  /** The watchdog is exempt from the OOM killer only while it starts nothing, because a restarted service would inherit the exemption. */
  async #hold(untilMs: number): Promise<void> {
    const score = readTextOrEmpty(OOM_SCORE);
    const isExempt = maybeSetOomScore('-1000');
    await this.#init.machine.clock.until(untilMs, this.#ending.signal);
    if (isExempt) maybeSetOomScore(score);
  }
}
