// Appends this node's addresses to the log when they change after its `hello`, as when it learns its public address or
// finds that it needs a relay.

import { append } from '../append.ts';
import { CORE_LIMITS } from '../config.ts';
import type { Effects } from '../events.ts';
import { hasSpareEntries } from '../log.ts';
import type { NodeState } from '../state.ts';
import { addressesOf } from './addresses.ts';

/** Every node verifies every entry, so the pause between changes doubles. A flapping address then costs little. */
const PAUSE_MS = { min: 125, max: 600_000 } as const;

export function onAddressesChanged({ reachability }: NodeState, addresses: readonly string[]): void {
  reachability.addresses = addresses.slice(0, CORE_LIMITS.addressesMax);
  reachability.announceAtMs = reachability.announcedMs + Math.min(PAUSE_MS.max, PAUSE_MS.min * 2 ** reachability.announcements);
}

export function announceAddressesIfDue(state: NodeState, effects: Effects): void {
  const { reachability, config, nowMs } = state;
  if (nowMs < reachability.announceAtMs) return;
  reachability.announceAtMs = Number.POSITIVE_INFINITY;
  const { addresses } = reachability;
  if (state.facts.byes.has(config.self) || !hasSpareEntries(state.log, config.self)) return;
  if (addresses.join() === addressesOf(state, config.self).join()) return;
  reachability.announcedMs = nowMs;
  reachability.announcements += 1;
  append(state, effects, 'addresses', { addresses });
}
