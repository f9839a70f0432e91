// Heals faults from the journal alone, without a swarm, a scenario or the fault type: after a reboot, after the scout
// and its watchdog were both killed, or on an operator's request. A fault is never undone while its watchdog is
// running. The watchdog is first asked to exit, and killed if it does not.

import { rm } from 'node:fs/promises';
import { fail, messageOf, ok, type Result, tryOr } from '../../base/errors.ts';
import { bootId } from '../../base/programs/boot-id.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { healingMsMax } from '../../core/fault-injection.ts';
import type { HostChange } from '../fault.ts';
import { isCheckMet } from './actions.ts';
import { type HostRuntime, PROGRAM_MS_MAX, pollUntil, UNDO_TAG_VARIABLE, withUndoTag } from './host-runtime.ts';
import { type FaultJournal, type JournalEntry, type JournalRecord, networkNamespaceOf, pidNamespaceOf } from './journal.ts';
import { networkPathOf } from './network-namespaces.ts';
import { allPids, environmentVariableOf, FAULT_TAG_VARIABLE, type FoundProcess, isProcessRunning, trySignal } from './processes.ts';
import { Overlaps } from './recovery/overlaps.ts';
import type { HealResult } from './recovery/service-recovery.ts';
import { type ServiceRuntime, signalLogAfterReboot } from './services.ts';
import type { SignalLog } from './signal-log.ts';
import { confirmAll, graceMsOf, undoAll } from './undo.ts';

export interface LeftoverFault {
  readonly name: string;
  readonly runId: string;
  readonly touched: readonly string[];
  readonly outcome: HealResult;
}

/** Called before the healing of a fault that may have to wait for a service to shut down. */
export type OnShutdownWait = (name: string, wait: { readonly touched: readonly string[]; readonly graceMs: number }) => void;

/** While the kernel is loading a program, its tag cannot be read from its environment. */
const RECHECK_MS = 100;
const TOUCHED_MAX = 16;
/** The host's own namespace, which exists even if a container cannot see it (PROC_PID_INIT_INO). */
const INITIAL_PID_NAMESPACE = 'pid:[4026531836]';

const healingMsOf = (entry: JournalEntry | null | undefined): number => healingMsMax(graceMsOf(entry?.changes ?? []));

export function limitTouched(all: readonly string[]): readonly string[] {
  return all.length <= TOUCHED_MAX ? all : [...all.slice(0, TOUCHED_MAX - 1), `and ${all.length - TOUCHED_MAX + 1} more`];
}

/**
 * With `orphans`, heals only faults that have lost their watchdog or scout and are reachable from this network namespace.
 * With a tag, heals only that fault.
 */
export async function healLeftovers(
  journal: FaultJournal,
  runtime: HostRuntime,
  scope: 'orphans' | 'all' | { readonly tag: string },
  onWait?: OnShutdownWait,
): Promise<Result<LeftoverFault[]>> {
  try {
    const records = journal.records();
    // A read-only disk must not prevent healing.
    await Promise.allSettled(records.filter(({ kind, owner }) => kind !== 'fault' && owner === null).map(({ path }) => rm(path)));
    const hasScout = ({ network }: JournalEntry): boolean =>
      records.some(({ kind, owner, entry }) => kind === 'claim' && owner !== null && entry?.network === network);
    const isOrphan = ({ owner, entry }: JournalRecord): boolean =>
      entry === null
        ? owner === null
        : (owner === null || !hasScout(entry)) && otherNamespacePathOf(entry) === null && !isInOtherPidNamespace(entry);
    const healing = records
      .filter((record) => record.kind === 'fault' && (scope === 'orphans' ? isOrphan(record) : scope === 'all' || scope.tag === record.tag))
      .map(async ({ tag, owner, entry }): Promise<LeftoverFault> => {
        const { name = tag, runId = '', changes = [] } = entry ?? {};
        const touched = limitTouched(changes.map(({ what }) => what));
        if (graceMsOf(changes) > 0) onWait?.(name, { touched, graceMs: graceMsOf(changes) });
        if (owner !== null && environmentVariableOf(owner.pid, FAULT_TAG_VARIABLE) === tag)
          await stopWatchdog(owner, healingMsOf(entry), runtime);
        return { name, runId, touched, outcome: await healTag(journal, tag, runtime) };
      });
    return ok(await Promise.all(healing));
  } catch (error) {
    return fail({ code: 'QUILT_JOURNAL', message: messageOf(error), hint: 'run heal as the same user as the scout' });
  }
}

async function stopWatchdog(watchdog: FoundProcess, withinMs: number, { clock }: HostRuntime): Promise<void> {
  trySignal(watchdog, 'SIGTERM');
  trySignal(watchdog, 'SIGCONT');
  if (!(await pollUntil(clock, withinMs, () => !isProcessRunning(watchdog)))) trySignal(watchdog, 'SIGKILL');
}

