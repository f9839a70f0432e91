// The watchdog: a process in its own session that owns one fault. It both applies and undoes the changes, in sequence,
// so an undo cannot overtake an apply. It heals without outside help when the fault's time is up, the lease expires,
// the scout's pipe closes, a signal arrives, or its own time to live ends. It does not depend on fault types or
// packages.

import { writeFileSync } from 'node:fs';
import type { Action, Change } from '../faults/fault.ts';
import type { Outcome } from '../goblin/types.ts';
import { perform } from './actions.ts';
import { prepareHog } from './hog.ts';
import type { Journal } from './journal.ts';
import { type Machine, marked, messageOf } from './machine.ts';
import { isRunning, textOf } from './processes.ts';
import { type Healing, undoAll } from './undo.ts';

/**
 * One on-period of a fault, whose changes are already in the journal. Times are on the monotonic clock, which all
 * processes of a host share.
 */
export interface Turn {
  readonly changes: readonly Change[];
  readonly atMs: number;
  readonly forMs: number;
  readonly isLast: boolean;
}

export type Order = { readonly turn: Turn } | { readonly leaseUntilMs: number } | { readonly heal: string };

export type Ending = Exclude<Outcome, { is: 'applied' }>;

/** `idle`: no changes are applied, and the watchdog is waiting for a cycle. */
export type Word =
  | { readonly is: 'idle' }
  | { readonly is: 'made'; readonly atMs: number }
  | { readonly is: 'over'; readonly ending: Ending; readonly atMs: number };

export interface WatchdogInit {
  readonly tag: string;
  readonly liveUntilMs: number;
  readonly journal: Journal;
  readonly machine: Machine;
  readonly say: (word: Word) => void;
}

const LEASE_LAPSED = "the scout's lease was not renewed";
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
  #onTurn: (turn: Turn | null) => void = () => undefined;
  #leaseUntilMs = 0;
  #cancelLapse: () => void = () => undefined;
  #wasMade = false;
  /** Why the fault ended early, or null if its time was up. */
  #why: string | null = null;

  constructor(init: WatchdogInit) {
    this.#init = init;
  }

  hear(order: Order): void {
    const { clock } = this.#init.machine;
    if ('turn' in order) this.#onTurn(order.turn);
    else if ('heal' in order) this.end(order.heal);
    else if (!this.#ending.signal.aborted) {
      this.#leaseUntilMs = order.leaseUntilMs;
      this.#cancelLapse();
      this.#cancelLapse = clock.at(order.leaseUntilMs, () => this.end(LEASE_LAPSED));
    }
  }

  /** Ends the fault. Only the first reason is kept. */
  end(why: string | null): void {
    if (this.#ending.signal.aborted) return;
    this.#why = why;
    this.#cancelLapse();
    this.#ending.abort();
    this.#onTurn(null);
  }

  async keep(): Promise<void> {
    const { tag, liveUntilMs, journal, machine, say } = this.#init;
    void machine.clock.until(liveUntilMs, this.#ending.signal).then(() => this.end("the watchdog's time to live expired"));
    let healing: Healing = { is: 'healed' };
    while (healing.is === 'healed' && !this.#ending.signal.aborted) {
      journal.setBegun(tag, false);
      const turn = await new Promise<Turn | null>((resolve) => {
        this.#onTurn = resolve;
        say({ is: 'idle' });
      });
      if (turn !== null) healing = await this.#play(turn);
    }
    if (healing.is === 'healed') journal.remove(tag);
    const why = this.#why;
    const ending: Ending = healing.is === 'stuck' || why === null ? healing : { is: this.#wasMade ? 'healed' : 'refused', why };
    say({ is: 'over', ending, atMs: machine.clock.nowMs() });
  }

  async #play({ changes, atMs, forMs, isLast }: Turn): Promise<Healing> {
    const { tag, journal, machine, say } = this.#init;
    const { clock } = machine;
    const { signal } = this.#ending;
    const begun: Change[] = [];
    try {
      const prepared = await Promise.all(
        changes.map(async (change) => ({ change, steps: await Promise.all(change.make.map((action) => this.#prepare(action))) })),
      );
      await clock.until(atMs, signal);
      const fromMs = clock.nowMs();
      if (fromMs >= this.#leaseUntilMs) this.end(LEASE_LAPSED);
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
      say({ is: 'made', atMs: clock.nowMs() });
      await this.#hold(fromMs + forMs);
      if (isLast) this.end(null);
    } catch (error) {
      this.end(messageOf(error));
    }
    return undoAll(begun, machine);
  }

  async #prepare(action: Action): Promise<() => void | Promise<void>> {
    const machine = { ...marked(this.#init.machine, this.#init.tag), signal: this.#ending.signal };
    if ('hog' in action) return prepareHog(action, machine, () => this.end('the hog process was killed, possibly by the OOM killer'));
    return () => perform(action, machine);
  }

  /** The watchdog is exempt from the OOM killer only while it starts nothing, because a restarted service would inherit the exemption. */
  async #hold(untilMs: number): Promise<void> {
    const score = textOf(OOM_SCORE);
    const isSpared = maybeSetOomScore('-1000');
    await this.#init.machine.clock.until(untilMs, this.#ending.signal);
    if (isSpared) maybeSetOomScore(score);
  }
}
