// Applies client-side faults in one worker. It starts and ends them on its own timers, so that none outlasts its
// duration if the node hangs. It also determines which faults affect an endpoint, including one that starts during a
// fault.

import type { Clock, TimerEntry } from '../../base/clock.ts';
import { endpointRanker } from '../../plan/client-fault.ts';
import type { Impairment } from '../../plan/impairment.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import type { RunningSession } from './endpoint-session.ts';
import type { TimedClientFault } from './protocol.ts';

export interface ClientFaultsInit {
  readonly clock: Pick<Clock, 'at' | 'cancel'>;
  /** By group index. */
  readonly groupNames: readonly string[];
  readonly running: () => readonly Pick<RunningSession, 'planned' | 'cut' | 'reimpair'>[];
  readonly onEnd: (id: string, endpoints: number) => void;
}

interface ScheduledFault {
  readonly affects: (session: PlannedSession) => boolean;
  /** Null until the fault begins. */
  impairment: Impairment | null;
  timer: TimerEntry;
  /** An endpoint is impaired only once it has a link, which is when it asks for its impairments. */
  readonly impaired: WeakSet<PlannedSession>;
  hits: number;
}

export function createClientFaults({ clock, groupNames, running, onEnd }: ClientFaultsInit) {
  const scheduled = new Map<string, ScheduledFault>();
  const affectedBy = ({ affects }: ScheduledFault) => running().filter(({ planned: session }) => affects(session));

  function begin({ id, what, untilMs }: TimedClientFault, fault: ScheduledFault): void {
    if (what === 'cut') {
      for (const session of affectedBy(fault)) if (session.cut()) fault.hits += 1;
      end(id);
      return;
    }
    fault.impairment = what;
    fault.timer = clock.at(untilMs, () => end(id));
    for (const session of affectedBy(fault)) session.reimpair();
  }

  /** Ends a fault, or cancels one that has not begun. */
  function end(id: string): void {
    const fault = scheduled.get(id);
    if (fault === undefined) return;
    scheduled.delete(id);
    clock.cancel(fault.timer);
    if (fault.impairment !== null) for (const session of affectedBy(fault)) session.reimpair();
    onEnd(id, fault.hits);
  }

  function impairmentsOf(session: PlannedSession): Impairment[] {
    return [...scheduled.values()].flatMap((fault) => {
      if (fault.impairment === null || !fault.affects(session)) return [];
      if (!fault.impaired.has(session)) fault.hits += 1;
      fault.impaired.add(session);
      return [fault.impairment];
    });
  }

  return {
    add(timedFault: TimedClientFault): void {
      const { id, groups, share, seed, atMs } = timedFault;
      const rankByGroup = groupNames.map((name, index) => (groups.includes(name) ? endpointRanker('fault', seed, index) : null));
      const fault: ScheduledFault = {
        affects: ({ groupIndex, endpointIndex }) => (rankByGroup[groupIndex]?.(endpointIndex) ?? 1) < share,
        impairment: null,
        impaired: new WeakSet(),
        hits: 0,
        timer: clock.at(atMs, () => begin(timedFault, fault)),
      };
      scheduled.set(id, fault);
    },
    end,
    impairmentsOf,
  };
}

export type ClientFaults = ReturnType<typeof createClientFaults>;