/** Heals a fault whose watchdog has exited. Waits if another process is already healing it. */
export async function healTag(journal: FaultJournal, tag: string, runtime: HostRuntime): Promise<HealResult> {
  let outcome: HealResult | null = null;
  const findRecord = () => journal.records().find((each) => each.tag === tag && each.kind === 'fault');
  await pollUntil(runtime.clock, healingMsOf(findRecord()?.entry), async () => {
    const record = findRecord();
    outcome = record === undefined ? { is: 'healed' } : await maybeHeal(journal, record, runtime);
    return outcome !== null;
  });
  return outcome ?? { is: 'stuck', why: 'another process is healing it and has not finished', commands: [healCommand(journal)] };
}

export const healCommand = ({ folder }: FaultJournal): string =>
  shellJoin('env', `QUILT_JOURNAL=${folder}`, 'quilt-swarm', 'heal', '--here');

async function maybeHeal(journal: FaultJournal, record: JournalRecord, runtime: HostRuntime): Promise<HealResult | null> {
  const { tag, path, entry, owner } = record;
  if (owner !== null) return null;
  if (entry === null) {
    const why = `${path} is corrupt, from another version, or writable by other users: undo the listed changes manually, then delete it`;
    return { is: 'stuck', why, commands: [shellJoin('cat', path)] };
  }
  const network = otherNamespacePathOf(entry);
  if (network !== null)
    return {
      is: 'stuck',
      why: 'it is in another network namespace',
      commands: [`${shellJoin('nsenter', `--net=${network}`)} ${healCommand(journal)}`],
    };
  if (isInOtherPidNamespace(entry))
    return {
      is: 'stuck',
      why: `its processes are in another PID namespace (${entry.pids}): heal it there`,
      commands: [healCommand(journal)],
    };
  const unlock = await journal.tryTakeOver(record);
  if (unlock === null) return null;
  const outcome = await undoRemaining(journal, tag, entry, withUndoTag(runtime, tag)).finally(unlock);
  if (outcome.is === 'healed') journal.remove(tag);
  else journal.release(tag);
  return outcome;
}

async function undoRemaining(journal: FaultJournal, tag: string, entry: JournalEntry, runtime: HostRuntime): Promise<HealResult> {
  const heal = async (changes: readonly HostChange[], signalLog: SignalLog): Promise<HealResult> =>
    confirmAll(await undoAll(changes, { ...runtime, signalLog }), changes, { ...runtime, signalLog, overlaps: new Overlaps(journal, tag) });
  // After a reboot, it was not the fault that ended the instances.
  const persistent = entry.changes
    .filter(({ outlivesBoot }) => outlivesBoot)
    .map(({ services = [], ...change }) => ({ ...change, services: services.map((service) => ({ ...service, instances: [] })) }));
  if (entry.bootId !== bootId()) return heal(persistent, signalLogAfterReboot(runtime, persistent[0]?.instances));
  // A program that outlived the watchdog could apply its change after the undo.
  const inFlight: HostChange = { what: 'programs started by the fault', make: [], undo: [{ endMarked: tag }], isGone: { noneMarked: tag } };
  const killResult = await undoAll([inFlight], runtime);
  if (!journal.hasBegun(tag)) return killResult.is === 'stuck' ? killResult : heal([], journal.signalLogOf(tag));
  await runtime.clock.until(runtime.clock.nowMs() + RECHECK_MS);
  const serviceRuntime = { ...runtime, signalLog: journal.signalLogOf(tag) };
  const changes = await Promise.all(entry.changes.map((change) => afterEarlierUndo(tag, change, serviceRuntime)));
  return heal([...changes, inFlight], serviceRuntime.signalLog);
}

/**
 * The undo command of a healer that was killed keeps running. Repeating it meanwhile could start a service twice, and
 * killing it could damage the service. It may leave a daemon behind, so the wait also ends when the change is gone.
 * After such a wait, the returned change is undone only if it remains.
 */
async function afterEarlierUndo(tag: string, change: HostChange, runtime: ServiceRuntime): Promise<HostChange> {
  const { undo, isGone } = change;
  const isRunning = (): boolean => allPids().some((pid) => environmentVariableOf(pid, UNDO_TAG_VARIABLE) === tag);
  if (!undo.some((action) => 'run' in action) || !isRunning()) return change;
  const isUndone = async (): Promise<boolean> => isGone !== null && isCheckMet(isGone, runtime).catch(() => false);
  await pollUntil(runtime.clock, PROGRAM_MS_MAX, () => !isRunning() || isUndone());
  return { ...change, isAlwaysUndone: false };
}

/**
 * Returns a path to the entry's network namespace if it differs from ours and still exists. From this namespace, its
 * rules would appear to be gone.
 */
function otherNamespacePathOf(entry: JournalEntry): string | null {
  if (entry.bootId !== bootId() || entry.network === networkNamespaceOf('self')) return null;
  return networkPathOf(entry.network);
}

/** From here, the processes of a PID namespace that still exists would appear to have exited. */
const isInOtherPidNamespace = ({ bootId: boot, pids }: JournalEntry): boolean =>
  boot === bootId() &&
  pids !== undefined &&
  pids !== pidNamespaceOf('self') &&
  (pids === INITIAL_PID_NAMESPACE || allPids().some((pid) => tryOr(false, () => pidNamespaceOf(pid) === pids)));
