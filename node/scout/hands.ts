// The fault executor of a scout. Shortly before a fault is due, it checks `scout.yaml`, starts a watchdog, has the
// fault type compute the changes, and writes them to the journal. Only then are the changes sent to the watchdog, which
// applies them. The executor changes the host only to heal it after a watchdog has died. Within this file, rejections
// are thrown.

import { randomBytes } from 'node:crypto';
import { assert } from '../base/assert.ts';
import type { Change, FaultRegistry, HostFault } from '../faults/fault.ts';
import type { Hands } from '../goblin/hands.ts';
import type { Outcome, Surroundings, Task } from '../goblin/types.ts';
import type { Fault } from '../plan/fault-types.ts';
import { clashIn, otherRunIn } from './admission.ts';
import type { ScoutFile } from './allow-file.ts';
import { refusalOf } from './allowance.ts';
import type { Journal } from './journal.ts';
import { type Leash, startWatchdog } from './leash.ts';
import { healCommand, healTag, touchedBy } from './leftovers.ts';
import { hostOf, type Machine, messageOf, PROGRAM_MS_MAX } from './machine.ts';
import { processOf } from './processes.ts';
import type { Ending, Turn } from './watchdog.ts';

export interface HandsInit {
  readonly file: ScoutFile;
  readonly journal: Journal;
  readonly machine: Machine;
  readonly loadTypes: () => Promise<FaultRegistry>;
}

interface Allowed {
  readonly type: HostFault<unknown>;
  readonly options: unknown;
}

interface Job {
  readonly task: Task;
  readonly tag: string;
  /** Faults that are scheduled to end before this one starts, with promises of their completion. */
  readonly earlier: ReadonlyMap<Job, Promise<void>>;
  /** Resolves once the fault is in the journal, or never will be. */
  readonly written: PromiseWithResolvers<void>;
  leash: Leash | null;
  isApplied: boolean;
  calledOff: string | null;
}

type Tell = (outcome: Outcome, atMs: number) => void;

/** Each job has a process, even while it is only waiting to start. */
const JOBS_MAX = 32;
/** Two dispatches for the same swarm time can differ locally by the error of the clock offset. */
const SAME_MOMENT_MS = 100;

const newTag = (kind: 'quilt' | 'run'): string => `${kind}_${randomBytes(6).toString('hex')}`;

function refuseFor(why: string | null): void {
  if (why !== null) throw new Error(why);
}

export const openHands = (init: HandsInit): Hands => new ScoutHands(init);

class ScoutHands implements Hands {
  readonly #init: HandsInit;
  /** Each job with the promise of its completion. */
  readonly #jobs = new Map<Job, Promise<void>>();
  readonly #claimTag = newTag('run');
  #hasClaim = false;
  #leaseUntilMs = 0;
  #closed: string | null = null;

  constructor(init: HandsInit) {
    this.#init = init;
  }

