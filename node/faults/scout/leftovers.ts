// Heals faults from the journal alone, without a swarm, a scenario or the fault type: after a reboot, after the scout
// and its watchdog were both killed, or on an operator's request. A fault is never undone while its watchdog is
// running. The watchdog is first asked to exit, and killed if it does not.

import { rmSync } from 'node:fs';
import { fail, ok, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { HostChange } from '../fault.ts';
import { type HostRuntime, messageOf, pollUntil } from './host-runtime.ts';
import { bootId, type FaultJournal, type JournalEntry, type JournalRecord, networkNamespaceOf } from './journal.ts';
import {
  allPids,
  environmentVariableOf,
  FAULT_TAG_VARIABLE,
  type FoundProcess,
  isProcessRunning,
  readTextOrEmpty,
  trySignal,
} from './processes.ts';
import { type HealResult, undoAll } from './undo.ts';

export interface LeftoverFault {
  readonly name: string;
  readonly runId: string;
  readonly touched: readonly string[];
  readonly outcome: HealResult;
}

/** Longer than three undo commands that time out. A watchdog that needs more is hung. */
export const HEALING_MS_MAX = 120_000;
/** While the kernel is loading a program, its tag cannot be read from its environment. */
const RECHECK_MS = 100;
const TOUCHED_MAX = 16;

export function describeChanges(changes: readonly HostChange[]): string[] {
  const all = changes.map(({ what }) => what);
  return all.length <= TOUCHED_MAX ? all : [...all.slice(0, TOUCHED_MAX - 1), `and ${all.length - TOUCHED_MAX + 1} more`];
}

/** With `orphans`, heals only faults that have lost their watchdog or scout and are reachable from this network namespace. */
export async function healLeftovers(
  journal: FaultJournal,
  runtime: HostRuntime,
  scope: 'orphans' | 'all',
): Promise<Result<LeftoverFault[]>> {
  try {
    const records = journal.records();
    for (const { kind, owner, path } of records) if (kind !== 'fault' && owner === null) rmSync(path, { force: true });
    const hasScout = ({ network }: JournalEntry): boolean =>
      records.some(({ kind, owner, entry }) => kind === 'claim' && owner !== null && entry?.network === network);
    const isOrphan = ({ owner, entry }: JournalRecord): boolean =>
      entry === null ? owner === null : (owner === null || !hasScout(entry)) && otherNamespacePathOf(entry) === null;
    const healing = records
      .filter((record) => record.kind === 'fault' && (scope === 'all' || isOrphan(record)))
      .map(async ({ tag, owner, entry }): Promise<LeftoverFault> => {
        if (owner !== null && environmentVariableOf(owner.pid, FAULT_TAG_VARIABLE) === tag) await stopWatchdog(owner, runtime);
        const outcome = await healTag(journal, tag, runtime);
        return { name: entry?.name ?? tag, runId: entry?.runId ?? '', touched: describeChanges(entry?.changes ?? []), outcome };
      });
    return ok(await Promise.all(healing));
  } catch (error) {
    return fail({ code: 'QUILT_JOURNAL', message: messageOf(error), hint: 'run heal as the same user as the scout' });
  }
}

async function stopWatchdog(watchdog: FoundProcess, { clock }: HostRuntime): Promise<void> {
  trySignal(watchdog, 'SIGTERM');
  trySignal(watchdog, 'SIGCONT');
  if (!(await pollUntil(clock, HEALING_MS_MAX, () => !isProcessRunning(watchdog)))) trySignal(watchdog, 'SIGKILL');
}

/** Heals a fault whose watchdog has exited. Waits if another process is already healing it. */
export async function healTag(journal: FaultJournal, tag: string, runtime: HostRuntime): Promise<HealResult> {
  let outcome: HealResult | null = null;
  await pollUntil(runtime.clock, HEALING_MS_MAX, async () => {
    const record = journal.records().find((each) => each.tag === tag && each.kind === 'fault');
    outcome = record === undefined ? { is: 'healed' } : await maybeHeal(journal, record, runtime);
    return outcome !== null;
  });
  return outcome ?? { is: 'stuck', why: 'another process is healing it and has not finished', commands: [healCommand(journal)] };
}

export const healCommand = ({ folder }: FaultJournal): string => shellJoin('env', `QUILT_JOURNAL=${folder}`, 'quilt-swarm', 'heal');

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
  if (!journal.tryTakeOver(record)) return null;
  const outcome = await undoRemaining(journal, tag, entry, runtime);
  if (outcome.is === 'healed') journal.remove(tag);
  else journal.release(tag);
  return outcome;
}

async function undoRemaining(journal: FaultJournal, tag: string, entry: JournalEntry, runtime: HostRuntime): Promise<HealResult> {
  const persistent = entry.changes.filter(({ outlivesBoot }) => outlivesBoot);
  if (entry.bootId !== bootId()) return undoAll(persistent, runtime);
  // A program that outlived the watchdog could apply its change after the undo.
  const inFlight: HostChange = { what: 'programs started by the fault', make: [], undo: [{ endMarked: tag }], isGone: { noneMarked: tag } };
  const killResult = await undoAll([inFlight], runtime);
  if (!journal.hasBegun(tag)) return killResult;
  await runtime.clock.until(runtime.clock.nowMs() + RECHECK_MS);
  return undoAll([...entry.changes, inFlight], runtime);
}

/**
 * Returns a path to the entry's network namespace if it differs from ours and still exists. From this namespace, its
 * rules would appear to be gone.
 */
function otherNamespacePathOf(entry: JournalEntry): string | null {
  if (entry.bootId !== bootId() || entry.network === networkNamespaceOf('self')) return null;
  const mounts = readTextOrEmpty('/proc/self/mountinfo').split('\n');
  const mountPath = mounts.map((line) => line.split(' ')).find(([, , , root]) => root === entry.network)?.[4];
  const memberPid = allPids().find((pid) => {
    try {
      return networkNamespaceOf(pid) === entry.network;
    } catch {
      return false;
    }
  });
  return mountPath ?? (memberPid === undefined ? null : `/proc/${memberPid}/ns/net`);
}
