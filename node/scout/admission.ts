// Decides from the journal whether a host can accept another fault. It allows one run at a time, a limited number of
// concurrent faults, and one fault per resource, because a second fault would record the first one's damage as the
// state to restore. A stuck fault counts until it is healed.

import type { Change } from '../faults/fault.ts';
import { bootId, networkOf, type Page } from './journal.ts';

const hereOf = (pages: readonly Page[]) =>
  pages.flatMap(({ entry, ...page }) =>
    entry !== null && (entry.network === networkOf('self') || entry.bootId !== bootId()) && (page.kind === 'fault' || page.keeper !== null)
      ? [{ ...page, ...entry }]
      : [],
  );

export function otherRunIn(pages: readonly Page[], runId: string): string | null {
  const other = hereOf(pages).find((each) => each.runId !== runId);
  if (other === undefined) return null;
  return other.keeper === null
    ? `the fault ${other.name} of run ${other.runId} is not healed: run quilt-swarm heal on this host`
    : `run ${other.runId} is injecting faults on this host (process ${other.keeper.pid}): wait until it ends, or stop it`;
}

export function clashIn(pages: readonly Page[], tag: string, changes: readonly Change[], atOnce: number): string | null {
  const others = hereOf(pages).filter((each) => each.kind === 'fault' && each.tag !== tag);
  const wanted = new Set(changes.map(({ holds }) => holds));
  for (const other of others) {
    const held = other.changes.find(({ holds }) => holds !== undefined && wanted.has(holds));
    if (held !== undefined) return `the fault ${other.name} is already changing ${held.holds}: schedule them one after the other`;
  }
  if (others.length < atOnce) return null;
  return `the limit of concurrent faults in scout.yaml is ${atOnce}, and this host already has ${others.map(({ name }) => name).join(', ')}: wait, or raise allow.maxConcurrent`;
}
