// What the settings and a lost store do to something new of SIP or H.323, before anybody looks at what it wants.

import type { CallStats } from '../counters.ts';
import type { Service } from '../service.ts';

/** `draw` in [0, 1). Counts what it injects. */
export function fateOf({ settings, isStoreGone }: Service, { injected }: CallStats, draw: number): 'serve' | 'silent' | 'reject' {
  if (draw >= settings.sipSilentRate + settings.sipRejectRate) return isStoreGone ? 'reject' : 'serve';
  const fate = draw < settings.sipSilentRate ? 'silent' : 'reject';
  injected[fate] += 1;
  return fate;
}
