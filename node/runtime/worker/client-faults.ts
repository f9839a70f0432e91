// Applies client-side faults in one worker. It starts and ends them on its own timers, so that none outlasts its
// duration if the node hangs. It also determines which faults affect an endpoint, including one that starts during a
// fault.

import type { Clock, TimerEntry } from '../../base/clock.ts';
import { endpointRanker } from '../../plan/client-fault.ts';
import type { Impairment } from '../../plan/impairment.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import type { RunningSession } from './endpoint-session.ts';
import type { TimedClientFault } from './protocol.ts';

export interface ClientFaults {
  readonly add: (fault: TimedClientFault) => void;
  /** Ends a fault, or cancels one that has not begun. */
  readonly end: (id: string) => void;
  readonly impairmentsOf: (session: PlannedSession) => Impairment[];
}

export interface ClientFaultsInit {
  readonly clock: Pick<Clock, 'at' | 'cancel'>;
  /** By group index. */
  readonly groupNames: readonly string[];
  readonly running: () => readonly Pick<RunningSession, 'planned' | 'cut' | 'reimpair'>[];
}

interface ScheduledFault {
  readonly affects: (session: PlannedSession) => boolean;
  /** Null until the fault begins. */
  impairment: Impairment | null;
  timer: TimerEntry;
}

export function createClientFaults({ clock, groupNames, running }: ClientFaultsInit): ClientFaults {
  const scheduled = new Map<string, ScheduledFault>();
  const affectedBy = ({ affects }: ScheduledFault) => running().filter(({ planned: session }) => affects(session));

  function begin({ id, what, untilMs }: TimedClientFault, fault: ScheduledFault): void {
    if (what === 'cut') {
      scheduled.delete(id);
      for (const session of affectedBy(fault)) session.cut();
      return;
    }
    fault.impairment = what;
    fault.timer = clock.at(untilMs, () => end(id));
    for (const session of affectedBy(fault)) session.reimpair();
  }

  function end(id: string): void {
    const fault = scheduled.get(id);
    if (fault === undefined) return;
    scheduled.delete(id);
    clock.cancel(fault.timer);
    if (fault.impairment !== null) for (const session of affectedBy(fault)) session.reimpair();
  }

  return {
    add(timedFault) {
      const { id, groups, share, seed, atMs } = timedFault;
      const rankByGroup = groupNames.map((name, index) => (groups.includes(name) ? endpointRanker('fault', seed, index) : null));
      const fault: ScheduledFault = {
        affects: ({ groupIndex, endpointIndex }) => (rankByGroup[groupIndex]?.(endpointIndex) ?? 1) < share,
        impairment: null,
        timer: clock.at(atMs, () => begin(timedFault, fault)),
      };
      scheduled.set(id, fault);
    },
    end,
    impairmentsOf: (session) =>
      [...scheduled.values()].flatMap(({ affects, impairment }) => (impairment !== null && affects(session) ? [impairment] : [])),
  };
}