  async refusal(fault: Fault, surroundings: Surroundings): Promise<string | null> {
    try {
      const allowed = await this.#allowed(fault, surroundings);
      refuseFor(await allowed.type.lacks(hostOf(this.#init.machine), allowed.options));
      await this.#changes(allowed, { fault, surroundings, seed: 0 }, newTag('quilt'));
      return null;
    } catch (error) {
      return messageOf(error);
    }
  }

  carryOut(task: Task, tell: Tell): void {
    const isEarlier = ({ atMs, fault }: Task): boolean => atMs + fault.forMs <= task.atMs + SAME_MOMENT_MS;
    const earlier = new Map([...this.#jobs].filter(([other]) => isEarlier(other.task)));
    const calledOff = this.#jobs.size < JOBS_MAX ? this.#closed : `this scout is already handling ${JOBS_MAX} faults`;
    const job: Job = { task, tag: newTag('quilt'), earlier, written: Promise.withResolvers(), leash: null, isApplied: false, calledOff };
    const end = this.#follow(job, tell)
      .catch(async (error) => ({ ending: await this.#salvage(job, messageOf(error)), atMs: this.#init.machine.clock.nowMs() }))
      .then(({ ending, atMs }) => {
        this.#jobs.delete(job);
        job.written.resolve();
        tell(ending, atMs);
      });
    this.#jobs.set(job, end);
  }

  heal(id: string, why: string): void {
    for (const job of this.#jobs.keys()) {
      if (job.task.id !== id) continue;
      job.calledOff = why;
      job.leash?.send({ heal: why });
    }
  }

  renew(untilMs: number): void {
    if (untilMs === this.#leaseUntilMs) return;
    // JSON cannot represent Infinity.
    this.#leaseUntilMs = Math.max(0, Math.min(untilMs, Number.MAX_SAFE_INTEGER));
    for (const { leash } of this.#jobs.keys()) leash?.send({ leaseUntilMs: this.#leaseUntilMs });
  }

  async close(): Promise<void> {
    this.#closed = 'the scout is shutting down';
    for (const { task } of this.#jobs.keys()) this.heal(task.id, this.#closed);
    await Promise.all(this.#jobs.values());
    try {
      if (this.#hasClaim) this.#init.journal.remove(this.#claimTag);
    } catch {
      // A claim expires anyway when its process exits.
    }
  }

  async #allowed(fault: Fault, { runId }: Surroundings): Promise<Allowed> {
    const { file, journal, loadTypes } = this.#init;
    const type = (await loadTypes()).get(fault.type);
    if (type === undefined)
      throw new Error(`this scout does not support the fault ${fault.type}: install the same version of quilt-swarm as on the swarm`);
    refuseFor(refusalOf(file, fault, type));
    assert(type.actor === 'scout', 'faults of other actors were rejected above');
    refuseFor(process.platform === 'linux' ? otherRunIn(journal.pages(), runId) : 'faults on a host need Linux');
    return { type, options: type.options.parse(fault.options) };
  }

  async #changes(
    { type, options }: Allowed,
    { fault, surroundings, seed }: Omit<Task, 'id' | 'atMs'>,
    tag: string,
  ): Promise<readonly Change[]> {
    const { file, machine } = this.#init;
    const changes = await type.changes(options, { ...surroundings, host: hostOf(machine), file, tag, forMs: fault.forMs, seed });
    if (changes.ok) return changes.value;
    throw new Error(changes.problems.map(({ message, hint }) => (hint === undefined ? message : `${message}: ${hint}`)).join('; '));
  }

  /** If this throws, the watchdog is no longer running. */
  async #follow(job: Job, tell: Tell): Promise<{ ending: Ending; atMs: number }> {
    const { journal, machine } = this.#init;
    const { fault, atMs, surroundings } = job.task;
    const allowed = await this.#allowed(fault, surroundings);
    refuseFor((await allowed.type.lacks(hostOf(machine), allowed.options)) ?? job.calledOff);
    this.#claim(surroundings.runId);
    const leash = await startWatchdog(job.tag, journal.folder, atMs + fault.forMs + PROGRAM_MS_MAX, machine);
    job.leash = leash;
    leash.send(job.calledOff === null ? { leaseUntilMs: this.#leaseUntilMs } : { heal: job.calledOff });
    const rhythm = allowed.type.rhythm?.(allowed.options) ?? { onMs: fault.forMs, offMs: 0 };
    const times = turnsOf(job.task, rhythm, machine.clock.nowMs);
    let changes: readonly Change[] = [];
    for await (const word of leash.words) {
      if (word.is === 'over') {
        // A cycle may have been journaled just as the watchdog exited.
        if (word.ending.is !== 'stuck') await healTag(journal, job.tag, machine);
        return word;
      }
      if (word.is === 'made') {
        if (!job.isApplied) tell({ is: 'applied', touched: touchedBy(changes) }, word.atMs);
        job.isApplied = true;
        continue;
      }
      try {
        changes = await this.#writeInOrder(job, allowed, leash);
        leash.send({ turn: { changes, ...times.next().value } });
      } catch (error) {
        leash.send({ heal: messageOf(error) });
      }
    }
    throw new Error('its watchdog died');
  }

  /** Writes the claim before checking for others, so that of two concurrent scouts at least one sees the other. */
  #claim(runId: string): void {
    const { journal } = this.#init;
    if (this.#hasClaim) return;
    journal.write(this.#claimTag, processOf(process.pid), { runId, name: '', changes: [] });
    const other = otherRunIn(journal.pages(), runId);
    if (other !== null) journal.remove(this.#claimTag);
    refuseFor(other);
    this.#hasClaim = true;
  }

  /** If an earlier fault conflicts, retries after that fault has been healed, so this one starts slightly late. */
  async #writeInOrder(job: Job, allowed: Allowed, leash: Leash): Promise<readonly Change[]> {
    await Promise.all([...job.earlier.keys()].map(({ written }) => written.promise));
    try {
      return await this.#writeDown(job, allowed, leash);
    } catch (error) {
      if (job.earlier.size === 0) throw error;
      await Promise.all(job.earlier.values());
      return await this.#writeDown(job, allowed, leash);
    } finally {
      job.written.resolve();
    }
  }

  async #writeDown({ task, tag }: Job, allowed: Allowed, { watchdog }: Leash): Promise<readonly Change[]> {
    const { file, journal } = this.#init;
    // Read the journal first: a fault that is healed while the type inspects the host has still affected what the type saw.
    const before = journal.pages();
    const changes = await this.#changes(allowed, task, tag);
    const clash = (pages = journal.pages()): string | null => clashIn(pages, tag, changes, file.allow.atOnce);
    refuseFor(clash(before) ?? clash());
    journal.write(tag, watchdog, { runId: task.surroundings.runId, name: task.fault.name, changes });
    // Another scout of this run may have written concurrently.
    refuseFor(clash());
    return changes;
  }

  async #salvage({ tag, leash, isApplied }: Job, why: string): Promise<Ending> {
    const { journal, machine } = this.#init;
    if (leash === null) return { is: 'refused', why };
    try {
      const healing = await healTag(journal, tag, machine);
      return healing.is === 'stuck' ? healing : { is: isApplied ? 'healed' : 'refused', why };
    } catch (error) {
      return { is: 'stuck', why: `${why}, and ${messageOf(error)}`, commands: [healCommand(journal)] };
    }
  }
}

/** Cycles stay on a fixed schedule so that hosts flap in sync. A slow host skips the cycles that it missed. */
function* turnsOf(
  { atMs, fault }: Task,
  { onMs, offMs }: { onMs: number; offMs: number },
  nowMs: () => number,
): Generator<Omit<Turn, 'changes'>, never> {
  const everyMs = onMs + offMs;
  const last = Math.ceil(fault.forMs / Math.max(1, everyMs)) - 1;
  for (let turn = 0; ; turn = Math.min(last, Math.max(turn + 1, Math.round((nowMs() - atMs) / everyMs))))
    yield { atMs: atMs + turn * everyMs, forMs: Math.min(onMs, fault.forMs - turn * everyMs), isLast: turn >= last };
}
