// Tells an endpoint what the endpoints on all other nodes are doing. Every worker has the scenario and the operator's
// scale commands, so it can compute that without asking them.

import { forEachSession, WHOLE_GROUP } from './endpoint-sessions.ts';
import type { ScaleCommand } from './plan-types.ts';
import type { ValidScenario } from './scenario-types.ts';

/** Above this, the cached ends are computed again. */
const CACHED_SESSIONS_MAX = 10_000;
const SESSION_ID = /^(.+?)-(\d+)\.(\d+)\./;

/** Times are milliseconds from T0. */
export interface LivePlan {
  /** Returns the first start among the groups with a matching behavior, or null if they have no sessions. It is slow. */
  readonly firstStartMs: (matches: (behavior: unknown) => boolean) => number | null;
  /** Returns the end of a session after the scale commands so far, or infinity without any. `id` starts with `GROUP-INDEX.SESSION.` */
  readonly scaledStopMs: (id: string) => number;
}

/** `scalesNow` returns a new list after each command. */
export function createLivePlan(scenario: ValidScenario, scalesNow: () => readonly ScaleCommand[]): LivePlan {
  let cache = { scales: scalesNow(), stopsMs: new Map<string, number>() };
  return {
    firstStartMs(matches) {
      let firstMs: number | null = null;
      for (const group of scenario.groups.filter(({ behavior }) => matches(behavior)))
        forEachSession(scenario, group, [], WHOLE_GROUP, (_slot, _session, startMs) => {
          firstMs = Math.min(firstMs ?? startMs, startMs);
        });
      return firstMs;
    },
    scaledStopMs(id) {
      const scales = scalesNow();
      if (scales.length === 0) return Infinity;
      if (scales !== cache.scales || cache.stopsMs.size > CACHED_SESSIONS_MAX) cache = { scales, stopsMs: new Map() };
      if (!cache.stopsMs.has(id)) cache.stopsMs.set(id, stopMsOf(scenario, scales, id));
      return cache.stopsMs.get(id) as number;
    },
  };
}

function stopMsOf(scenario: ValidScenario, scales: readonly ScaleCommand[], id: string): number {
  const [, groupName, index, sessionIndex] = SESSION_ID.exec(id) ?? [];
  const group = scenario.groups.find(({ name }) => name === groupName);
  const stripe = Number(index);
  if (group === undefined || !Number.isSafeInteger(stripe + 1)) return Infinity;
  let foundMs = 0;
  forEachSession(scenario, group, scales, { stripe, stripes: stripe + 1 }, (slot, session, _startMs, stopMs) => {
    if (slot === stripe && session === Number(sessionIndex)) foundMs = stopMs;
  });
  return foundMs;
}
