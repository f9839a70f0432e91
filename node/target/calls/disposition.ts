// Decides whether a new SIP or H.323 request is served, ignored or rejected, based on the fault settings and on the
// availability of the store.

import type { CallStats } from '../counters.ts';
import type { TargetService } from '../service.ts';

/** `draw` is in [0, 1). Injected faults are counted. */
export function callDisposition(
  { settings, isStoreDown }: TargetService,
  { injected }: CallStats,
  draw: number,
): 'serve' | 'silent' | 'reject' {
  if (draw >= settings.sipSilentRate + settings.sipRejectRate) return isStoreDown ? 'reject' : 'serve';
  const disposition = draw < settings.sipSilentRate ? 'silent' : 'reject';
  injected[disposition] += 1;
  return disposition;
}
