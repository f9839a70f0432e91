// Heals faults from the journal alone, without a swarm, a scenario or the fault type: after a reboot, after the scout
// and its watchdog were both killed, or on an operator's request. A fault is never undone while its watchdog is
// running. The watchdog is first asked to exit, and killed if it does not.

import { rmSync } from 'node:fs';
import { fail, ok, type Result } from '../base/errors.ts';
import { words } from '../base/shell-words.ts';
import type { Change } from '../faults/fault.ts';
import { bootId, type Entry, type Journal, networkOf, type Page } from './journal.ts';
import { comesTrue, type Machine, messageOf } from './machine.ts';
import { allPids, type FoundProcess, isRunning, MARK, maybeSignal, textOf, variableOf } from './processes.ts';
import { type Healing, undoAll } from './undo.ts';

export interface Leftover {
  readonly name: string;
  readonly runId: string;
  readonly touched: readonly string[];
  readonly outcome: Healing;
}

/** Longer than three undo commands that time out. A watchdog that needs more is hung. */
export const HEALING_MS_MAX = 120_000;
/** While the kernel is loading a program, its tag cannot be read from its environment. */
const SECOND_LOOK_MS = 100;
const TOUCHED_MAX = 16;

export function touchedBy(changes: readonly Change[]): string[] {
  const all = changes.map(({ what }) => what);
  return all.length <= TOUCHED_MAX ? all : [...all.slice(0, TOUCHED_MAX - 1), `and ${all.length - TOUCHED_MAX + 1} more`];
}

/** With `orphans`, heals only faults that have lost their watchdog or scout and are reachable from this network namespace. */
export async function healLeftovers(journal: Journal, machine: Machine, which: 'orphans' | 'all'): Promise<Result<Leftover[]>> {
  try {
    const pages = journal.pages();
    for (const { kind, keeper, path } of pages) if (kind !== 'fault' && keeper === null) rmSync(path, { force: true });
    const hasScout = ({ network }: Entry): boolean =>
      pages.some(({ kind, keeper, entry }) => kind === 'claim' && keeper !== null && entry?.network === network);
    const isOrphan = ({ keeper, entry }: Page): boolean =>
      entry === null ? keeper === null : (keeper === null || !hasScout(entry)) && otherNetworkOf(entry) === null;
    const healing = pages
      .filter((page) => page.kind === 'fault' && (which === 'all' || isOrphan(page)))
      .map(async ({ tag, keeper, entry }): Promise<Leftover> => {
        if (keeper !== null && variableOf(keeper.pid, MARK) === tag) await dismiss(keeper, machine);
        const outcome = await healTag(journal, tag, machine);
        return { name: entry?.name ?? tag, runId: entry?.runId ?? '', touched: touchedBy(entry?.changes ?? []), outcome };
      });
    return ok(await Promise.all(healing));
  } catch (error) {
    return fail({ code: 'QUILT_JOURNAL', message: messageOf(error), hint: 'run heal as the same user as the scout' });
  }
}

async function dismiss(watchdog: FoundProcess, { clock }: Machine): Promise<void> {
  maybeSignal(watchdog, 'SIGTERM');
  maybeSignal(watchdog, 'SIGCONT');
  if (!(await comesTrue(clock, HEALING_MS_MAX, () => !isRunning(watchdog)))) maybeSignal(watchdog, 'SIGKILL');
}

/** Heals a fault whose watchdog has exited. Waits if another process is already healing it. */
export async function healTag(journal: Journal, tag: string, machine: Machine): Promise<Healing> {
  let outcome: Healing | null = null;
  await comesTrue(machine.clock, HEALING_MS_MAX, async () => {
    const page = journal.pages().find((each) => each.tag === tag && each.kind === 'fault');
    outcome = page === undefined ? { is: 'healed' } : await maybeHeal(journal, page, machine);
    return outcome !== null;
  });
  return outcome ?? { is: 'stuck', why: 'another process is healing it and has not finished', commands: [healCommand(journal)] };
}

export const healCommand = ({ folder }: Journal): string => words('env', `QUILT_JOURNAL=${folder}`, 'quilt-swarm', 'heal');

async function maybeHeal(journal: Journal, page: Page, machine: Machine): Promise<Healing | null> {
  const { tag, path, entry, keeper } = page;
  if (keeper !== null) return null;
  if (entry === null) {
    const why = `${path} is corrupt, from another version, or writable by other users: undo the listed changes manually, then delete it`;
    return { is: 'stuck', why, commands: [words('cat', path)] };
  }
  const network = otherNetworkOf(entry);
  if (network !== null)
    return {
      is: 'stuck',
      why: 'it is in another network namespace',
      commands: [`${words('nsenter', `--net=${network}`)} ${healCommand(journal)}`],
    };
  if (!journal.maybeTake(page)) return null;
  const outcome = await undoWhatIsLeft(journal, tag, entry, machine);
  if (outcome.is === 'healed') journal.remove(tag);
  else journal.leave(tag);
  return outcome;
}

async function undoWhatIsLeft(journal: Journal, tag: string, entry: Entry, machine: Machine): Promise<Healing> {
  const lasting = entry.changes.filter(({ outlivesBoot }) => outlivesBoot);
  if (entry.bootId !== bootId()) return undoAll(lasting, machine);
  // A program that outlived the watchdog could apply its change after the undo.
  const inFlight: Change = { what: 'programs started by the fault', make: [], undo: [{ endMarked: tag }], isGone: { noneMarked: tag } };
  const first = await undoAll([inFlight], machine);
  if (!journal.hasBegun(tag)) return first;
  await machine.clock.until(machine.clock.nowMs() + SECOND_LOOK_MS);
  return undoAll([...entry.changes, inFlight], machine);
}

/**
 * Returns a path to the entry's network namespace if it differs from ours and still exists. From this namespace, its
 * rules would appear to be gone.
 */
function otherNetworkOf(entry: Entry): string | null {
  if (entry.bootId !== bootId() || entry.network === networkOf('self')) return null;
  const mounts = textOf('/proc/self/mountinfo').split('\n');
  const named = mounts.map((line) => line.split(' ')).find(([, , , root]) => root === entry.network)?.[4];
  const inside = allPids().find((pid) => {
    try {
      return networkOf(pid) === entry.network;
    } catch {
      return false;
    }
  });
  return named ?? (inside === undefined ? null : `/proc/${inside}/ns/net`);
}
