// Decides from the journal whether a host can accept another fault. It allows one run at a time, a limited number of
// concurrent faults, and one fault per resource, because a second fault would record the first one's damage as the
// state to restore. A stuck fault counts until it is healed.

import { bootId } from '../../base/programs/boot-id.ts';
import type { HostChange } from '../fault.ts';
import { type JournalRecord, networkNamespaceOf } from './journal.ts';

const localRecordsOf = (records: readonly JournalRecord[]) =>
  records.flatMap(({ entry, ...record }) =>
    entry !== null &&
    (entry.network === networkNamespaceOf('self') || entry.bootId !== bootId()) &&
    (record.kind === 'fault' || record.owner !== null)
      ? [{ ...record, ...entry }]
      : [],
  );

export function otherRunConflict(records: readonly JournalRecord[], runId: string): string | null {
  const other = localRecordsOf(records).find((each) => each.runId !== runId);
  if (other === undefined) return null;
  return other.owner === null
    ? `the fault ${other.name} of run ${other.runId} is not healed: run quilt-swarm heal on this host`
    : `run ${other.runId} is injecting faults on this host (process ${other.owner.pid}): wait until it ends, or stop it`;
}

export function faultConflict(
  records: readonly JournalRecord[],
  tag: string,
  changes: readonly HostChange[],
  concurrentMax: number,
): string | null {
  const others = localRecordsOf(records).filter((each) => each.kind === 'fault' && each.tag !== tag);
  const heldBy = (all: readonly HostChange[]): string[] => all.flatMap(({ holds = [] }) => holds);
  const resources = new Set(heldBy(changes));
  for (const other of others) {
    const conflicting = heldBy(other.changes).find((resource) => resources.has(resource));
    if (conflicting !== undefined) return `the fault ${other.name} is already changing ${conflicting}: schedule them one after the other`;
  }
  if (others.length < concurrentMax) return null;
  return `the limit of concurrent faults in scout.yaml is ${concurrentMax}, and this host already has ${others.map(({ name }) => name).join(', ')}: wait, or raise allow.maxConcurrent`;
}
