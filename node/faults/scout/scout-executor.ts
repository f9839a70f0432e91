// The fault executor of a scout. Shortly before a fault is due, it checks `scout.yaml`, starts a keeper and a watchdog,
// has the fault type compute the changes, and writes them to the journal. Only then are the changes sent to the
// watchdog, which applies them. The executor changes the host only to heal it after a watchdog has died. Within this
// file, rejections are thrown.

import { randomBytes } from 'node:crypto';
import { assert } from '../../base/assert.ts';
import { messageOf } from '../../base/errors.ts';
import { succeeds } from '../../base/results.ts';
import { type FaultOutcome, type FaultTask, type PeerContext, WITHDRAWALS } from '../../core/fault-injection.ts';
import type { Fault } from '../../plan/fault-types.ts';
import type { FaultRegistry, HostChange, HostFaultType, TargetService } from '../fault.ts';
import type { FaultExecutor } from '../scheduler/fault-executor.ts';
import { faultConflict, otherRunConflict } from './admission.ts';
import { policyViolationOf, unknownTypeMessage } from './fault-policy.ts';
import { changesOf } from './fault-targets.ts';
import { type HostRuntime, hostProbeOf, PROGRAM_MS_MAX } from './host-runtime.ts';
import type { FaultJournal } from './journal.ts';
import { type Keeper, startKeeper } from './keeper.ts';
import { healCommand, healTag, limitTouched } from './leftovers.ts';
import { isProcessRunning, processOf } from './processes.ts';
import { whyNotReady } from './recovery/service-state.ts';
import type { ScoutFile } from './scout-file.ts';
import { graceMsOf } from './undo.ts';
import type { FaultCycle, FinalOutcome, WatchdogHits } from './watchdog.ts';
import { startWatchdog, type WatchdogProcess } from './watchdog-process.ts';

export interface ScoutExecutorInit {
  readonly file: ScoutFile;
  readonly journal: FaultJournal;
  readonly runtime: HostRuntime;
  readonly loadTypes: () => Promise<FaultRegistry>;
}

interface AllowedFault {
  readonly type: HostFaultType<unknown>;
  readonly options: unknown;
}

interface Job {
  readonly task: FaultTask;
  readonly tag: string;
  /** Faults that are scheduled to end before this one starts, with promises of their completion. */
  readonly predecessors: ReadonlyMap<Job, Promise<void>>;
  /** Resolves once the fault is in the journal, or never will be. */
  readonly journaled: PromiseWithResolvers<void>;
  keeper: Keeper | null;
  watchdogProcess: WatchdogProcess | null;
  isApplied: boolean;
  cancelReason: string | null;
}

type OnOutcome = (outcome: FaultOutcome, atMs: number) => void;

/** Each job has a process, even while it is only waiting to start. */
const JOBS_MAX = 32;
/** Two dispatches for the same swarm time can differ locally by the error of the clock offset. */
const SAME_MOMENT_MS = 100;
/** Unless its entry has a `startTimeout`, a fault waits this long for a container that is restarting, and then ends early. */
const CONTAINER_RETURN_MS_MAX = 10_000;
const CONTAINER_POLL_MS = 500;

const newTag = (kind: 'quilt' | 'run'): string => `${kind}_${randomBytes(6).toString('hex')}`;

function throwIfRejected(reason: string | null): void {
  if (reason !== null) throw new Error(reason);
}

function withHits(ending: FinalOutcome, counted: WatchdogHits, { type, options }: AllowedFault): FinalOutcome {
  if (ending.is !== 'healed') return ending;
  // A plug-in that declares no unit counts nothing.
  const unit = type.hitUnitOf?.(options) ?? type.hitUnit ?? null;
  const [name] = type.scope(options).processes ?? [];
  const removal = Object.values(WITHDRAWALS).some((why) => ending.why?.startsWith(why)) ? { isRemoved: true } : {};
  return {
    ...ending,
    hits: { ...counted, ...removal, unit, ...(unit === null ? { count: null } : {}), ...(name === undefined ? {} : { process: name }) },
  };
}

