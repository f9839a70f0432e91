// Whether a host has room for one more fault, by what its journal holds: one run at a time, so many faults at once, and one
// fault on one thing, because the second would take the first one's damage for the state to go back to. A fault that is
// stuck counts until it is healed.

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
    : `run ${other.runId} plays faults on this host (process ${other.keeper.pid}): wait for its end, or stop it`;
}

export function clashIn(pages: readonly Page[], tag: string, changes: readonly Change[], atOnce: number): string | null {
  const others = hereOf(pages).filter((each) => each.kind === 'fault' && each.tag !== tag);
  const wanted = new Set(changes.map(({ holds }) => holds));
  for (const other of others) {
    const held = other.changes.find(({ holds }) => holds !== undefined && wanted.has(holds));
    if (held !== undefined) return `the fault ${other.name} has ${held.holds}: play them one after the other`;
  }
  if (others.length < atOnce) return null;
  return `scout.yaml allows ${atOnce} at once, and this host has ${others.map(({ name }) => name).join(', ')}: wait, or raise allow.atOnce`;
}