export const createScoutExecutor = (init: ScoutExecutorInit): FaultExecutor => new ScoutExecutor(init);

class ScoutExecutor implements FaultExecutor {
  readonly healCommand: string;
  readonly #init: ScoutExecutorInit;
  /** Each job with the promise of its completion. */
  readonly #jobs = new Map<Job, Promise<void>>();
  readonly #claimTag = newTag('run');
  /** The services whose `ready` command has succeeded. */
  readonly #seenReady = new Set<string>();
  #hasClaim = false;
  #leaseUntilMs = 0;
  #closeReason: string | null = null;

  constructor(init: ScoutExecutorInit) {
    this.#init = init;
    this.healCommand = healCommand(init.journal);
  }

  async preflight(fault: Fault, peerContext: PeerContext): Promise<string | null> {
    try {
      const allowed = await this.#authorize(fault, peerContext);
      throwIfRejected((await allowed.type.missingPrerequisite?.(hostProbeOf(this.#init.runtime), allowed.options)) ?? null);
      await this.#computeChanges(allowed, { fault, peerContext, seed: 0 }, newTag('quilt'));
      return null;
    } catch (error) {
      return messageOf(error);
    }
  }

  apply(task: FaultTask, onOutcome: OnOutcome): void {
    const isEarlier = ({ atMs, fault }: FaultTask): boolean => atMs + fault.forMs <= task.atMs + SAME_MOMENT_MS;
    const predecessors = new Map([...this.#jobs].filter(([other]) => isEarlier(other.task)));
    const cancelReason = this.#jobs.size < JOBS_MAX ? this.#closeReason : `this scout is already handling ${JOBS_MAX} faults`;
    const job: Job = {
      task,
      tag: newTag('quilt'),
      predecessors,
      journaled: Promise.withResolvers(),
      keeper: null,
      watchdogProcess: null,
      isApplied: false,
      cancelReason,
    };
    const completion = this.#runJob(job, onOutcome)
      .catch(async (error) => ({ ending: await this.#recover(job, messageOf(error)), atMs: this.#init.runtime.clock.nowMs() }))
      .then(async ({ ending, atMs }) => {
        await job.keeper?.dismiss();
        this.#jobs.delete(job);
        job.journaled.resolve();
        onOutcome(ending, atMs);
      });
    this.#jobs.set(job, completion);
  }

  heal(id: string, reason: string): void {
    for (const job of this.#jobs.keys()) {
      if (job.task.id !== id) continue;
      job.cancelReason = reason;
      job.watchdogProcess?.send({ heal: reason });
    }
  }

  renew(untilMs: number): void {
    if (untilMs === this.#leaseUntilMs) return;
    // JSON cannot represent Infinity.
    this.#leaseUntilMs = Math.max(0, Math.min(untilMs, Number.MAX_SAFE_INTEGER));
    for (const { watchdogProcess } of this.#jobs.keys()) watchdogProcess?.send({ leaseUntilMs: this.#leaseUntilMs });
  }

  async close(): Promise<void> {
    this.#closeReason = WITHDRAWALS.shutdown;
    for (const { task } of this.#jobs.keys()) this.heal(task.id, this.#closeReason);
    await Promise.all(this.#jobs.values());
    // A claim that cannot be removed expires when its process exits.
    if (this.#hasClaim) succeeds(() => this.#init.journal.remove(this.#claimTag));
  }

  async #authorize(fault: Fault, { runId }: PeerContext): Promise<AllowedFault> {
    const { file, journal, loadTypes } = this.#init;
    const type = (await loadTypes()).get(fault.type);
    if (type === undefined) throw new Error(unknownTypeMessage(fault.type));
    throwIfRejected(policyViolationOf(file, fault, type));
    assert(type.actor === 'scout', 'faults of other actors were rejected above');
    throwIfRejected(process.platform === 'linux' ? otherRunConflict(journal.records(), runId) : 'faults on a host need Linux');
    return { type, options: type.options.parse(fault.options) };
  }

  async #computeChanges(
    { type, options }: AllowedFault,
    { fault, peerContext, seed }: Omit<FaultTask, 'id' | 'atMs'>,
    tag: string,
  ): Promise<readonly HostChange[]> {
    const { file, journal, runtime } = this.#init;
    const changes = await changesOf(type, options, {
      ...peerContext,
      host: hostProbeOf(runtime),
      file,
      tag,
      forMs: fault.forMs,
      seed,
      journalFolder: journal.folder,
    });
    if (!changes.ok)
      throw new Error(changes.problems.map(({ message, hint }) => (hint === undefined ? message : `${message}: ${hint}`)).join('; '));
    await Promise.all((changes.value[0]?.services ?? []).map((service) => this.#tryReady(service)));
    return changes.value;
  }

  /** A `ready` command that never succeeds would leave the fault stuck. Its failure proves nothing during another fault. */
  async #tryReady(service: TargetService): Promise<void> {
    const { journal, runtime } = this.#init;
    const { name, definition } = service;
    const isDisturbed = (): boolean => journal.records().some(({ kind, tag }) => kind === 'fault' && journal.hasBegun(tag));
    if (definition.ready === undefined || this.#seenReady.has(name) || isDisturbed()) return;
    const failure = await whyNotReady(service, runtime);
    if (failure === null) this.#seenReady.add(name);
    else if (!isDisturbed())
      throw new Error(
        `${name} is not ready even before the fault (${failure}): repair it, or correct processes.${name}.ready in scout.yaml`,
      );
  }

  /** If this throws, the watchdog is no longer running. */
  async #runJob(job: Job, onOutcome: OnOutcome): Promise<{ ending: FinalOutcome; atMs: number }> {
    const { journal, runtime } = this.#init;
    const { fault, atMs, peerContext } = job.task;
    const allowed = await this.#authorize(fault, peerContext);
    throwIfRejected((await allowed.type.missingPrerequisite?.(hostProbeOf(runtime), allowed.options)) ?? job.cancelReason);
    this.#claim(peerContext.runId);
    job.keeper = await startKeeper(job.tag, journal.folder, runtime);
    const watchdogProcess = await startWatchdog(job.tag, journal.folder, atMs + fault.forMs + PROGRAM_MS_MAX, runtime);
    job.watchdogProcess = watchdogProcess;
    watchdogProcess.send(job.cancelReason === null ? { leaseUntilMs: this.#leaseUntilMs } : { heal: job.cancelReason });
    const dutyCycle = allowed.type.dutyCycle?.(allowed.options) ?? { onMs: fault.forMs, offMs: 0 };
    const cycles = cyclesOf(job.task, dutyCycle, runtime.clock.nowMs);
    let changes: readonly HostChange[] = [];
    for await (const message of watchdogProcess.messages) {
      if (message.is === 'over') {
        // A cycle may have been journaled just as the watchdog exited.
        if (message.ending.is !== 'stuck') await healTag(journal, job.tag, runtime);
        return { ending: withHits(message.ending, message.hits, allowed), atMs: message.atMs };
      }
      if (message.is === 'made') {
        const graceMs = graceMsOf(changes);
        if (!job.isApplied)
          onOutcome({ is: 'applied', touched: limitTouched(message.touched), ...(graceMs > 0 ? { graceMs } : {}) }, message.atMs);
        job.isApplied = true;
        continue;
      }
      try {
        changes = await this.#writeCycle(job, allowed, watchdogProcess);
        watchdogProcess.send({ turn: { changes, ...cycles.next().value } });
      } catch (error) {
        watchdogProcess.send({ heal: messageOf(error) });
      }
    }
    throw new Error('its watchdog died');
  }

  /** Writes the claim before checking for others, so that of two concurrent scouts at least one sees the other. */
  #claim(runId: string): void {
    const { journal } = this.#init;
    if (this.#hasClaim) return;
    journal.write(this.#claimTag, processOf(process.pid), { runId, name: '', changes: [] });
    const other = otherRunConflict(journal.records(), runId);
    if (other !== null) journal.remove(this.#claimTag);
    throwIfRejected(other);
    this.#hasClaim = true;
  }

  /** A fault in the network of a container follows it through a restart. */
  async #writeCycle(job: Job, allowed: AllowedFault, watchdogProcess: WatchdogProcess): Promise<readonly HostChange[]> {
    const { clock } = this.#init.runtime;
    const { within } = allowed.type.scope(allowed.options);
    if (!job.isApplied || within === undefined) return this.#writeInOrder(job, allowed, watchdogProcess);
    const waitMs = this.#init.file.processes[within]?.startTimeout ?? CONTAINER_RETURN_MS_MAX;
    const untilMs = Math.min(clock.nowMs() + waitMs, job.task.atMs + job.task.fault.forMs - CONTAINER_POLL_MS);
    for (;;) {
      try {
        return await this.#writeInOrder(job, allowed, watchdogProcess);
      } catch (error) {
        if (clock.nowMs() >= untilMs || !isProcessRunning(watchdogProcess.watchdog))
          throw new Error(`it ended early, because the container or pod has stopped and its network is gone (${messageOf(error)})`);
        await clock.until(clock.nowMs() + CONTAINER_POLL_MS);
      }
    }
  }

  /** If an earlier fault conflicts, retries after that fault has been healed, so this one starts slightly late. */
  async #writeInOrder(job: Job, allowed: AllowedFault, watchdogProcess: WatchdogProcess): Promise<readonly HostChange[]> {
    await Promise.all([...job.predecessors.keys()].map(({ journaled }) => journaled.promise));
    try {
      return await this.#journalChanges(job, allowed, watchdogProcess);
    } catch (error) {
      if (job.predecessors.size === 0) throw error;
      await Promise.all(job.predecessors.values());
      return await this.#journalChanges(job, allowed, watchdogProcess);
    } finally {
      job.journaled.resolve();
    }
  }

  async #journalChanges({ task, tag }: Job, allowed: AllowedFault, { watchdog }: WatchdogProcess): Promise<readonly HostChange[]> {
    const { file, journal } = this.#init;
    // Read the journal first: a fault that is healed while the type inspects the host has still affected what the type saw.
    const recordsBefore = journal.records();
    const changes = await this.#computeChanges(allowed, task, tag);
    const conflict = (records = journal.records()): string | null => faultConflict(records, tag, changes, file.allow.maxConcurrent);
    throwIfRejected(conflict(recordsBefore) ?? conflict());
    journal.write(tag, watchdog, { runId: task.peerContext.runId, name: task.fault.name, changes });
    // Another scout of this run may have written concurrently.
    throwIfRejected(conflict());
    return changes;
  }

  async #recover({ tag, watchdogProcess, isApplied }: Job, reason: string): Promise<FinalOutcome> {
    const { journal, runtime } = this.#init;
    if (watchdogProcess === null) return { is: 'refused', why: reason };
    try {
      const healResult = await healTag(journal, tag, runtime);
      if (healResult.is === 'stuck') return healResult;
      return isApplied ? { ...healResult, why: reason } : { is: 'refused', why: reason };
    } catch (error) {
      return { is: 'stuck', why: `${reason}, and ${messageOf(error)}`, commands: [this.healCommand] };
    }
  }
}

/** Cycles stay on a fixed schedule so that hosts flap in sync. A slow host skips the cycles that it missed. */
function* cyclesOf(
  { atMs, fault }: FaultTask,
  { onMs, offMs }: { onMs: number; offMs: number },
  nowMs: () => number,
): Generator<Omit<FaultCycle, 'changes'>, never> {
  const periodMs = onMs + offMs;
  const lastCycle = Math.ceil(fault.forMs / Math.max(1, periodMs)) - 1;
  for (let cycle = 0; ; cycle = Math.min(lastCycle, Math.max(cycle + 1, Math.round((nowMs() - atMs) / periodMs))))
    yield { atMs: atMs + cycle * periodMs, forMs: Math.min(onMs, fault.forMs - cycle * periodMs), isLast: cycle >= lastCycle };
}
